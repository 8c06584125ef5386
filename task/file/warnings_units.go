package file

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/dewarhq/dewar/task"
)

// megabyteFields are the sizes that other schedulers measure in megabytes.
var megabyteFields = []string{"ram", "ram_soft", "swap", "disk", "size"}

// warnMissingUnit warns about a number that is probably meant as megabytes or milliseconds. value
// was parsed from text.
func (d *decoder) warnMissingUnit(n *node, text string, value any) {
	const minMilliseconds = 1000
	if !d.handwritten {
		return
	}
	switch value := value.(type) {
	case task.Size:
		if hint := megabytesHint(d.subject(), text); hint != "" {
			d.warn(n.pos, "%s has no unit, so it is %s bytes%s", d.subject(), text, hint)
		}
	case task.Duration:
		number, err := strconv.Atoi(text)
		if err == nil && number >= minMilliseconds && !strings.HasSuffix(d.subject(), "_secs") {
			d.warn(n.pos, "%s has no unit, so it is %s; write %dms, or %[3]ds if that is intended", d.subject(), time.Duration(value), number)
		}
	}
}

// megabytesHint returns the end of a message about a size that is too small without a unit, or "".
func megabytesHint(field, text string) string {
	number, err := strconv.Atoi(text)
	if err != nil || number <= 0 || number >= 1<<20 || !slices.Contains(megabyteFields, field) {
		return ""
	}
	return fmt.Sprintf("; for megabytes, write %dMB", number)
}
