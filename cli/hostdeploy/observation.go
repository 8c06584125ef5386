package hostdeploy

import (
	"slices"
	"time"

	"github.com/dewarhq/dewar/healthcheck/judge"
	"github.com/dewarhq/dewar/internal/proc"
	"github.com/dewarhq/dewar/launch"
	"github.com/dewarhq/dewar/supervisor/machine"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/taskdir"
)

// observation holds the facts about the new task from which a trial decides.
type observation struct {
	at time.Time

	result  machine.TaskState // how the task ends; "" while it is active
	stopped bool              // a user or a host shutdown has asked it to stop
	canUndo bool              // there is a previous task to start again

	ready       bool
	whyNotReady string

	// These three concern only processes that are neither ephemeral nor final.
	failedRuns        int    // in total; that includes runs that a liveness check has stopped
	crashLoop         string // a process whose last three runs have failed early, or ""
	hasRestingProcess bool   // see isResting

	// awaitsCheck is true while a check may be about to fail a run or the task: its last probe has
	// failed but it is not unhealthy yet, or it is stopping a run.
	awaitsCheck bool

	unserved       string // see findUnserved
	immediateExits int    // see immediateExits; 0 if the task is known to work although it exits
}

func (o observation) hasFailed() bool { return o.result != "" && o.result != machine.Success }

// minServerUptime is how long a run must last not to have exited at once.
const minServerUptime = time.Second

// observe extracts an observation from a view of the new task.
func (r *Replacement) observe(v *taskdir.View) observation {
	summary := v.Summary()
	o := observation{
		at:          time.Now(),
		result:      v.State.Result,
		stopped:     v.State.Kill != nil,
		canUndo:     r.Restorable && !r.previous.Canceled(),
		ready:       summary.Ready,
		whyNotReady: summary.Reason,
		crashLoop:   summary.CrashLoop,
	}
	if check := v.Launch.Task.Check; check != nil {
		o.awaitsCheck = mayActSoon([]task.Check{*check}, v.State.Checks)
	}
	anyRuns := slices.ContainsFunc(v.State.Processes, func(p machine.ProcessState) bool { return !p.Ephemeral && p.State == machine.Running })
	for i, p := range v.State.Processes {
		if p.Ephemeral || p.Final {
			continue
		}
		o.failedRuns += p.Failed
		if r.isResting(&p, anyRuns) {
			o.hasRestingProcess = true
		}
		if run := p.Last(); run != nil && awaitsCheck(v.Launch.Task.Processes[i].Checks, run) {
			o.awaitsCheck = true
		}
	}
	if v.State.Result == machine.Success {
		o.unserved = findUnserved(v)
	} else if !r.Periodic && !hasPassedTaskCheck(v) {
		o.immediateExits = immediateExits(v)
	}
	return o
}

func awaitsCheck(checks []task.Check, run *machine.Run) bool {
	return run.Live() && (run.Unhealthy != nil || mayActSoon(checks, run.Checks))
}

// mayActSoon reports whether a check with an action is still healthy, although its last probe has failed.
func mayActSoon(checks []task.Check, states []machine.CheckState) bool {
	for _, state := range states {
		hasAction := slices.ContainsFunc(checks, func(c task.Check) bool { return c.Name == state.Name && c.Action != task.NoAction })
		hasBegunToFail := state.Judged.Verdict == judge.Healthy && state.Judged.Successes == 0
		if hasAction && hasBegunToFail && !state.LastSnoozed() {
			return true
		}
	}
	return false
}

// isResting reports whether a process is meant to stay down for the rest of the trial, so that the task
// cannot be ready again. Either an operator has stopped it, or it is a side job, such as a warm-up or an
// hourly report: it has no check, the task runs on without it, and it has no retry within a timeout.
func (r *Replacement) isResting(p *machine.ProcessState, othersRun bool) bool {
	switch {
	case p.HeldBy != "":
		return true
	case len(p.Checks) > 0 || !othersRun:
		return false
	case p.Retired == machine.RetiredFailed:
		return true
	}
	last := p.Last()
	if last == nil || last.State != machine.RunFailed {
		return false
	}
	return time.Duration(p.NextStart-last.Ended.Boot) > r.Timeout
}

// isPeriodic reports whether a request sets min_duration, which shows that its processes may exit.
func isPeriodic(request launch.Request) bool {
	if request.File == nil {
		return false
	}
	contents, err := request.File.Only(request.Task).Check(request.Bindings)
	return err == nil && contents.ExplicitMinDuration // launch.Prepare has reported any error
}

// isServing reports whether a task is ready, and has a server that stays up. That is a process that
// does not keep failing, and of which no retained run has exited at once with status 0, as a poller's do.
func isServing(v *taskdir.View) bool {
	if v.Launch == nil || !v.Summary().Ready {
		return false
	}
	exitedAtOnce := func(run machine.Run) bool { return run.State == machine.RunSuccess && uptime(run) < minServerUptime }
	servers := machine.Services(&v.Launch.Task)
	if len(servers) == 0 { // a server need not have a restart policy
		servers = machine.MainProcesses(&v.Launch.Task)
	}
	for _, i := range servers {
		p := &v.State.Processes[i]
		streak := p.Failing(taskdir.Now().Wall)
		keepsFailing := streak != nil && streak.Repeated()
		if p.Retired == "" && !keepsFailing && !slices.ContainsFunc(p.History, exitedAtOnce) {
			return true
		}
	}
	return false
}

// findUnserved returns a service process of a successful task that has checks and never passed them,
// or "".
func findUnserved(v *taskdir.View) string {
	for _, i := range machine.Services(&v.Launch.Task) {
		def := v.Launch.Task.Processes[i]
		if len(def.Checks) > 0 && !slices.ContainsFunc(v.State.Processes[i].History, hasPassedChecks) {
			return def.Name
		}
	}
	return ""
}

func hasPassedTaskCheck(v *taskdir.View) bool {
	return slices.ContainsFunc(v.State.Checks, func(c machine.CheckState) bool { return c.Counts.OK > 0 })
}

func hasPassedChecks(run machine.Run) bool { return run.Healthy != machine.Instant{} }

// immediateExits returns how often in a row every unfinished process has exited at once with status 0.
// The result is at least 1 while that is undecided, and 0 as soon as one of them has stayed up or
// has passed its checks.
func immediateExits(v *taskdir.View) int {
	fewest := maxImmediateExits
	anyExited := false
	for _, p := range v.State.Processes {
		if p.Final || p.Retired != "" {
			continue
		}
		exits := 0
		for _, run := range p.History {
			if hasPassedChecks(run) || uptime(run) >= minServerUptime {
				return 0
			}
			if run.State == machine.RunSuccess {
				exits++
			}
		}
		fewest = min(fewest, exits)
		anyExited = anyExited || exits > 0
	}
	if !anyExited {
		return 0
	}
	return max(1, fewest)
}

// uptime returns how long the main process of a run has lived.
func uptime(run machine.Run) time.Duration {
	const lingerTime = time.Second // the shim waits this long for what a process has left behind
	switch {
	case run.Started == machine.Instant{}:
		return 0
	case run.Live() && !proc.Alive(run.Pid, uint64(run.Start)): // its exit is not recorded yet
		return 0
	case run.Live():
		return time.Duration(taskdir.Now().Boot - run.Started.Boot)
	case run.Lingered:
		return time.Duration(run.Ended.Boot-run.Started.Boot) - lingerTime
	}
	return time.Duration(run.Ended.Boot - run.Started.Boot)
}
