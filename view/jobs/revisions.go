package jobs

import (
	"fmt"
	"strconv"
	"strings"
	"time"

	v1 "github.com/dewarhq/dewar/scheduler/api/v1"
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
		if undo.Undo == nil || !*undo.Undo {
			continue
		}
		hasSucceeded := undo.Complete || undo.Result == v1.RevisionUnverified
		if hasSucceeded && undo.RevertsTo < revision && revision < undo.Revision {
			return true
		}
	}
	return false
}

// RevertChoices lists the complete revisions of a job in one line, or returns "" if it has none.
func RevertChoices(list *v1.Revisions) string {
	var choices []string
	for _, r := range list.Revisions {
		if !r.Complete {
			continue
		}
		choice := strconv.Itoa(r.Revision)
		switch {
		case r.Current && r.RevertsTo != 0:
			choice += fmt.Sprintf(" (current, a copy of %d)", r.RevertsTo)
		case r.Current:
			choice += " (current)"
		case IsUndone(list, r.Revision):
			choice += " (undone by --atomic)"
		case r.RevertsTo != 0:
			choice += fmt.Sprintf(" (a copy of %d)", r.RevertsTo)
		}
		choices = append(choices, choice)
	}
	return strings.Join(choices, ", ")
}
