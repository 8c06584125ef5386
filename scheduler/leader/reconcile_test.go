package leader

import (
	"testing"
	"time"

	"github.com/dewarhq/dewar/scheduler/fsm"
	"github.com/dewarhq/dewar/task"
	"pgregory.net/rapid"
)

// until runs the leader until a given time, and passes its reconciliations and KILLs to the test.
func (sc *scenario) until(end time.Time, respond func(*Decision)) {
	for sc.now.Before(end) {
		d := sc.l.Decide(sc.now)
		for _, e := range d.Events {
			applyTo(&sc.s, sc.l, e)
		}
		respond(&d)
		switch {
		case len(d.Events) > 0 || d.Reconcile != nil:
		case d.Wake.IsZero() || d.Wake.After(end):
			sc.now = end
		default:
			sc.now = d.Wake
		}
	}
}

// A KILL is repeated at least every five minutes while the task runs.
func TestKillsAreRepeated(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		sc := newScenario(t, 1, task.PartitionPolicy{})
		victim := sc.launch("a1")[0]
		sc.report(victim, fsm.TaskRunning, false)
		sc.command(fsm.Event{Killed: &fsm.Killed{Job: attempt}})
		last, end := sc.now, sc.now.Add(time.Duration(rapid.IntRange(1, 300).Draw(t, "minutes"))*time.Minute)
		sc.until(end, func(d *Decision) {
			for range d.Kills {
				last = sc.now
			}
			if sc.now.Sub(last) > maxKillInterval {
				t.Fatalf("%s after the kill request, no KILL was sent for %s", sc.now.Sub(testStart), sc.now.Sub(last))
			}
			if d.Reconcile != nil {
				sc.report(victim, fsm.TaskRunning, false)
			}
		})
		if end.Sub(last) > maxKillInterval {
			t.Fatalf("no KILL was sent for %s", end.Sub(last))
		}
	})
}

// A restarted master does not report missing agents for ten minutes. It never reports unprompted
// that an agent has not returned, or which tasks an agent still runs. The scheduler finds out soon
// by reconciliation.
func TestSilentMaster(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		sc := newScenario(t, 2, task.PartitionPolicy{Reschedule: true})
		for _, t := range sc.launch("a1") {
			sc.report(t, fsm.TaskRunning, false)
		}
		lost, returning := sc.newestTask(0), sc.newestTask(1)
		sc.report(returning, fsm.TaskPartitioned, false) // so it is replaced
		sc.until(sc.now.Add(time.Hour), func(*Decision) {})
		if sc.s.Tasks[lost.ID].Status != fsm.TaskRunning {
			t.Fatal("a confirmed task was given up")
		}
		sc.l.Subscribed(sc.now)
		reconnectAt := sc.now.Add(time.Duration(rapid.IntRange(0, 600).Draw(t, "seconds")) * time.Second)
		sc.until(sc.now.Add(16*time.Minute), func(d *Decision) {
			if d.Reconcile == nil || sc.now.Before(reconnectAt) {
				return
			}
			for _, t := range d.Reconcile.Tasks {
				if t.ID == lost.ID {
					sc.report(lost, fsm.TaskPartitioned, false)
				}
			}
			if d.Reconcile.All {
				sc.report(returning, fsm.TaskRunning, false)
			}
		})
		if sc.newestTask(0).ID == lost.ID {
			t.Error("the task that did not return was not replaced")
		}
		if sc.s.Tasks[returning.ID].Status == fsm.TaskLost {
			t.Error("the task that returned is still LOST")
		}
	})
}

// An event without a time gets the time of the last event.
func TestEventWithoutTime(t *testing.T) {
	var s fsm.State
	s.Apply(fsm.Event{At: testStart, Woken: &fsm.Woken{}})
	if s.Apply(fsm.Event{Woken: &fsm.Woken{}}); !s.Now.Equal(testStart) {
		t.Errorf("unexpected result: %s", s.Now)
	}
}
