package machine

import (
	"slices"
	"time"

	"github.com/dewarhq/dewar/internal/health"
)

// earlyFailureUptime is the uptime below which a failure counts toward a crash loop.
const earlyFailureUptime = int64(60 * time.Second)

// failureSummary returns the counts and the last failure of the required processes.
func (m *Machine) failureSummary() health.Summary {
	s := health.Summary{LastFailure: m.LastFailure}
	for i := range m.procs {
		p := &m.procs[i]
		if p.failedRuns == 0 || !p.required() {
			continue
		}
		s.Restarts += p.failedRuns
		if run := p.latest(); run != nil && run.State == RunFailed {
			s.Restarts-- // it has not been started again yet
		}
		if p.role.oneShot {
			s.Failures += p.exhausted
		} else {
			s.Failures += p.failedRuns
		}
	}
	return s
}

// recordFailure stores a run that has just ended as the last failure, if it is one. A run
// that fails while the task is being stopped must not hide the failure that ended the task.
func (m *Machine) recordFailure(p *process, run *Run) {
	switch {
	case run.State != RunFailed || !p.required():
	case m.TaskState == Active:
		m.LastFailure = p.describeFailure(run)
	case m.LastFailure == (health.Failure{}):
		m.SkippedFailure = true // so that restoreLastFailure does not mistake it for the cause
	}
}

// restoreLastFailure finds the last failure among the runs that are kept, for a snapshot
// that was written without one.
func (m *Machine) restoreLastFailure() {
	if m.pendingSnapshotParts > 0 || m.SkippedFailure || m.LastFailure != (health.Failure{}) {
		return
	}
	var last *Run
	for i := range m.procs {
		p := &m.procs[i]
		for _, run := range p.history {
			afterPlan := m.TaskState != Active && (p.retired != RetiredFailed || m.Result != Failed)
			if run.State == RunFailed && p.required() && !afterPlan && (last == nil || run.Ended.Wall >= last.Ended.Wall) {
				last, m.LastFailure = run, p.describeFailure(run)
			}
		}
	}
}

func (p *process) describeFailure(run *Run) health.Failure {
	return health.Failure{Process: p.def.Name, Exit: run.DescribeExit(), Output: run.ErrorMessage()}
}

// crashLoops returns the required processes that are in a crash loop. A crash loop ends
// when a run has stayed up for recoveryUptime and has passed its checks.
func (m *Machine) crashLoops() []crashLoop {
	var loops []crashLoop
	for i := range m.procs {
		p := &m.procs[i]
		if !p.inCrashLoop() {
			continue
		}
		loop := crashLoop{process: p.def.Name, until: never}
		if run := p.live(); run != nil && run.State == Running && !p.oldBoot && p.everPassedChecks(run) {
			loop.until = addDuration(run.Started.Boot, recoveryUptime)
		}
		loops = append(loops, loop)
	}
	return loops
}

// inCrashLoop reports whether the last crashLoopThreshold runs of a required process failed
// early, and the process is still being restarted. A step with a limited number of retries
// never does: it succeeds or fails on its own terms.
func (p *process) inCrashLoop() bool {
	if p.failedRuns < crashLoopThreshold || !p.required() || p.retired != "" || p.heldBy != "" || p.role.oneShot && p.def.MaxFailures > 0 {
		return false
	}
	early := 0
	for _, run := range slices.Backward(p.history) {
		if run.Live() {
			continue
		}
		if !p.failedEarly(run) {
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
	return run.Started == (Instant{}) || run.Ended.Boot-run.Started.Boot < earlyFailureUptime || !p.everPassedChecks(run)
}

// passedChecks reports whether all checks of the process, if any, passed at some time in a run.
func (p *process) everPassedChecks(run *Run) bool {
	return len(p.checks) == 0 || run.Healthy != (Instant{})
}
