package machine

import (
	"slices"
	"time"

	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/task/health"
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
	// RecoveryUptime replaces startupUptime after a run that has failed or exited at once. In a crash
	// loop, it applies even to a process with checks. It is unrelated to Streak.Recovery.
	RecoveryUptime = task.Duration(5 * time.Second)
)

// processUp returns when a required process is up, and why it is not before then. The process must
// not be retired as finished.
func (m *Machine) processUp(p *process) upCondition {
	down := func(kind health.ProblemKind) upCondition { return upCondition{at: never, problem: p.problem(kind)} }
	run := p.live()
	previous := p.lastEnded()
	periodic := p.def.Daemon && !p.role.serves
	switch {
	case p.heldBy != "":
		return down(health.ProcessHeld)
	case p.retired == RetiredFailed:
		return down(health.ProcessFailed)
	case run != nil && p.isGoingDown(run):
		return down(health.ProcessStopping)
	case run == nil && p.exitedAtOnce(previous):
		return down(health.ProcessExitsAtOnce)
	case periodic && previous != nil && previous.State == RunSuccess && !p.exitedAtOnce(previous):
		return upCondition{} // a periodic daemon whose last run succeeded is up, running or not
	case run == nil && p.lastRunFailed():
		return down(health.ProcessBackingOff)
	case run == nil && p.unmet > 0:
		return upCondition{at: blocked, problem: health.Problem{Kind: health.ProcessBlocked, Process: p.def.Name, Awaited: m.firstUnmetEdge(p)}}
	case run == nil || p.oldBoot:
		return down(health.ProcessNotRunning)
	case run.State == Forked:
		return down(health.ProcessStarting)
	}
	return p.runUp(run)
}

func (p *process) problem(kind health.ProblemKind) health.Problem {
	return health.Problem{Kind: kind, Process: p.def.Name}
}

// exitedAtOnce reports whether a run, which may be nil, has succeeded within startupUptime although its
// process must stay up. A server that only prints its usage does that, and never has a failed run. So does
// a poller, whose file therefore has to specify min_duration.
func (p *process) exitedAtOnce(run *Run) bool {
	mustStayUp := p.def.StayUp && p.def.Daemon
	return mustStayUp && run != nil && run.State == RunSuccess && !run.outlastedStartup()
}

// outlastedStartup reports whether the main process of an ended run has lived for startupUptime.
func (r *Run) outlastedStartup() bool {
	exited := r.Ended.Boot
	if r.Lingered { // the run ended a second after its main process
		exited -= int64(time.Second)
	}
	return r.Started != (Instant{}) && exited >= addDuration(r.Started.Boot, startupUptime)
}

// isGoingDown reports whether the live run is being stopped, or is about to be restarted.
func (p *process) isGoingDown(run *Run) bool {
	return run.beingStopped() || run.Unhealthy != nil || p.restartAfterEnd
}

// runUp returns when a process is up whose live run has started and is not being stopped.
func (p *process) runUp(run *Run) upCondition {
	recovered := upCondition{at: addDuration(run.Started.Boot, RecoveryUptime), problem: p.problem(health.ProcessRecovering)}
	exitedAtOnce := p.exitedAtOnce(p.lastEnded())
	if exitedAtOnce {
		recovered.problem.Kind = health.ProcessExitsAtOnce
	}
	switch {
	case len(p.checks) > 0 && p.inCrashLoop():
		return recovered.and(checksPass(p.def.Name, p.checks, run.Checks))
	case len(p.checks) > 0:
		return checksPass(p.def.Name, p.checks, run.Checks)
	case p.lastRunFailed() || exitedAtOnce:
		return recovered
	}
	return upCondition{at: addDuration(run.Started.Boot, startupUptime), problem: p.problem(health.ProcessStarting)}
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
		return upCondition{at: never, problem: p.problem(health.ProcessStopping)}
	}
	return checksPass(p.def.Name, p.checks, run.Checks)
}

// mayBeDown reports whether the task can be ready and listed although a required process is not
// up. That is so for four kinds of processes:
//
//   - A trailing process that is still waiting for a predecessor to finish.
//   - A one-shot process that has no retries left, if a successor waits for any exit of it. The
//     task is written to continue after that failure.
//   - A one-shot process that does not serve, is not held, and whose last run has not failed.
//   - A process that is not one-shot and not a daemon, does not serve, is not held, has limited
//     retries, and is still waiting for a predecessor to finish, unless its last run has failed.
func (m *Machine) mayBeDown(p *process) bool {
	switch {
	case p.retired == RetiredFailed:
		return p.role.oneShot && slices.ContainsFunc(p.out, func(e outEdge) bool { return e.when == task.WhenExit })
	case p.role.trailing && m.awaitsExit(p):
		return true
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
	return p.def.MaxFailures > 0 && m.awaitsExit(p)
}

// awaitsExit reports whether a process is not running, and waits for another one to finish.
func (m *Machine) awaitsExit(p *process) bool {
	return p.live() == nil && slices.ContainsFunc(p.in, func(e inEdge) bool {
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
