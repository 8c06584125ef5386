package deploy

import (
	"slices"
	"time"

	"github.com/dewarhq/dewar/supervisor/machine"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/task/checkkind"
	"github.com/dewarhq/dewar/taskdir"
	"github.com/dewarhq/dewar/view/taskview"
)

// observation holds the facts about the new task from which a trial decides.
type observation struct {
	at time.Time

	result   machine.TaskState // how the task ends; "" while it is active
	stopped  bool              // a user or a host shutdown has asked it to stop
	unserved string            // see findUnserved

	ready       bool   // see machine.Watch.ReadyAt
	step        string // a step that has yet to succeed, or ""
	foreignPort int    // a named port on which only another program listens, or 0; see listeners.go

	// These concern only processes that are not ephemeral, final or side jobs.
	failures       int    // see machine.Watch.Failures
	crashLoop      string // a process that is in a crash loop, or ""
	lastExit       string // describes the latest run that has ended, of a process that runs again
	exitedWithZero bool   // that run has succeeded

	// awaitsCheck is true while a check may be about to end the watch: its last probe has failed but it is
	// not unhealthy yet, or it has failed the task, whose result is recorded a moment later.
	awaitsCheck bool

	failingCheck string // a check whose last three probes have failed, or ""
	nextProbes   []nextProbe
}

// observe extracts an observation from a view. previousSteps names the processes that have succeeded in
// the previous task.
func observe(v *taskdir.View, previousSteps []string) observation {
	watch := &v.State.Watch
	now := taskdir.Now()
	o := observation{
		at:          time.Now(),
		result:      v.State.Result,
		stopped:     v.State.Kill != nil,
		ready:       !v.Stale() && now.Boot >= watch.ReadyAt,
		step:        watch.AwaitedStep(previousSteps),
		failures:    watch.Failures,
		awaitsCheck: v.State.Unhealthy != nil,
	}
	if v.State.ResultDependsOnFinals { // neither the watch nor the task has passed yet
		o.result = ""
		o.awaitsCheck = true
	}
	if o.result == machine.Success {
		o.unserved = findUnserved(v)
	}
	if check := v.Launch.Task.Check; check != nil {
		o.addChecks("", []task.Check{*check}, v.State.Checks)
	}
	var lastExitAt int64
	for i := range v.State.Processes {
		p, def := &v.State.Processes[i], &v.Launch.Task.Processes[i]
		if p.Ephemeral || p.Final || slices.Contains(watch.SideJobs, p.Name) {
			continue
		}
		if run := p.Last(); run != nil && run.Live() {
			o.addChecks(p.Name, def.Checks, run.Checks)
		}
		if o.crashLoop == "" && v.Health.InCrashLoop(p.Name, now.Boot) {
			o.crashLoop = p.Name
		}
		run := taskview.LastExitedRun(p)
		if run != nil && (run.State == machine.RunFailed || def.StayUp) && run.Ended.Boot > lastExitAt {
			lastExitAt = run.Ended.Boot
			o.lastExit = taskview.DescribeRun(v, p.Name, run)
			o.exitedWithZero = run.State == machine.RunSuccess
		}
	}
	return o
}

// findUnserved returns a server of a successful task that has never passed its checks, or "". Only a network
// or readiness check marks a server, because a batch process may finish before its first probe.
func findUnserved(v *taskdir.View) string {
	marksServer := func(c task.Check) bool { return checkkind.Connects(c) || c.Role == task.Readiness }
	wasHealthy := func(run machine.Run) bool { return run.Healthy != machine.Instant{} }
	for _, i := range machine.Services(&v.Launch.Task) {
		def := &v.Launch.Task.Processes[i]
		if slices.ContainsFunc(def.Checks, marksServer) && !slices.ContainsFunc(v.State.Processes[i].History, wasHealthy) {
			return def.Name
		}
	}
	return ""
}

// findStoppedBeforeSuccess returns a process that a check has stopped although it has never passed a probe,
// or "". Its next run would take as long to fail, and the service is down meanwhile.
func findStoppedBeforeSuccess(v *taskdir.View) string {
	hasPassed := func(c machine.CheckState) bool { return c.Counts.OK > 0 }
	for _, p := range v.State.Processes {
		if p.Ephemeral || p.Final {
			continue
		}
		for _, run := range p.History {
			if slices.ContainsFunc(run.Checks, hasPassed) {
				break
			}
			if run.State == machine.RunFailed && run.StoppedFor() == machine.CauseHealth {
				return p.Name
			}
		}
	}
	return ""
}

// succeededProcesses names the processes of a task that have finished successfully.
func succeededProcesses(v *taskdir.View) (names []string) {
	for _, p := range v.State.FinishedSteps() {
		names = append(names, p.Name)
	}
	return names
}
