package taskview

import (
	"cmp"
	"fmt"
	"time"

	"github.com/dewarhq/dewar/supervisor/machine"
	"github.com/dewarhq/dewar/view/format"
)

// RestartWait returns a short note if the task is waiting for permission to restart, or "".
func (s Status) RestartWait(now time.Time) string {
	if !s.Summary.Restart.Value().Waiting() {
		return ""
	}
	return fmt.Sprintf("waiting %s for the restart budget", format.Duration(max(0, now.Sub(time.Unix(0, s.Summary.Restart.Value().Since)))))
}

// formatPermission formats a step of a request under a restart budget. A repeated reply is shown
// only in verbose mode.
func (f *RecordFormatter) formatPermission(r machine.PermissionChanged) (line string, ok bool) {
	note := cmp.Or(r.Note, "the job's restart budget is in use")
	r.Note = ""
	repeated := r == f.lastPermission
	f.lastPermission = r
	switch r.Step {
	case machine.PermissionRequested:
		return fmt.Sprintf("requested permission to restart for check %s", r.CheckID), true
	case machine.PermissionDeferred:
		line = "restart deferred: " + note
		if r.Unlisted {
			line += "; removed from service discovery"
		}
		return line, !repeated || f.Verbose
	case machine.PermissionRenewed:
		return "permission to restart arrived after it had expired; requested it again", true
	case machine.PermissionWithdrawn:
		return fmt.Sprintf("restart request for check %s withdrawn", r.CheckID), true
	case machine.PermissionGranted:
		return fmt.Sprintf("restart for check %s permitted by the scheduler", r.CheckID), true
	case machine.PermissionTimedOut:
		return fmt.Sprintf("no reply from the scheduler within restart_budget.timeout; acting on check %s without permission", r.CheckID), true
	}
	return "restart complete; the task no longer counts against the restart budget", true
}
