package machine

import (
	"slices"

	"github.com/dewarhq/dewar/task"
)

// process is the definition and the state of one process of the task.
type process struct {
	// The first group of fields follows from the task file, and is set when the Machine is
	// created.

	// def is the definition, with defaults for StopSignal and StopTo.
	def task.Process

	in     []inEdge  // edges from its predecessors
	out    []outEdge // edges to its successors
	checks []check
	role   healthRole

	// awaited, indexed by awaitReady and awaitHealthy, is true if some edge waits for the process
	// to be ready or healthy. Only then does ready_timeout apply.
	awaited [2]bool

	// stopTime is the longest that it can take to stop this process and then its predecessors, one
	// after another. It follows only the edges started, ready and healthy. See laterStopTime.
	stopTime task.Duration

	// The second group is changed by records, and is stored in a SnapshotProcess.

	// history holds the retained runs in ascending order, possibly with gaps; see pruneHistory.
	//
	// Invariant: it includes the latest run, and only that run can be live.
	history []*Run

	// orphaned holds the runs of history that have ended and have Orphans > 0. Unless def.Leave is
	// set, it must be empty before the next run starts.
	orphaned []*Run

	// prunedOOMKills is the number of OOM kills in the runs that history no longer has.
	prunedOOMKills int

	// runs is the number of runs so far, and thus the number of the next one.
	runs int

	// undoRuns is how many of those were the first after an undo, and so were no restarts.
	// awaitsUndoRun is true if the next run is one of them.
	undoRuns      int
	awaitsUndoRun bool

	// failures is the number of failed runs that count toward max_failures. A success does not
	// reset it; only revive and starting over do.
	failures int

	// failedRuns is the number of all failed runs, and exhausted is how often the process has been
	// retired as failed. Health reports them, so they never decrease.
	failedRuns int
	exhausted  int

	// streak describes the latest consecutive failures. It does not affect restarts.
	streak Streak

	// retired is why the process will not run again, or "" if it may.
	//
	// Invariant: a retired process has at least one run, no live run, and is not held.
	retired Retirement

	// heldBy is the user who has stopped the process, or "" if it is not held. A held process has
	// its live run stopped and starts no other, but its plan keeps waiting for it.
	heldBy string

	// restartAfterEnd is true if a user has asked to restart the live run. That run is stopped,
	// and however it ends, the next one follows without a delay.
	//
	// Invariant: it implies a live run, an ACTIVE task, and that the process is not held.
	restartAfterEnd bool

	// notBefore is the earliest boot time for the next run: the end of the last run plus delay. It
	// is 0 if the next run need not wait.
	notBefore int64

	// delay is the current wait between runs: min_duration, or more after failures; see
	// updateBackoff.
	delay task.Duration

	// everStarted is true if the command has been executed since the task was created or started
	// over. A run that could not be started does not count.
	everStarted bool

	// oldBoot is true if the live run began before a reboot. The run is dead, and only its Ended
	// record is missing. Its boot times cannot be compared with current ones.
	oldBoot bool

	// stepRule overrides max_failures for a step that runs again, or is ""; see steps.go.
	stepRule StepRule

	// retryUntil is the boot time at which the retries of stepRule end. It is 0 until the step fails
	// under that rule in this boot.
	retryUntil int64

	// The last group is derived from the state of this process and its neighbors.

	// unmet is the number of incoming edges that are not satisfied. A run can start only if it is
	// 0.
	unmet int

	// met is the result of edgeConditions that updateSuccessors last passed on to the successors.
	met edgeConditions

	// unmetOnLost, indexed by onLostStop and onLostRestart, counts the unsatisfied incoming edges
	// that have that on_lost setting.
	unmetOnLost [2]int

	// successorsInUse and inUse determine the stop order, and are valid only in CLEANING. A
	// process is in use if it is alive or if any of its successors is in use. successorsInUse
	// counts the edges to such successors, and the process is stopped when it is 0.
	successorsInUse int
	inUse           bool

	// indexed is what the process currently contributes to the index; see reindex.
	indexed indexEntry
}

// maxKeptRuns is the number of recent runs that each process retains.
const maxKeptRuns = 20

// live returns the run that has not ended, nil if there is none.
func (p *process) live() *Run {
	if last := p.latest(); last != nil && last.Live() {
		return last
	}
	return nil
}

// latest returns the last run, nil if there was none.
func (p *process) latest() *Run {
	if len(p.history) == 0 {
		return nil
	}
	return p.history[len(p.history)-1]
}

func (p *process) id(run *Run) task.RunID {
	return task.RunID{Process: p.def.Name, Run: run.Run}
}

// isRunning reports whether a run, which may be nil, has started in this boot and has not ended.
func (p *process) isRunning(run *Run) bool {
	return run != nil && run.State == Running && !p.oldBoot
}

// alive reports whether the process has a live run or orphans.
func (p *process) alive() bool { return p.live() != nil || len(p.orphaned) > 0 }

// fork adds a live run. The new run inherits the probe counters. To limit the size of snapshots,
// only it and the run before it keep their check states.
func (p *process) fork(at Instant) {
	run := &Run{Run: p.runs, State: Forked, Forked: at}
	if last := p.latest(); last != nil {
		run.Checks = carryOverCounts(last.Checks)
	}
	if len(p.checks) > 0 {
		for i := range len(p.history) - 1 {
			p.history[i].Checks = nil
		}
	}
	p.history = append(p.history, run)
	p.runs++
	if p.awaitsUndoRun {
		p.undoRuns++
		p.awaitsUndoRun = false
	}
	p.pruneHistory()
}

// pruneHistory bounds the history of a process that restarts forever. Besides the last maxKeptRuns
// runs, it retains the two that are most likely to show the cause of a problem, which are the
// first failure and the origin of the current streak, and any run that still has orphans.
func (p *process) pruneHistory() {
	if len(p.history) <= maxKeptRuns {
		return
	}
	failure := p.firstFailure()
	oldest := p.runs - maxKeptRuns
	killsBefore := p.oomKills()
	p.history = slices.DeleteFunc(p.history, func(run *Run) bool {
		showsCause := run == failure || p.beganOutage(run)
		return run.Run < oldest && !showsCause && run.Orphans == 0
	})
	p.prunedOOMKills += killsBefore - p.oomKills()
}

// oomKills returns the number of OOM kills that were recorded for all runs so far.
func (p *process) oomKills() int {
	kills := p.prunedOOMKills
	for _, run := range p.history {
		switch {
		case run.OOM != nil: // includes those that the run had survived
			kills += run.OOM.Kills
		case run.OOMKilled != nil:
			kills += run.OOMKilled.Kills
		}
	}
	return kills
}

// firstFailure returns the first failed run, or nil. That run is never pruned.
func (p *process) firstFailure() *Run {
	for _, run := range p.history {
		if run.State == RunFailed {
			return run
		}
	}
	return nil
}

// pruneOutput limits the output that the history holds. If last, which has just ended, has output,
// pruneOutput discards that of all other runs but the first failure and the origin of the current
// streak.
func (p *process) pruneOutput(last *Run) {
	if last.Tail == "" && last.StdoutTail == "" {
		return
	}
	failure := p.firstFailure()
	for _, run := range p.history {
		if run != failure && !p.beganOutage(run) && run != last {
			run.Tail, run.StdoutTail = "", ""
		}
	}
}

// setOrphans records how many live descendants an ended run has left.
func (p *process) setOrphans(run *Run, left int) {
	run.Orphans = max(0, left)
	p.orphaned = slices.DeleteFunc(p.orphaned, func(r *Run) bool { return r == run })
	if run.Orphans > 0 {
		p.orphaned = append(p.orphaned, run)
		return
	}
	p.pruneHistory()
}

// revive undoes retire, and gives the process all its retries and its initial delay back.
func (p *process) revive() {
	p.retired = ""
	p.failures = 0
	p.delay = baseDelay(p.def)
	p.notBefore = 0
}

// retire records that the process does not run again by itself.
func (p *process) retire(reason Retirement) {
	p.retired = reason
	p.heldBy = ""
	p.notBefore = 0
}

// requestSignal records that a user requested a signal for the run.
func (r *Run) requestSignal(s task.Signal) {
	for i := range r.Signals {
		if r.Signals[i].Signal == s {
			r.Signals[i].Times++
			return
		}
	}
	r.Signals = append(r.Signals, SignalRequest{Signal: s, Times: 1})
}

// signalRequested reports whether a user requested the signal with that number.
func (r *Run) signalRequested(number int) bool {
	return slices.ContainsFunc(r.Signals, func(s SignalRequest) bool { return s.Signal.Number() == number })
}

func (r *Run) clone() Run {
	c := *r
	c.Signals = slices.Clone(r.Signals)
	c.Evidence = slices.Clone(r.Evidence)
	c.Exit = clone(r.Exit)
	c.Stop = clone(r.Stop)
	c.OrphanStop = clone(r.OrphanStop)
	c.OOM = clone(r.OOM)
	c.OOMKilled = clone(r.OOMKilled)
	c.PreStop = clone(r.PreStop)
	c.Unhealthy = clone(r.Unhealthy)
	c.Checks = cloneCheckStates(r.Checks)
	return c
}

func clone[T any](p *T) *T {
	if p == nil {
		return nil
	}
	c := *p
	return &c
}
