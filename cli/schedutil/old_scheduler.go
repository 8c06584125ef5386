package schedutil

import (
	"errors"
	"fmt"
	"net/http"
	"regexp"
	"strings"

	"github.com/dewarhq/dewar/scheduler/client"
)

// How all releases reject a field of a request or of a job, and a variable, that they do not know.
var (
	unknownFieldRE    = regexp.MustCompile(`(?:unknown|has no) field ("[^"]+")`)
	unknownVariableRE = regexp.MustCompile(`\{\{(?:task\.address|storage\.[^}]+)\}\} (?:has no value|is not bound)`)
)

// explainOldScheduler rewords the rejection of something that the scheduler does not know. The CLI
// validates what it sends, so the scheduler is older, and its advice would mislead.
func explainOldScheduler(err error) error {
	rejection, ok := errors.AsType[*client.StatusError](err)
	if !ok || rejection.Code != http.StatusBadRequest {
		return err
	}
	feature, _, _ := strings.Cut(unknownVariableRE.FindString(rejection.Error()), " ")
	if match := unknownFieldRE.FindStringSubmatch(rejection.Error()); match != nil {
		feature = "the field " + match[1]
	}
	if feature == "" {
		return err
	}
	reworded := *rejection
	explanation := fmt.Sprintf("the scheduler is too old for %s; upgrade it", feature)
	reworded.Refusal.Error = strings.Replace(err.Error(), rejection.Error(), explanation, 1)
	return &reworded
}
