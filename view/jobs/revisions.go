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
		if IsUndone(list, r.Revision) {
			notes = append(notes, "undone by --atomic")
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

// IsUndone reports whether a revision belongs to a release that "dewar job run --atomic" has undone. Several
// attempts may each have created one, so that applies to all revisions between an undo and its target.
func IsUndone(list *v1.Revisions, revision int) bool {
	for _, undo := range list.Revisions {
		if !isUndo(undo) {
			continue
		}
		hasSucceeded := undo.Complete || undo.Result == v1.RevisionUnverified
		if hasSucceeded && undo.RevertsTo < revision && revision < undo.Revision {
			return true
		}
	}
	return false
}

func isUndo(r v1.Revision) bool {
	return r.RevertsTo != 0 && strings.HasPrefix(r.Reason, v1.UndoReasonPrefix)
}

// PreviousRelease returns the complete revision before the release that an undo of list.RevertTarget has
// restored, or 0. Undone releases and the undos themselves do not count.
func PreviousRelease(list *v1.Revisions) int {
	var releases []int // newest first, beginning with the restored one
	for _, r := range list.Revisions {
		if r.Revision < list.RevertTarget && r.Complete && !isUndo(r) && !IsUndone(list, r.Revision) {
			releases = append(releases, r.Revision)
		}
	}
	if len(releases) < 2 {
		return 0
	}
	return releases[1]
}
