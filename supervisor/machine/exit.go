package machine

import (
	"fmt"
	"slices"

	"github.com/dewarhq/dewar/task"
)

// Exit is what the loop knows about the end of a run. Exactly one of Exit, Signal, Error, Lost
// and Unspawned is set.
type Exit struct {
	task.RunID
	Exit      *int
	Signal    int
	Core      bool
	Error     string // why it could not be started, as a sentence
	Lost      string // why its exit status is unknown, as a sentence
	Unspawned bool   // it was stopped before the shim was asked to start it
	Signals   []int  // signals that the supervisor had delivered to it, from its status file; each is listed once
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
	}
	return r
}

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

// stopDelivered reports whether the supervisor sent one of the delivered signals in order to
// stop the run: no user had requested that signal, or the supervisor had decided on it as well.
// (A status file lists each signal once, however often it was sent.)
func (m *Machine) stopDelivered(run *Run, delivered []int) bool {
	return slices.ContainsFunc(delivered, func(n int) bool {
		return !run.signalRequested(n) ||
			run.Stop != nil && run.Stop.Signal.Number() == n ||
			(run.Kill != "" || m.Clearing) && n == sigkill
	})
}

// foldEnded applies the end of a run: its result, the failure counters, and the earliest start of
// the next run.
func (m *Machine) foldEnded(p *process, run *Run, r Ended) {
	run.State, run.Ended = r.State, r.At
	if !p.oldBoot || r.At == (Instant{}) {
		run.Ended = m.clampTime(r.At)
	}
	if r.Exit != nil || r.Signal != 0 {
		p.everStarted = true // even if no Started was recorded
	}
	run.Exit, run.Signal, run.Core, run.Reason = clone(r.Exit), r.Signal, r.Core, r.Reason
	run.Rusage, run.Tail, run.OOM = r.Rusage, r.Tail, clone(r.OOM)
	if r.OOM != nil && r.OOM.Kills > 0 && r.State == RunFailed {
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
	if p.applyStepRule(run) {
		p.failedRuns++
	} else {
		p.countResult(run.State)
	}
	if p.oldBoot {
		p.notBefore, p.oldBoot = 0, false
	}
	if p.restartAfterEnd {
		p.restartAfterEnd, p.notBefore = false, 0
		if p.retired != "" {
			p.revive()
		}
	}
}

// countResult updates the failure counters of the process, and whether it has finished or
// failed permanently.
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
		case p.def.MaxFailures <= 0 || p.failures < p.def.MaxFailures:
		case p.def.Ephemeral:
			p.retire(RetiredFinished)
		default:
			p.exhausted++
			p.retire(RetiredFailed)
		}
	}
}

// updateBackoff computes the delay between runs: min_duration, doubled by each failed run if
// there is a backoff, until a run lasts long enough.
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
		p.delay = max(baseDelay(p.def), min(b.Max, task.Duration(addDuration(int64(p.delay), p.delay))))
	}
}

// baseDelay returns the delay between runs before any failure.
func baseDelay(def task.Process) task.Duration { return max(0, def.MinDuration) }
