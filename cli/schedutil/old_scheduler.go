package schedutil

import (
	"errors"
	"fmt"
	"net/http"
	"regexp"
	"strconv"
	"strings"

	v1 "github.com/dewarhq/dewar/scheduler/api/v1"
	"github.com/dewarhq/dewar/scheduler/client"
)

// Released schedulers report some facts only in sentences. This file is where the CLI reads those, except
// for what packages below it need: client.postJob, Client.ForceScaleJob and jobs.Ready.

// How all releases reject a field of a request or of a job, and a variable, that they do not know.
var (
	unknownFieldRE    = regexp.MustCompile(`(?:unknown|has no) field ("[^"]+")`)
	unknownVariableRE = regexp.MustCompile(`\{\{(?:task\.address|task\.sandbox|storage\.[^}]+)\}\} (?:has no value|is not bound)`)
)

// rewordRejection rewords the rejection of something that the scheduler does not know. The CLI
// validates what it sends, so the scheduler is older, and its advice would mislead.
func rewordRejection(err error) error {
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

// LacksField reports whether the scheduler has rejected a request because it does not know a field.
func LacksField(err error, name string) bool {
	return err != nil && strings.Contains(err.Error(), "unknown field "+strconv.Quote(name))
}

// LacksRoute reports whether the scheduler does not know the path of a request.
func LacksRoute(err error) bool {
	return client.IsNotFound(err) && strings.Contains(err.Error(), "/v1/openapi.json")
}

// ExplainOldScheduler replaces the error with which a scheduler rejects the request of a feature that
// it lacks, such as a flag. It returns other errors unchanged.
func ExplainOldScheduler(err error, feature string) error {
	if err != nil && (LacksRoute(err) || strings.Contains(err.Error(), `unknown field "`) || strings.Contains(err.Error(), "unknown query parameter")) {
		return UsageErrorf("the scheduler is too old for %s; upgrade it", feature)
	}
	return err
}

// isPausedAfterCanaries returns u.AfterCanaries, which schedulers up to version 0.5 do not send.
func isPausedAfterCanaries(u *v1.Update) bool {
	if u.AfterCanaries != nil {
		return *u.AfterCanaries
	}
	n := len(u.Steps)
	return n > 0 && strings.Contains(u.Steps[n-1].Message, "dewar update promote")
}
