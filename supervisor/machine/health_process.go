package machine

import (
	"slices"
	"time"

	"github.com/dewarhq/dewar/task"
)

// A process that has just been started may be about to crash, so being live is not enough for it
// to be up. A process with checks is up while they pass. One without checks is up once its run has
// lasted a certain time. This file computes that time for one process; health.go combines the
// results.

// How long a run must last before its process is up.
const (
	// startupUptime applies to a process without checks. It keeps one that crashes at once from
	// making its task ready.
	startupUptime = task.Duration(time.Second)
	// RecoveryUptime replaces startupUptime after a failed run. In a crash loop, it applies even
	// to a process with checks. It is unrelated to Streak.Recovery.
	RecoveryUptime = task.Duration(5 * time.Second)
)

// processUp returns when a required process is up, and why it is not before then. The process must
// not be retired as finished.
func (m *Machine) processUp(p *process) upCondition {
	down := func(problem string) upCondition { return upCondition{at: never, process: p.def.Name, problem: problem} }
	run := p.live()
	previous := p.lastEnded()
	periodic := p.def.Daemon && !p.role.serves
	switch {
	case p.heldBy != "":
		return down("was stopped by an operator")
	case p.retired == RetiredFailed:
		return down("failed and has no retries left")
	case run != nil && p.isGoingDown(run):
		return down("is being stopped")
	case periodic && previous != nil && previous.State == RunSuccess:
		return upCondition{} // a periodic daemon whose last run succeeded is up, running or not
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

// isGoingDown reports whether the live run is being stopped, or is about to be restarted.
func (p *process) isGoingDown(run *Run) bool {
	return run.beingStopped() || run.Unhealthy != nil || p.restartAfterEnd
}

// runUp returns when a process is up whose live run has started and is not being stopped.
func (p *process) runUp(run *Run) upCondition {
	recovered := upCondition{at: addDuration(run.Started.Boot, RecoveryUptime), process: p.def.Name, problem: "was restarted after a failure"}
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

// ephemeralUp returns when an ephemeral process is up. One without checks always is, and so is one
// that is held and has no live run. Any other is down while its run is being stopped. Otherwise
// the verdicts of its latest run decide, even if that run has ended.
func (p *process) ephemeralUp() upCondition {
	run := p.latest()
	switch {
	case len(p.checks) == 0:
		return upCondition{}
	case p.heldBy != "" && p.live() == nil:
		return upCondition{}
	case run == nil:
		return checksPass(p.def.Name, p.checks, nil)
	case run.Live() && run.beingStopped():
		return upCondition{at: never, process: p.def.Name, problem: "is being stopped"}
	}
	return checksPass(p.def.Name, p.checks, run.Checks)
}

// mayBeDown reports whether the task can be ready and listed although a required process is not
// up. That is so for three kinds of processes:
//
//   - A one-shot process that has no retries left, if a successor waits for any exit of it. The
//     task is written to continue after that failure.
//   - A one-shot process that does not serve, is not held, and whose last run has not failed.
//   - A process that is not one-shot and not a daemon, does not serve, is not held, has limited
//     retries, and is still waiting for a predecessor to finish, unless its last run has failed.
func (m *Machine) mayBeDown(p *process) bool {
	switch {
	case p.retired == RetiredFailed:
		return p.role.oneShot && slices.ContainsFunc(p.out, func(e outEdge) bool { return e.when == task.WhenExit })
	case p.def.Daemon || p.role.serves:
		return false
	case p.heldBy != "" || p.lastRunFailed():
		return false
	case p.role.oneShot:
		return true
	}
	// Nothing marks the process as a server, so it may be meant to run only after the server has
	// exited. The accepted cost is that a task with a plain worker after a migration is ready
	// during the migration.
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
