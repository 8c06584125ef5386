package leader

import (
	"slices"
	"testing"
	"time"

	"github.com/dewarhq/dewar/scheduler/fsm"
	"github.com/dewarhq/dewar/scheduler/place"
	"github.com/dewarhq/dewar/task"
)

// The leader activates hosts when their maintenance ends, also if drains or the clock have changed
// since its last decision. Hosts that are due together share an event.
func TestDrainsEndOnTime(t *testing.T) {
	s := &fsm.State{Format: fsm.Format}
	l := New(s, place.Config{})
	l.Subscribed(testStart)
	at := func(minutes int) time.Time { return testStart.Add(time.Duration(minutes) * time.Minute) }
	drain := func(now, until int, hosts ...string) {
		applyTo(s, l, fsm.Event{At: at(now), Drained: &fsm.Drained{Hosts: hosts, Timeout: task.Duration(time.Minute), Until: at(until)}})
	}
	decide := func(now int, want ...string) {
		t.Helper()
		var got []string
		for _, e := range l.Decide(at(now)).Events {
			if e.Activated != nil {
				got = e.Activated.Hosts
			}
			applyTo(s, l, e)
		}
		if !slices.Equal(got, want) {
			t.Fatalf("minute %d: activated %q, want %q", now, got, want)
		}
	}
	drain(0, 6000, "late")
	decide(2)
	drain(3, 10, "b", "a")
	decide(9)
	decide(10, "a", "b")

	decide(3000)
	applyTo(s, l, fsm.Event{At: at(3000), Woken: &fsm.Woken{}})
	applyTo(s, l, fsm.Event{At: at(0), Woken: &fsm.Woken{}}) // the clock is set back, and the drain keeps its remaining time
	decide(3000, "late")
}

func TestAnnouncedHostsShareEvents(t *testing.T) {
	s := &fsm.State{Format: fsm.Format}
	created := s.Apply(fsm.Event{At: testStart, Created: &fsm.Created{Job: jobOf("www/prod/web", []string{"3", "service"})}})
	l := New(s, place.Config{})
	l.Subscribed(testStart)
	for i, length := range []time.Duration{time.Hour, 2 * time.Hour, time.Hour} {
		on := agentOf(i)
		applyTo(s, l, fsm.Event{At: testStart, Assigned: &fsm.Assigned{Task: created.Tasks[i].ID, Agent: on.ID, Host: on.Host}})
		l.Announce(Maintenance{Agent: on.ID, Begin: testStart.Add(time.Minute), Length: length})
	}
	var got [][]string
	for _, e := range l.Decide(testStart).Maintain {
		got = append(got, e.Drained.Hosts)
	}
	if want := [][]string{{"agent-0", "agent-2"}, {"agent-1"}}; !slices.EqualFunc(got, want, slices.Equal) {
		t.Errorf("drained %q, want %q", got, want)
	}
}
