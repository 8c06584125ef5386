package hostdeploy

import (
	"slices"
	"time"

	"github.com/dewarhq/dewar/internal/proc"
	"github.com/dewarhq/dewar/launch"
	"github.com/dewarhq/dewar/supervisor/machine"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/taskdir"
	"github.com/dewarhq/dewar/view/taskview"
)

// observation holds the facts about the new task from which a trial decides.
type observation struct {
	at time.Time

	result  machine.TaskState // how the task ends; "" while it is active
	stopped bool              // a user or a host shutdown has asked it to stop
	canUndo bool              // there is a previous task to start again

	ready       bool
	whyNotReady string

	// These concern only processes that are neither ephemeral nor final.
	failedRuns        int    // in total; see countFailures
	crashes           int    // failedRuns, not counting exits with status 0
	allowedFailures   int    // the highest max_failures of a job that has failed; see baseline.mayBeJob
	crashLoop         string // a process whose last three runs have failed early, or ""
	hasRestingProcess bool   // see isResting
	hasFailedSideJob  bool   // it keeps the task from being ready until its retry
	awaitsRecovery    bool   // a process whose failure counts is not up again

	// awaitsCheck is true while a check may be about to fail a run or the task: its last probe has
	// failed but it is not unhealthy yet, it is stopping a run, or it has failed the task, whose result
	// is recorded a moment later.
	awaitsCheck bool

	failingCheck string // a check with an action whose last three probes have failed, or ""
	nextProbes   []nextProbe

	unserved       string // see findUnserved
	immediateExits int    // see immediateExits; 0 if the task is known to work although it exits
}

func (o observation) hasFailed() bool { return o.result != "" && o.result != machine.Success }

// minServerUptime is how long a run must last not to have exited at once.
const minServerUptime = time.Second

// observer turns successive views of the new task into observations.
type observer struct {
	baseline baseline
	periodic bool // a process specifies min_duration, which shows that processes may exit
	timeout  time.Duration
	canUndo  func() bool

	// Whether a failure counts depends on what else is running, so each is judged once, when it appears.
	seenFailures map[string]int // by process
	failedRuns   int            // those that count
	seenCrashes  map[string]int // the same, without exits with status 0
	crashes      int
	lastFailure  string // describes the last one that counts
}

// observe extracts an observation from a view.
func (ob *observer) observe(v *taskdir.View) observation {
	summary := v.Summary()
	o := observation{
		at:          time.Now(),
		result:      v.State.Result,
		stopped:     v.State.Kill != nil,
		canUndo:     ob.canUndo(),
		ready:       summary.Ready,
		whyNotReady: summary.Reason,
		awaitsCheck: v.State.Unhealthy != nil,
	}
	if check := v.Launch.Task.Check; check != nil {
		o.addChecks("", []task.Check{*check}, v.State.Checks)
	}
	for i := range v.State.Processes {
		if p := &v.State.Processes[i]; !p.Ephemeral && !p.Final {
			ob.observeProcess(&o, v, p, &v.Launch.Task.Processes[i])
		}
	}
	o.failedRuns = ob.failedRuns
	o.crashes = ob.crashes
	if v.State.Result == machine.Success {
		o.unserved = findUnserved(v)
	} else if !ob.periodic && !hasPassedTaskCheck(v) {
		o.immediateExits = immediateExits(v)
	}
	return o
}

// observeProcess adds the facts about one process to o.
func (ob *observer) observeProcess(o *observation, v *taskdir.View, p *machine.ProcessState, def *task.Process) {
	othersRun := slices.ContainsFunc(v.State.Processes, func(other machine.ProcessState) bool {
		return other.Name != p.Name && !other.Ephemeral && other.State == machine.Running
	})
	if ob.isResting(p, othersRun) {
		o.hasRestingProcess = true
	}
	if run := p.Last(); run != nil && run.Live() {
		o.addChecks(p.Name, def.Checks, run.Checks)
		o.awaitsCheck = o.awaitsCheck || run.Unhealthy != nil
	}

	failures := ob.countFailures(p, def)
	newFailures := failures - ob.seenFailures[p.Name]
	ob.seenFailures[p.Name] = failures
	newCrashes := p.Failed - ob.seenCrashes[p.Name]
	ob.seenCrashes[p.Name] = p.Failed
	isSideJob := ob.baseline.isSideJob(def) && othersRun
	if last := p.Last(); isSideJob && last != nil && last.State == machine.RunFailed {
		o.hasFailedSideJob = true
	}
	if isSideJob || ob.baseline.wasCrashLooping(def) {
		return // see reportToleratedExits
	}
	ob.crashes += newCrashes
	if failures > 0 && !hasRecovered(p) {
		o.awaitsRecovery = true
	}
	if newFailures > 0 {
		ob.failedRuns += newFailures
		ob.lastFailure = taskview.DescribeRun(v, p.Name, taskview.LastExitedRun(p))
	}
	if failures > 0 && ob.baseline.mayBeJob(def) {
		o.allowedFailures = max(o.allowedFailures, def.MaxFailures)
	}
	if o.crashLoop == "" && v.Health.InCrashLoop(p.Name, taskdir.Now().Boot) {
		o.crashLoop = p.Name
	}
}

// countFailures returns how many runs of a process have failed, or were stopped by a check. For a server
// that should never exit, status 0 is a failure too, because some give up that way.
func (ob *observer) countFailures(p *machine.ProcessState, def *task.Process) int {
	if def.Daemon && !ob.periodic && ob.baseline.isSteadyServer(def) {
		return p.Failed + countSuccesses(p)
	}
	return p.Failed
}

// isResting reports whether a process is meant to stay down for so long that a watch must not wait for
// the task to be ready again. Either an operator has stopped it, or it has no check, the task runs on
// without it, and it has no retry within a timeout.
func (ob *observer) isResting(p *machine.ProcessState, othersRun bool) bool {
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
	return time.Duration(p.NextStart-last.Ended.Boot) > ob.timeout
}

// hasRecovered reports whether a process that has had a failure has since succeeded, or is up again.
func hasRecovered(p *machine.ProcessState) bool {
	last := p.Last()
	switch {
	case p.Retired == machine.RetiredFinished:
		return true
	case len(p.Checks) > 0:
		return last.Live() && hasPassedChecks(*last)
	case last.Live():
		return uptime(*last) >= time.Duration(machine.RecoveryUptime)
	}
	return last.State == machine.RunSuccess
}

// findPeriodic returns the processes for which a request specifies min_duration.
func findPeriodic(request launch.Request) []string {
	if request.File == nil {
		return nil
	}
	contents, err := request.File.Only(request.Task).Check(request.Bindings)
	if err != nil {
		return nil // launch.Prepare has reported it
	}
	return contents.MinDurationProcesses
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

// uptime is like taskview.Uptime, but returns 0 for a run whose exit is not recorded yet.
func uptime(run machine.Run) time.Duration {
	if run.Live() && !proc.Alive(run.Pid, uint64(run.Start)) {
		return 0
	}
	return taskview.Uptime(run)
}
