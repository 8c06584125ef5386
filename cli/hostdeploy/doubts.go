package hostdeploy

import (
	"slices"
	"strings"

	"github.com/dewarhq/dewar/internal/text"
	"github.com/dewarhq/dewar/shim/protocol"
	"github.com/dewarhq/dewar/supervisor/machine"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/taskdir"
	"github.com/dewarhq/dewar/view/taskview"
)

// These messages say what makes an accepted release less certain than it looks. They change no result.

// reportUnconfirmed names the service processes that no check has confirmed. A check of the task as a
// whole counts for all of them.
func (r *Replacement) reportUnconfirmed(v *taskdir.View) {
	const advice = "add a check, so that --atomic can undo a release that runs but does not serve"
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

// reportInterruptedRuns warns about the runs that a check had stopped by the time of a view.
func (r *Replacement) reportInterruptedRuns(v *taskdir.View) {
	for _, p := range v.State.Processes {
		if i := slices.IndexFunc(p.History, func(run machine.Run) bool { return run.StoppedFor() == machine.CauseHealth }); i >= 0 {
			r.IO.Logf("warning: a check stopped run %d of %s before the task was ready, and may have interrupted work that later runs skip: %s",
				p.History[i].Run, p.Name, text.Printable(p.History[i].Reason))
		}
	}
}

// reportToleratedExits warns about the processes whose exits the watch does not count, although they may
// show a broken release.
func (r *Replacement) reportToleratedExits(v *taskdir.View) {
	for i, p := range v.State.Processes {
		var doubt string
		switch def := &v.Launch.Task.Processes[i]; {
		case p.Ephemeral || p.Final:
		case p.Retired == machine.RetiredFinished && r.Baseline.isSteadyServer(def):
			doubt = "has finished, although it stayed up in the previous task"
		case !slices.Contains(r.Periodic, p.Name) && taskview.BeganToExit(r.Baseline.Runs[p.Name], taskview.RunOverviews(&p)):
			doubt = taskview.KeepsExitingWarning
		case p.Failed > 0 && r.Baseline.wasCrashLooping(def):
			doubt = "has failed, but was already in a crash loop in the previous task"
		case p.Failed > 0 && p.Retired != machine.RetiredFinished && r.Baseline.isSideJob(def):
			doubt = "has failed, but counts as a periodic job because of its min_duration"
		}
		if doubt != "" {
			r.IO.Logf(`warning: %s %s; see "dewar why %s %s%s"`, p.Name, doubt, v.ID, text.ShellQuote(p.Name), r.Finder.Flags())
		}
	}
}

// reportSkippedExitTest warns if the processes of a task only exit, and nothing but the min_duration of a
// step has turned off the exit test.
func (r *Replacement) reportSkippedExitTest(v *taskdir.View) {
	if len(r.Periodic) == 0 || hasPassedTaskCheck(v) || immediateExits(v) == 0 {
		return
	}
	var names []string
	for _, p := range v.State.Processes {
		if p.Final || p.Retired != "" {
			continue
		}
		if slices.Contains(r.Periodic, p.Name) {
			return
		}
		names = append(names, p.Name)
	}
	r.IO.Logf(`warning: every run of %s has exited at once; see "dewar logs %s%s"; a server must stay in the foreground, and a periodic process must set min_duration`,
		strings.Join(names, ", "), v.ID, r.Finder.Flags())
}
