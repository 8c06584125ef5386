package machine

import (
	"slices"
	"time"

	"github.com/dewarhq/dewar/task"
)

// How long a process without a check must stay up before it counts as running.
const (
	// startupUptime keeps a process that crashes at once from making its task ready.
	startupUptime = task.Duration(time.Second)
	// recoveryUptime applies after a failure. It also ends a crash loop.
	recoveryUptime = task.Duration(5 * time.Second)
)

// processUp returns from when a required process that has not finished counts as running.
func (m *Machine) processUp(p *process) upCondition {
	down := func(problem string) upCondition { return upCondition{at: never, process: p.def.Name, problem: problem} }
	run, previous := p.live(), p.lastEnded()
	switch {
	case p.heldBy != "":
		return down("was stopped by an operator")
	case p.retired == RetiredFailed:
		return down("failed and has no retries left")
	case run != nil && (run.beingStopped() || run.Unhealthy != nil || p.restartAfterEnd):
		return down("is being stopped")
	case p.def.Daemon && !p.role.serves && previous != nil && previous.State == RunSuccess:
		return upCondition{} // a periodic daemon is up between its runs, too
	case run == nil && p.lastRunFailed():
		return down("failed and is waiting to restart")
	case run == nil && p.unmet > 0:
		return upCondition{at: blocked, process: p.def.Name, problem: "is waiting for", other: m.firstUnmetEdge(p)}
	case run == nil || p.oldBoot:
		return down("is not running")
	case run.State == Forked:
		return down("is starting")
	}
	return p.runUp(run)
}

// runUp returns from when a run that has started counts as running.
func (p *process) runUp(run *Run) upCondition {
	recovered := upCondition{at: addDuration(run.Started.Boot, recoveryUptime), process: p.def.Name, problem: "was restarted after a failure"}
	switch {
	case len(p.checks) > 0 && p.inCrashLoop():
		return recovered.and(checksPass(p.def.Name, p.checks, run.Checks))
	case len(p.checks) > 0:
		return checksPass(p.def.Name, p.checks, run.Checks)
	case p.lastRunFailed():
		return recovered
	}
	return upCondition{at: addDuration(run.Started.Boot, startupUptime), process: p.def.Name, problem: "is starting"}
}

// ephemeralUp returns the condition that an ephemeral process adds: only its checks count.
// Between runs, the verdicts of the last run stand.
func (p *process) ephemeralUp() upCondition {
	run := p.latest()
	switch {
	case len(p.checks) == 0 || p.heldBy != "" && p.live() == nil:
		return upCondition{}
	case run == nil:
		return checksPass(p.def.Name, p.checks, nil)
	case run.Live() && run.beingStopped():
		return upCondition{at: never, process: p.def.Name, problem: "is being stopped"}
	}
	return checksPass(p.def.Name, p.checks, run.Checks)
}

// optional reports whether the task can be ready although a required process is not up.
func (m *Machine) mayBeDown(p *process) bool {
	switch {
	case p.retired == RetiredFailed: // the plan expects a failure if a successor waits for any exit
		return p.role.oneShot && slices.ContainsFunc(p.out, func(e outEdge) bool { return e.when == task.WhenExit })
	case p.def.Daemon || p.role.serves || p.heldBy != "" || p.lastRunFailed():
		return false
	case p.role.oneShot:
		return true
	}
	// Nothing marks the process as a server, so it may be a cleanup that follows the server.
	return p.live() == nil && p.def.MaxFailures > 0 && slices.ContainsFunc(p.in, func(e inEdge) bool {
		return awaitsCompletion(e.when) && !m.procs[e.from].met.satisfies(e.when)
	})
}

// firstUnmetEdge returns the name of the first process that p is waiting for.
func (m *Machine) firstUnmetEdge(p *process) string {
	for _, e := range p.in {
		if from := &m.procs[e.from]; !from.met.satisfies(e.when) {
			return from.def.Name
		}
	}
	return ""
}

// lastEnded returns the latest run that has ended, or nil.
func (p *process) lastEnded() *Run {
	for _, run := range slices.Backward(p.history) {
		if !run.Live() {
			return run
		}
	}
	return nil
}

func (p *process) lastRunFailed() bool {
	run := p.lastEnded()
	return run != nil && run.State == RunFailed
}
