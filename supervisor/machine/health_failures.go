package machine

import (
	"slices"
	"time"

	"github.com/dewarhq/dewar/task/health"
)

// A process that is restarted after every crash keeps its task ACTIVE, and may even pass a check
// in between. The scheduler must still learn that the task is broken, for example to roll back an
// update. Health therefore reports failure counts, the last failure, and crash loops.
//
// A process is in a crash loop if its last crashLoopThreshold runs have all failed early, or
// exited at once although it must stay up (exitedAtOnce). This is stricter than a Streak, which is for
// users and also counts late failures.

// earlyFailureUptime is the uptime below which a failure counts toward a crash loop.
const earlyFailureUptime = int64(60 * time.Second)

// failureSummary returns the counts and the last failure of the required processes. Restarts
// counts each failed run that another run has followed. Failures counts each failed run, but for a
// one-shot process only those that left it without retries.
func (m *Machine) failureSummary() health.Summary {
	s := health.Summary{LastFailure: m.LastFailure.Handle()}
	for i := range m.procs {
		p := &m.procs[i]
		if p.exitedAtOnce(p.lastEnded()) && p.inCrashLoop() { // the loop needs a cause, but no run has failed
			s.LastFailure = health.Failure{Process: p.def.Name, Exit: health.ProcessExitsAtOnce.Text()}.Handle()
		}
		if p.failedRuns == 0 || !p.required() {
			continue
		}
		s.Restarts += p.failedRuns
		if run := p.latest(); run != nil && run.State == RunFailed {
			s.Restarts-- // it has not been started again yet
		}
		s.Failures += p.countedFailures()
	}
	return s
}

// countedFailures returns the failures of a process that count against a release.
func (p *process) countedFailures() int {
	if p.role.oneShot {
		return p.exhausted
	}
	return p.failedRuns
}

// recordFailure makes a run that has just ended the task's LastFailure, if it has failed and its
// process is required. It does so only while the task is ACTIVE, because a run that fails during
// the stop must not hide the failure that ended the task.
func (m *Machine) recordFailure(p *process, run *Run) {
	switch {
	case run.State != RunFailed || !p.required():
	case m.TaskState == Active:
		m.LastFailure = p.describeFailure(run)
	case m.LastFailure == (health.Failure{}):
		m.SkippedFailure = true // so that restoreLastFailure does not mistake it for the cause
	}
}

// restoreLastFailure derives LastFailure from the retained runs, for a snapshot from a version
// that did not store it. It waits for the last part of the snapshot.
func (m *Machine) restoreLastFailure() {
	if m.pendingSnapshotParts > 0 || m.SkippedFailure || m.LastFailure != (health.Failure{}) {
		return
	}
	var last *Run
	for i := range m.procs {
		p := &m.procs[i]
		// Once the task has left ACTIVE, a failure may have happened during the stop. Trust only
		// the processes that can have failed the task.
		failedTask := p.retired == RetiredFailed && m.Result == Failed
		trusted := m.TaskState == Active || failedTask
		if !p.required() || !trusted {
			continue
		}
		for _, run := range p.history {
			newest := last == nil || run.Ended.Wall >= last.Ended.Wall
			if run.State == RunFailed && newest {
				last = run
				m.LastFailure = p.describeFailure(run)
			}
		}
	}
}

func (p *process) describeFailure(run *Run) health.Failure {
	failure := health.Failure{Process: p.def.Name, Exit: run.DescribeExit(), Output: run.ErrorMessage(), StoppedBy: run.StopRule()}
	if failure.StoppedBy != "" {
		failure.StopReason = run.withOOM(run.Reason)
	}
	return failure
}

// StopRule returns the rule by which the supervisor has stopped an exited run as failed, or "".
func (r *Run) StopRule() health.StopRule {
	// A run that exits by itself just before it is stopped has no reason.
	if r.State != RunFailed || r.Reason == "" {
		return ""
	}
	return r.StoppedFor().StopRule()
}

// StopRule returns the rule behind a cause that fails the run, or "" for any other cause.
func (c Cause) StopRule() health.StopRule {
	switch c {
	case CauseHealth:
		return health.StoppedByCheck
	case CauseNotReady:
		return health.StoppedByReadyTimeout
	case CauseRuntime:
		return health.StoppedByMaxRuntime
	}
	return ""
}

// crashLoops returns the required processes that are in a crash loop, each with the time at which
// the loop ends. That is when the live run has lasted RecoveryUptime, provided that it has passed
// its checks. Otherwise the end is not known yet.
func (m *Machine) crashLoops() []crashLoop {
	var loops []crashLoop
	for i := range m.procs {
		p := &m.procs[i]
		if !p.inCrashLoop() {
			continue
		}
		loop := crashLoop{process: p.def.Name, until: never}
		if run := p.live(); p.isRunning(run) && p.everPassedChecks(run) {
			loop.until = addDuration(run.Started.Boot, RecoveryUptime)
		}
		loops = append(loops, loop)
	}
	return loops
}

// inCrashLoop reports whether the last crashLoopThreshold ended runs of a required process have
// failed early or exited at once, and the process is still being restarted. It ignores the live run;
// crashLoops accounts for that. A one-shot process with limited retries is never in a crash loop, and
// neither is a tolerable step, because they will soon either succeed or be retired.
func (p *process) inCrashLoop() bool {
	mayLoop := p.failedRuns >= crashLoopThreshold || p.def.StayUp
	if !mayLoop || !p.required() {
		return false
	}
	if p.retired != "" || p.heldBy != "" {
		return false
	}
	if p.tolerable() || (p.role.oneShot && p.def.MaxFailures > 0) {
		return false
	}
	early := 0
	for _, run := range slices.Backward(p.history) {
		if run.Live() {
			continue
		}
		if !p.failedEarly(run) && !p.exitedAtOnce(run) {
			break
		}
		early++
	}
	return early >= crashLoopThreshold
}

// failedEarly reports whether a run failed soon after its start, or before it had passed its
// checks.
func (p *process) failedEarly(run *Run) bool {
	if run.State != RunFailed {
		return false
	}
	if run.Started == (Instant{}) {
		return true
	}
	uptime := run.Ended.Boot - run.Started.Boot
	return uptime < earlyFailureUptime || !p.everPassedChecks(run)
}

// everPassedChecks reports whether the run has been healthy at some time, or its process has no
// checks.
func (p *process) everPassedChecks(run *Run) bool {
	return len(p.checks) == 0 || run.Healthy != (Instant{})
}
