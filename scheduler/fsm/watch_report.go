package fsm

import "time"

// An executor reports only changes, and the master takes up to 90 seconds to report a silent host. A task
// on a dead host therefore looks healthy for longer than the default watch. So when a watch ends, the leader
// asks the executor to repeat its status, and the task passes only with a status update from the executor.
// The master's response to a reconciliation proves nothing, because the master does not ask the agent.
//
// Apply times the watches of updates and overlaps (Task.AwaitsReport). The leader times the watches of
// other restarts (restartPlanner.awaitWatch).
//
// The leader requests a report in the same way from a task whose health comes from a backup.

// ReportTimeout is how long after its end a watch passes without a report, because executors before
// version 0.4 never respond. The master reports a silent host well within this time.
const ReportTimeout = 3 * time.Minute

// IsFromExecutor reports whether a status update of a RUNNING task comes from its executor.
func (r *Reported) IsFromExecutor() bool { return r.Health != nil || r.NoHealth }

// setDeadline sets Until in a copy of a task. That ends any wait for a report.
func (t *Task) setDeadline(at time.Time) {
	t.Until = at
	t.AwaitsReport = false
}

// awaitReport is called when the deadline of a task expires. If that is the end of a watch, it makes the
// task wait for a report, and returns true.
func (ap *applier) awaitReport(old *Task) bool {
	if ap.Format < WatchReportFormat || old.AwaitsReport || !ap.MeetsWatchCondition(old) {
		return false
	}
	if ap.Instances[old.Slot()] == nil || !ap.IsOnWatch(old.Slot()) {
		return false
	}
	t := *old
	t.Until = ap.now.Add(ReportTimeout)
	t.AwaitsReport = true
	ap.putTask(t.ID, &t)
	return true
}
