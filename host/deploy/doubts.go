package deploy

import (
	"slices"
	"strings"

	"github.com/dewarhq/dewar/shim/protocol"
	"github.com/dewarhq/dewar/supervisor/machine"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/task/checkkind"
	"github.com/dewarhq/dewar/taskdir"
)

// These messages say what makes an accepted release less certain than it looks. They change no result.

// reportUnconfirmed names the service processes that no check has confirmed. A check of the task as a
// whole counts for all of them.
func (r *Replacement) reportUnconfirmed(v *taskdir.View) {
	const advice = "add a check, so that a deployment can undo a release that runs but does not serve"
	t := &v.Launch.Task
	var names []string
	for _, i := range machine.Services(t) {
		switch p := &t.Processes[i]; {
		case len(p.Checks) == 0:
			names = append(names, p.Name)
		case hasOnlySilentWatchdog(v.Dir, p, v.State.Processes[i].History):
			names = append(names, p.Name+" (no watchdog message yet)")
		}
	}
	if len(names) == 0 || t.Check != nil {
		return
	}
	list := strings.Join(names, ", ")
	if slices.ContainsFunc(t.Processes, func(p task.Process) bool { return len(p.Checks) > 0 }) {
		r.IO.Logf("note: nothing has confirmed these processes of task %s: %s; %s", v.ID, list, advice)
		return
	}
	// Scripts match this sentence to find a task without any check.
	r.IO.Logf("note: no check has confirmed that task %s works; %s; unconfirmed: %s", v.ID, advice, list)
}

// hasOnlySilentWatchdog reports whether all checks of a process are watchdogs, and none of its runs has
// sent a message. Such a check passes until its max_age is over.
func hasOnlySilentWatchdog(dir task.Dir, p *task.Process, runs []machine.Run) bool {
	if slices.ContainsFunc(p.Checks, func(c task.Check) bool { return c.Notify == nil }) {
		return false
	}
	return !slices.ContainsFunc(runs, func(run machine.Run) bool {
		watchdog, err := protocol.ReadWatchdog(dir.Run(task.RunID{Process: p.Name, Run: run.Run}))
		return err == nil && watchdog.At != 0
	})
}

// findDoubts describes the processes of an accepted task whose failure or exit the verdict allows.
func findDoubts(v *taskdir.View) (doubts []string) {
	for _, i := range machine.MainProcesses(&v.Launch.Task) {
		p, def := &v.State.Processes[i], &v.Launch.Task.Processes[i]
		switch {
		case p.Retired == machine.RetiredFinished:
			if slices.ContainsFunc(def.Checks, checkkind.Connects) {
				doubts = append(doubts, p.Name+" has finished, although it has a network check")
			}
		case p.Retired == machine.RetiredFailed:
			doubts = append(doubts, p.Name+" has failed, but the task's max_failures allows that")
		case p.Failed > 0 && slices.Contains(v.State.Watch.SideJobs, p.Name):
			doubts = append(doubts, p.Name+" has failed, but counts as a side job because of its min_duration")
		case p.HeldBy != "":
			doubts = append(doubts, p.Name+" was stopped by an operator")
		}
	}
	return doubts
}
