package jobs

import (
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/dewarhq/dewar/scheduler/api/v1"
	"github.com/dewarhq/dewar/view/format"
)

// Revisions returns a line for each revision of a job, followed by the changes that list includes.
func Revisions(list *v1.Revisions) string {
	rows := format.Table{{"REVISION", "RESULT", "TASKS", "CREATED", "BY", ""}}
	var changes strings.Builder
	for _, r := range list.Revisions {
		if r.Diff != nil {
			fmt.Fprintf(&changes, "\nrevision %d, compared with revision %d\n%s", r.Revision, r.Base, Changes(r.Diff))
		}
		var notes []string
		if r.Current {
			notes = append(notes, "current")
		}
		if r.Revision == list.RevertTarget {
			notes = append(notes, "default for revert")
		}
		if r.RevertsTo != 0 {
			notes = append(notes, fmt.Sprint("reverts to revision ", r.RevertsTo))
		}
		if r.Reason != "" {
			notes = append(notes, r.Reason)
		}
		rows = append(rows, []string{strconv.Itoa(r.Revision), r.Result, strconv.Itoa(r.Tasks), r.At.Local().Format(time.DateTime), orDash(r.By), strings.Join(notes, "; ")})
	}
	return fmt.Sprintf("revisions of %s\n%s%s", list.Job, rows.String(), changes.String())
}
