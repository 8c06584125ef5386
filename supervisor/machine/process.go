package machine

import (
	"slices"

	"github.com/dewarhq/dewar/task"
)

// process is one node of the graph with its folded state.
type process struct {
	def     task.Process
	in      []inEdge
	out     []outEdge
	checks  []check
	awaited [2]bool       // successors wait for it to be ready, to be healthy
	stops   task.Duration // how long the process and those that are stopped after it may take to end

	history         []*Run // the runs that are kept, oldest first
	orphaned        []*Run // the ended runs of history that have left live descendants
	runs            int    // number of runs so far
	failures        int    // failures that count towards max_failures
	failed          int    // all failed runs; never decreases
	over            Over
	heldBy          string // the user who stopped it; "": it is not held
	restartAfterEnd bool   // a user wants another run after this one
	floor           int64  // boot time before which the next run does not start; 0: past
	delay           task.Duration
	started         bool // a run of it has been started at least once
	oldBoot         bool // its live run is from an earlier boot, and therefore dead

	// Computed.
	unmet int        // number of incoming edges that are not satisfied
	met   meets      // which kinds of outgoing edges it satisfies
	lost  [2]int     // number of unsatisfied incoming edges with on_lost: stop, and with restart
	above int        // in CLEANING: number of edges to successors that are up
	up    bool       // in CLEANING: it lives, or a successor is up
	last  indexEntry // the state that the sets and counters reflect
}

const keptRuns = 20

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

// alive says that the process has a live run, or descendants that an ended run has left.
func (p *process) alive() bool { return p.live() != nil || len(p.orphaned) > 0 }

// fork adds a run and forgets the runs that are no longer kept.
func (p *process) fork(at Instant) {
	run := &Run{Run: p.runs, State: Forked, Forked: at}
	if last := p.latest(); last != nil {
		run.Checks = counted(last.Checks)
	}
	for i := 0; len(p.checks) > 0 && i < len(p.history)-1; i++ {
		p.history[i].Checks = nil
	}
	p.history = append(p.history, run)
	p.runs++
	p.forget()
}

func (p *process) forget() {
	if len(p.history) <= keptRuns {
		return
	}
	failure := p.firstFailure()
	oldest := p.runs - keptRuns
	p.history = slices.DeleteFunc(p.history, func(run *Run) bool {
		return run.Run < oldest && run != failure && run.Left == 0
	})
}

// firstFailure returns the first failed run, nil if there is none. That run is never
// forgotten.
func (p *process) firstFailure() *Run {
	for _, run := range p.history {
		if run.State == RunFailed {
			return run
		}
	}
	return nil
}

// keepTail drops the stored stderr of all runs but the first failed one and the given one.
func (p *process) keepTail(last *Run) {
	if last.Tail == "" {
		return
	}
	failure := p.firstFailure()
	for _, run := range p.history {
		if run != failure && run != last {
			run.Tail = ""
		}
	}
}

// leaves records how many live descendants an ended run has left.
func (p *process) leaves(run *Run, left int) {
	run.Left = max(0, left)
	p.orphaned = slices.DeleteFunc(p.orphaned, func(r *Run) bool { return r == run })
	if run.Left > 0 {
		p.orphaned = append(p.orphaned, run)
		return
	}
	p.forget()
}

// revive makes a process runnable again and resets its failures.
func (p *process) revive() {
	p.over, p.failures, p.delay, p.floor = "", 0, floorOf(p.def), 0
}

// retire records that the process does not run again by itself.
func (p *process) retire(over Over) { p.over, p.heldBy, p.floor = over, "", 0 }

// ask records that a user wants a signal sent to the run.
func (r *Run) ask(s task.Signal) {
	for i := range r.Signals {
		if r.Signals[i].Signal == s {
			r.Signals[i].Times++
			return
		}
	}
	r.Signals = append(r.Signals, Sent{Signal: s, Times: 1})
}

// asked says that a user wanted the signal with that number to be sent.
func (r *Run) asked(number int) bool {
	return slices.ContainsFunc(r.Signals, func(s Sent) bool { return s.Signal.Number() == number })
}

func (r *Run) clone() Run {
	c := *r
	c.Signals, c.Evidence = slices.Clone(r.Signals), slices.Clone(r.Evidence)
	c.Exit, c.Stop, c.LeftStop, c.OOM = clone(r.Exit), clone(r.Stop), clone(r.LeftStop), clone(r.OOM)
	c.OOMKilled, c.PreStop, c.Sick = clone(r.OOMKilled), clone(r.PreStop), clone(r.Sick)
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
