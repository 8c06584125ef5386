package machine

import (
	"slices"

	"github.com/dewarhq/dewar/task"
)

// process is one node of the graph with its folded state.
type process struct {
	def      task.Process
	in       []inEdge
	out      []outEdge
	checks   []check
	role     healthRole
	awaited  [2]bool       // successors wait for it to be ready, to be healthy
	stopTime task.Duration // how long the process and those that are stopped after it may take to end

	history         []*Run // the runs that are kept, oldest first
	orphaned        []*Run // the ended runs of history that have left live descendants
	runs            int    // number of runs so far
	failures        int    // failures that count towards max_failures
	failedRuns      int    // all failed runs; never decreases
	exhausted       int    // how often it has exhausted max_failures; never decreases
	streak          Streak
	retired         Retirement
	heldBy          string // the user who stopped it; "": it is not held
	restartAfterEnd bool   // a user requested another run after this one
	notBefore       int64  // boot time before which the next run does not start; 0: past
	delay           task.Duration
	everStarted     bool // a run of it has been started at least once
	oldBoot         bool // its live run is from an earlier boot, and therefore dead
	stepRule        StepRule
	retryUntil      int64 // boot time at which RetryStep ends; 0: the step has not failed in this boot

	// Computed.
	unmet           int            // number of incoming edges that are not satisfied
	met             edgeConditions // which kinds of outgoing edges it satisfies
	unmetOnLost     [2]int         // number of unsatisfied incoming edges with on_lost: stop, and with restart
	successorsInUse int            // in CLEANING: number of edges to successors that are up
	inUse           bool           // in CLEANING: it is alive, or a successor is up
	indexed         indexEntry     // the state that the sets and counters reflect
}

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

// alive reports whether the process has a live run or orphans.
func (p *process) alive() bool { return p.live() != nil || len(p.orphaned) > 0 }

// fork adds a run and prunes the history.
func (p *process) fork(at Instant) {
	run := &Run{Run: p.runs, State: Forked, Forked: at}
	if last := p.latest(); last != nil {
		run.Checks = carryOverCounts(last.Checks)
	}
	for i := 0; len(p.checks) > 0 && i < len(p.history)-1; i++ {
		p.history[i].Checks = nil
	}
	p.history = append(p.history, run)
	p.runs++
	p.pruneHistory()
}

func (p *process) pruneHistory() {
	if len(p.history) <= maxKeptRuns {
		return
	}
	failure := p.firstFailure()
	oldest := p.runs - maxKeptRuns
	p.history = slices.DeleteFunc(p.history, func(run *Run) bool {
		return run.Run < oldest && run != failure && !p.beganOutage(run) && run.Orphans == 0
	})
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

// pruneOutput drops the stored output of all runs but the first failed one, the one that began
// the current outage, and the given one.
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

// revive makes a process runnable again and resets its failures.
func (p *process) revive() {
	p.retired, p.failures, p.delay, p.notBefore = "", 0, baseDelay(p.def), 0
}

// retire records that the process does not run again by itself.
func (p *process) retire(reason Retirement) { p.retired, p.heldBy, p.notBefore = reason, "", 0 }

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
	c.Signals, c.Evidence = slices.Clone(r.Signals), slices.Clone(r.Evidence)
	c.Exit, c.Stop, c.OrphanStop, c.OOM = clone(r.Exit), clone(r.Stop), clone(r.OrphanStop), clone(r.OOM)
	c.OOMKilled, c.PreStop, c.Unhealthy = clone(r.OOMKilled), clone(r.PreStop), clone(r.Unhealthy)
	c.Checks = slices.Clone(r.Checks)
	return c
}

func clone[T any](p *T) *T {
	if p == nil {
		return nil
	}
	c := *p
	return &c
}
