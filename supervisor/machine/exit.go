package machine

import (
	"fmt"
	"slices"

	"github.com/dewarhq/dewar/task"
)

// An exit status alone does not say whether a run has failed. A server that exits with status 143
// after its stop signal has done nothing wrong, and one that exits with 0 after it was stopped for
// being unhealthy has failed. This file derives the result of a run from how it ended and why, and
// then applies that result to the process:
//
//	SUCCESS  retires the process as finished, unless it is a daemon
//	FAILED   counts toward max_failures, and increases the backoff
//	KILLED   the supervisor stopped it, or it died of a signal that a user sent through
//	         the supervisor; does not count. Death by any other signal is FAILED
//	LOST     its exit status is unknown; does not count. In a one-off task, it is FAILED instead
//
// A process that is not retired runs again after its delay, which counts from the end of the run.
// Despite its name, min_duration is that delay before any backoff.

// Exit is what the loop knows about the end of a run. Exactly one of Exit, Signal, Error, Lost and
// Unspawned is set. The fields without a comment are copied to the Ended record, but Tail only if
// the run has FAILED. The loop then adds Lingered and the output of a failed run to that record.
type Exit struct {
	task.RunID
	Exit      *int
	Signal    int
	Core      bool
	Error     string // why it could not be started, as a sentence
	Lost      string // why its exit status is unknown, as a sentence
	Unspawned bool   // it was stopped before the shim was asked to start it
	Signals   []int  // signals that the shim has delivered to it for the supervisor, each listed once
	At        Instant
	Rusage    Rusage
	Tail      string
	Orphans   int
	OOM       *OOM
}

const sigkill = 9

// ExitRecord returns the record for the end of a run, with its result: SUCCESS, FAILED, KILLED or
// LOST. It also accepts a run that is not live, but Apply then rejects the record.
func (m *Machine) ExitRecord(now Instant, e Exit) Ended {
	r := Ended{
		RunID: e.RunID, Exit: clone(e.Exit), Signal: e.Signal, Core: e.Core,
		At: e.At, Rusage: e.Rusage, Orphans: max(0, e.Orphans), OOM: clone(e.OOM),
	}
	if r.At == (Instant{}) {
		r.At = now
	}
	p, run := m.find(e.RunID)
	r.State, r.Reason = m.classifyExit(p, run, e)
	if r.State == RunLost && m.oneOff {
		r.State = RunFailed
	}
	if r.State == RunFailed {
		r.Tail = e.Tail
		r.MayRetry = p != nil && p.tolerable() && m.TaskState == Active
	}
	return r
}

// classifyExit returns the result of a run, and any reason beyond its exit status. p and run are
// nil if they are unknown.
//
// A run counts as stopped only if a signal has actually reached it or its pre_stop has begun. If
// it exits by itself just after the decision to stop it, its exit status counts as usual.
func (m *Machine) classifyExit(p *process, run *Run, e Exit) (RunState, string) {
	if run == nil {
		run = &Run{}
	}
	stoppedBySupervisor := m.stopDelivered(run, e.Signals) || run.PreStop != nil
	switch {
	case e.Error != "":
		return RunFailed, e.Error
	case e.Lost != "":
		return RunLost, e.Lost
	case e.Unspawned:
		return RunKilled, "stopped before it started"
	case stoppedBySupervisor && p != nil && run.StoppedFor() == CauseNotReady:
		return RunFailed, fmt.Sprintf("not %s within %s", p.missedState(run), p.def.ReadyTimeout)
	case stoppedBySupervisor && p != nil && run.StoppedFor() == CauseRuntime:
		return RunFailed, fmt.Sprintf("exceeded max_runtime (%s)", p.def.MaxRuntime)
	case stoppedBySupervisor && run.StoppedFor() == CauseHealth && run.Unhealthy != nil:
		return RunFailed, run.Unhealthy.Reason
	case stoppedBySupervisor:
		return RunKilled, ""
	case e.Signal != 0 && slices.Contains(e.Signals, e.Signal):
		return RunKilled, "signal sent by a user"
	case e.Signal == 0 && e.Exit != nil && *e.Exit == 0:
		return RunSuccess, ""
	case e.Signal == 0 && e.Exit == nil:
		return RunLost, "exit status unknown"
	}
	return RunFailed, ""
}

// stopDelivered reports whether any of the delivered signals was meant to stop the run. The status
// file lists each signal once and does not say who wanted it. So a signal counts if no user has
// requested it, or if the machine has also decided to send it, as the stop signal or as a kill.
func (m *Machine) stopDelivered(run *Run, delivered []int) bool {
	return slices.ContainsFunc(delivered, func(n int) bool {
		isStopSignal := run.Stop != nil && run.Stop.Signal.Number() == n
		isKill := n == sigkill && (run.Kill != "" || m.Clearing)
		return !run.signalRequested(n) || isStopSignal || isKill
	})
}

// foldEnded applies the end of a run: its result, the failure counters, and the earliest start of
// the next run.
func (m *Machine) foldEnded(p *process, run *Run, r Ended) {
	run.State = r.State
	run.Ended = r.At
	// A time from an earlier boot may look as if it were in the future, so it is not clamped.
	if !p.oldBoot || r.At == (Instant{}) {
		run.Ended = m.clampTime(r.At)
	}
	if r.Exit != nil || r.Signal != 0 {
		p.everStarted = true // even if no Started was recorded
	}
	run.Exit = clone(r.Exit)
	run.Signal = r.Signal
	run.Core = r.Core
	run.Reason = r.Reason
	run.Rusage = r.Rusage
	run.Tail = r.Tail
	run.OOM = clone(r.OOM)
	oomKilled := r.OOM != nil && r.OOM.Kills > 0
	if oomKilled && r.State == RunFailed && !p.def.Final {
		m.OOMRun = &task.RunID{Process: p.def.Name, Run: run.Run}
	}
	run.StdoutTail = r.StdoutTail
	run.Lingered = r.Lingered
	p.setOrphans(run, r.Orphans)
	p.updateStreak()
	p.pruneOutput(run)
	m.recordFailure(p, run)
	p.updateBackoff(run)
	p.notBefore = max(0, addDuration(run.Ended.Boot, p.delay))
	if m.applyStepRule(p, run, r.MayRetry) {
		p.failedRuns++
	} else {
		p.countResult(run.State)
	}
	if p.oldBoot {
		p.notBefore = 0
		p.oldBoot = false
	}
	// A user's restart acts as if it were requested just after the run's end, even if that end has
	// retired the process.
	if p.restartAfterEnd {
		p.restartAfterEnd = false
		p.notBefore = 0
		if p.retired != "" {
			p.revive()
		}
	}
}

// countResult counts a failed run, and retires the process if it has succeeded or has no retries
// left. An ephemeral process is always retired as finished, so that it cannot fail the task.
func (p *process) countResult(end RunState) {
	switch end {
	case RunSuccess:
		if !p.def.Daemon {
			p.retire(RetiredFinished)
		}
	case RunFailed:
		p.failures++
		p.failedRuns++
		switch {
		case p.allowsRetryAfter(p.failures):
		case p.def.Ephemeral:
			p.retire(RetiredFinished)
		default:
			p.exhausted++
			p.retire(RetiredFailed)
		}
	}
}

// allowsRetryAfter reports whether max_failures allows another run after that many failures. 0 means
// unlimited retries.
func (p *process) allowsRetryAfter(failures int) bool {
	return p.def.MaxFailures <= 0 || failures < p.def.MaxFailures
}

// updateBackoff adjusts the delay after a run has ended, if the process has a backoff setting.
// Each failed run doubles it, so that after n failures it is min_duration × 2ⁿ, up to backoff.max;
// a delay of 0 stays 0. A run that has lasted backoff.reset restores min_duration, even if it
// failed. Other runs leave the delay unchanged.
func (p *process) updateBackoff(run *Run) {
	b := p.def.Backoff
	if b == nil {
		return
	}
	uptime := int64(0)
	if run.Started != (Instant{}) {
		uptime = run.Ended.Boot - run.Started.Boot
	}
	switch {
	case p.oldBoot && run.State == RunLost: // its end has no timestamp from this boot
	case b.Reset > 0 && uptime >= int64(b.Reset):
		p.delay = baseDelay(p.def)
	case run.State == RunFailed:
		doubled := task.Duration(addDuration(int64(p.delay), p.delay))
		p.delay = max(baseDelay(p.def), min(b.Max, doubled))
	}
}

// baseDelay returns the delay between runs before any failure.
func baseDelay(def task.Process) task.Duration { return max(0, def.MinDuration) }
