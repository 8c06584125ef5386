package why

import (
	"fmt"
	"slices"
	"time"

	"github.com/dewarhq/dewar/supervisor/machine"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/task/checkkind"
	"github.com/dewarhq/dewar/view/format"
	"github.com/dewarhq/dewar/view/taskview"
)

// A launcher such as "pg_ctl start" waits until its server is up, and exits with status 0. Its restart
// kills that server, again and again, although no run and no check fails. A poller has short successful
// runs too, but it starts no daemon, and listens on no port. A min_duration above the default also
// suggests a poller, so such a process is reported only if it leaves processes and checks a port.

// A process keeps exiting if this many consecutive runs have each succeeded within this time.
const (
	minShortRuns    = 3
	maxShortRunTime = 10 * time.Second
)

// explainShortRuns reports a server that keeps exiting with status 0.
func (x *explainer) explainShortRuns(p *machine.ProcessState) {
	cause, hint := x.describeShortRuns(p)
	if cause != "" {
		x.addCause(cause)
	}
	if hint != "" {
		x.add("hint", hint)
	}
}

// describeShortRuns returns a cause if a process is a server that keeps exiting with status 0, and also
// a hint if each of those runs seems to have left that server behind.
func (x *explainer) describeShortRuns(p *machine.ProcessState) (cause, hint string) {
	def := taskview.Definition(x.view, p.Name)
	runs := x.lastShortRuns(p)
	if !def.Daemon || def.Leave || len(runs) < minShortRuns {
		return "", ""
	}
	duration := format.Duration(taskview.RunDuration(runs[0], x.now))
	cause = fmt.Sprintf("%s keeps exiting with status 0, most recently after %s", p.Name, duration)
	isPeriodic := def.MinDuration > defaultMinDuration(def.Backoff)
	checksPort := slices.ContainsFunc(def.Checks, checkkind.Connects)
	switch {
	case isPeriodic && !checksPort:
		return "", ""
	case !slices.ContainsFunc(runs, leftNoProcesses):
		// A child that stays in the run's session may be only the timer of a poller.
		if checksPort || leftOrphans(runs[0]) {
			hint = backgroundHint(p.Name)
		}
		return cause + ", and the processes that it leaves behind are killed", hint
	case checksPort && !isPeriodic && x.isOnlyPossibleListener(p):
		return cause, ""
	}
	return "", ""
}

// defaultMinDuration returns the default of min_duration. It is shorter with a restart policy, which
// a launched task shows only by its backoff.
func defaultMinDuration(backoff *task.Backoff) task.Duration {
	if backoff != nil {
		return task.Duration(time.Second)
	}
	return task.DefaultProcess().MinDuration
}

// lastShortRuns returns up to minShortRuns consecutive short and successful runs, the newest first. It
// returns none if the process is not going to run again, has stayed up since, or is explained as failing.
func (x *explainer) lastShortRuns(p *machine.ProcessState) (runs []*machine.Run) {
	restarts := x.view.State.State == machine.Active && p.Retired == "" && p.HeldBy == ""
	if !restarts || p.Failing(x.now.Wall) != nil {
		return nil
	}
	for i := len(p.History) - 1; i >= 0 && len(runs) < minShortRuns; i-- {
		run := &p.History[i]
		if taskview.RunDuration(run, x.now) >= maxShortRunTime {
			break
		}
		if run.Live() {
			continue
		}
		if run.State != machine.RunSuccess {
			break
		}
		runs = append(runs, run)
	}
	return runs
}

// isOnlyPossibleListener reports whether the task has named ports, and no other process is running.
// Otherwise, a check of p may connect to a server that p only polls.
func (x *explainer) isOnlyPossibleListener(p *machine.ProcessState) bool {
	isLiveSibling := func(other machine.ProcessState) bool { return other.Name != p.Name && isLive(&other) }
	return len(x.view.Launch.Ports) > 0 && !slices.ContainsFunc(x.view.State.Processes, isLiveSibling)
}

// leftNoProcesses reports whether all descendants of a run have exited by themselves.
func leftNoProcesses(run *machine.Run) bool { return !run.Lingered && !leftOrphans(run) }

// leftOrphans reports whether descendants in other sessions have outlived a run, as daemons do.
func leftOrphans(run *machine.Run) bool { return run.Orphans > 0 || run.OrphanKill != "" }

func backgroundHint(process string) string {
	return process + " may be going into the background; a server must stay in the foreground (turn off its daemon mode)"
}
