package web

import (
	"cmp"
	"fmt"
	"strconv"

	v1 "github.com/dewarhq/dewar/scheduler/api/v1"
	"github.com/dewarhq/dewar/scheduler/fsm"
	"github.com/dewarhq/dewar/scheduler/service"
	"github.com/dewarhq/dewar/view/jobs"
	"github.com/dewarhq/dewar/view/web"
)

// maxReleases is the number of recent revisions that a job retains. It may have older ones that are in use.
const maxReleases = 10

// releasesTable lists the recent revisions of a job with their outcomes, newest first, and the current one.
// shown is the update that has its own panel on the page, or nil.
func releasesTable(j *fsm.Job, list v1.Revisions, shown *updateView) web.Table {
	table := web.Table{Head: []string{"REVISION", "RESULT", "TIME", "BY", ""}}
	for i, r := range list.Revisions {
		if i >= maxReleases && !r.Current {
			continue
		}
		note := sanitize(r.Reason)
		if jobs.IsUndone(&list, r.Revision) {
			note = "undone by --atomic"
		} else if r.RevertsTo != 0 && note == "" {
			note = fmt.Sprint("reverts to revision ", r.RevertsTo)
		}
		u := j.UpdateTo(r.Revision)
		hasPanel := shown != nil && shown.Update == u
		if u != nil && u.Status != fsm.RolledForward && len(u.Failures) > 0 && !hasPanel {
			note = joinNotes(note, describeFailure(u.Failures[0]))
		}
		row := web.Cells(strconv.Itoa(r.Revision), revisionState(r), formatTime(r.At), sanitize(r.By), note)
		row[0].To = fmt.Sprintf("%s/versions#revision-%d", jobLink(j.Key).To, r.Revision)
		if r.Current {
			row[0].Tag = "current"
		}
		table.Rows = append(table.Rows, row)
	}
	return table.WithoutEmpty()
}

// revisionState returns the state that pages show for the result of a revision.
func revisionState(r v1.Revision) string {
	return cmp.Or(service.UpdateStates[fsm.UpdateStatus(r.Result)], r.Result)
}
