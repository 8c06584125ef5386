package store

import (
	"bytes"
	"errors"
	"strings"
	"testing"

	"github.com/dewarhq/dewar/scheduler/fsm"
	"github.com/dewarhq/dewar/task"
)

func TestRetainedEventsAreBoundedInBytes(t *testing.T) {
	megabyte := strings.Repeat("x", 1<<20)
	job := task.Job{Task: task.Task{Processes: []task.Process{{Env: map[string]string{"A": megabyte}}}}}
	for name, large := range map[string]AppliedEvent{
		"job":    {Event: fsm.Event{Created: &fsm.Created{Job: job}}},
		"origin": {Event: fsm.Event{Updated: &fsm.Updated{Origin: &fsm.Origin{Sent: []byte(megabyte)}}}},
		"tasks":  {Tasks: []*fsm.Task{{Events: []fsm.Step{{Message: megabyte}}}}},
	} {
		var n eventBuffer
		for range 200 {
			n.add(large.Event, &fsm.Outcome{Tasks: large.Tasks}, false)
			if kept := len(n.events); kept > 64 || kept < min(32, int(n.last)) {
				t.Fatalf("%s: %d of %d events of 1 MiB are retained", name, kept, n.last)
			}
		}
		if _, err := n.after(1); !errors.Is(err, ErrTooOld) {
			t.Errorf("%s: a dropped event: %v", name, err)
		}
		if batch, err := n.after(n.last - 30); err != nil || len(batch) != 1 || batch[0].Cursor != n.last-29 {
			t.Errorf("%s: a batch of %d events, %v", name, len(batch), err)
		}
	}
}

func TestSmallEventsAreBoundedInNumber(t *testing.T) {
	var n eventBuffer
	for range 2*maxRetainedEvents + 1 {
		n.add(fsm.Event{Killed: &fsm.Killed{Job: "a/b/c"}}, &fsm.Outcome{Tasks: []*fsm.Task{{Events: make([]fsm.Step, 5)}}}, false)
	}
	if batch, err := n.after(n.last - maxRetainedEvents); len(n.events) != maxRetainedEvents || len(batch) < 100 || err != nil {
		t.Errorf("%d events are retained, and a batch has %d: %v", len(n.events), len(batch), err)
	}
}

// A node that starts from a snapshot has to drop the same events as one that kept running.
func TestSnapshotRestoresSizeOfEvents(t *testing.T) {
	before := snapshotState{state: new(fsm.State)}
	before.recent.add(fsm.Event{Killed: &fsm.Killed{Job: "a/b/c", Reason: strings.Repeat("x", 1000)}}, &fsm.Outcome{}, false)
	var snapshot bytes.Buffer
	if err := before.write(&snapshot, true); err != nil {
		t.Fatal(err)
	}
	after, err := readSnapshot(&snapshot)
	if err != nil || after.recent.size != before.recent.size {
		t.Errorf("size %d, want %d: %v", after.recent.size, before.recent.size, err)
	}
}
