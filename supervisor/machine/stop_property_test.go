package machine

import (
	"slices"
	"strings"
	"testing"

	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/test/support/needs"
	"github.com/dewarhq/dewar/test/support/soak"
)

// The guarantees at the top of stop.go hold in random graphs.
func TestStopProperties(t *testing.T) {
	needs.Time(t)
	for name, check := range map[string]func(*stopWorld){
		"everything gets its signal":    (*stopWorld).checkSignals,
		"successors are stopped first":  (*stopWorld).checkOrder,
		"a stop includes the orphans":   (*stopWorld).checkOrphans,
		"a snoozed check stops nothing": (*stopWorld).checkSnoozes,
		"an OOM kill remains the cause": (*stopWorld).checkOOMCause,
	} {
		t.Run(name, func(t *testing.T) {
			seeds := soak.NewRand(t)
			for range soak.Times(t, 1000) {
				check(newStopWorld(t, seeds.Uint64()).run(nil))
			}
		})
	}
}

// eachRecord calls visit for every record before the task is cleared. alive holds the runs that
// are live or have orphans just before that record, each with the boot time of its stop signal or 0.
func (w *stopWorld) eachRecord(visit func(e Entry, alive map[task.RunID]int64)) {
	alive := make(map[task.RunID]int64)
	for _, e := range w.journal {
		visit(e, alive)
		switch r := e.Record.(type) {
		case Forking:
			alive[r.RunID] = 0
		case Stopping:
			alive[r.RunID] = e.At.Boot
		case Ended:
			alive[r.RunID] = 0
			if r.Orphans == 0 {
				delete(alive, r.RunID)
			}
		case OrphansExited:
			delete(alive, r.RunID)
		case Clearing:
			return
		}
	}
}

func (w *stopWorld) checkSignals() {
	w.eachRecord(func(e Entry, alive map[task.RunID]int64) {
		_, clearing := e.Record.(Clearing)
		kill, _ := e.Record.(Killing)
		for id, signaled := range alive {
			killed := clearing || (kill.RunID == id && kill.Cause != CauseNextRun)
			if killed && (signaled == 0 || signaled == e.At.Boot) {
				w.fatalf("record %d kills %s, which has had no time to handle a stop signal", e.Seq, id)
			}
		}
	})
}

func (w *stopWorld) checkOrder() {
	w.eachRecord(func(e Entry, alive map[task.RunID]int64) {
		stop := asStop(e.Record)
		if stop.Cause != CauseKill && stop.Cause != CauseCleanup {
			return
		}
		for id := range alive {
			if w.dependsOn(id.Process, stop.Process) {
				w.fatalf("record %d stops %s while %s is alive", e.Seq, stop.RunID, id)
			}
		}
	})
}

// asStop returns the fields of a PreStopping or Stopping record, and otherwise the zero value.
func asStop(r Record) Stopping {
	if hook, ok := r.(PreStopping); ok {
		return Stopping{RunID: hook.RunID, Cause: hook.Cause, Deadline: hook.Deadline}
	}
	stop, _ := r.(Stopping)
	return stop
}

func (w *stopWorld) definition(name string) task.Process {
	return w.task.Processes[slices.IndexFunc(w.task.Processes, func(p task.Process) bool { return p.Name == name })]
}

func (w *stopWorld) dependsOn(successor, predecessor string) bool {
	return slices.ContainsFunc(w.definition(successor).After, func(e task.Edge) bool {
		return e.Process == predecessor || w.dependsOn(e.Process, predecessor)
	})
}

// cleaningIndex returns the position of the Cleaning record in the journal.
func (w *stopWorld) cleaningIndex() int {
	return slices.IndexFunc(w.journal, func(e Entry) bool { return TypeOf(e.Record) == TypeOf(Cleaning{}) })
}

func (w *stopWorld) checkOrphans() {
	activeUntil := w.journal[w.cleaningIndex()].At.Boot
	for _, p := range w.m.State().Processes {
		for _, run := range p.History {
			leftOrphans := w.behaviors[p.Name].orphans > 0 && run.Kill == ""
			if !leftOrphans || run.StoppedFor() == "" || run.Ended.Boot >= activeUntil {
				continue
			}
			signaled := run.OrphanStop != nil && run.OrphanStop.At == run.Ended
			if want := !w.definition(p.Name).Leave; signaled != want {
				w.fatalf("the orphans of %s/%d got a signal when it ended: %t, want %t", p.Name, run.Run, signaled, want)
			}
		}
	}
}

func (w *stopWorld) checkSnoozes() {
	snoozed := make(map[string]bool)
	stopping := make(map[task.RunID]bool)
	for _, e := range w.journal {
		switch r := e.Record.(type) {
		case Snoozed:
			snoozed[r.Process] = true
		case Unsnoozed:
			snoozed[r.Process] = false
		case PreStopping, Stopping:
			stop := asStop(r)
			if stop.Cause == CauseHealth && snoozed[stop.Process] && !stopping[stop.RunID] {
				w.fatalf("record %d stops %s for a snoozed check", e.Seq, stop.RunID)
			}
			stopping[stop.RunID] = true
		}
	}
}

func (w *stopWorld) checkOOMCause() {
	want := strings.Contains(w.m.Reason, "oom: task")
	if got := w.m.Rule() == RuleOOM; got != want {
		w.fatalf("the rule is %q, but the reason is: %s", w.m.Rule(), w.m.Reason)
	}
}
