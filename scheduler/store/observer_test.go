package store

import (
	"bytes"
	"testing"

	"github.com/dewarhq/dewar/scheduler/fsm"
	"github.com/dewarhq/dewar/task"
)

// A leader must learn of every change of its state, and of none of the state that has replaced it.
func TestObserve(t *testing.T) {
	s, term, backup := openWithEvents(t, 1)
	created := 0
	observe := func() {
		s.Observe(func(*fsm.State) func(*fsm.Delta) {
			return func(delta *fsm.Delta) { created += len(delta.Tasks) }
		})
	}
	create := func(name string, want int) {
		t.Helper()
		job := task.DefaultJob()
		job.Role, job.Environment, job.Name = "www", "prod", name
		job.Instances = 1
		outcomes, err := s.Propose(t.Context(), fsm.Event{Created: &fsm.Created{Job: job}})
		if err != nil || outcomes[0].Rejection != nil {
			t.Fatal(outcomes, err)
		}
		if created != want {
			t.Fatalf("observed %d tasks after creating job %s, want %d", created, name, want)
		}
	}
	observe()
	create("observed", 1)
	s.StopObserving()
	create("stopped", 1)

	observe()
	if err := s.Restore(t.Context(), bytes.NewReader(backup)); err != nil {
		t.Fatal(err)
	}
	waitForTermEnd(t, term)
	waitForTerm(t, s)
	create("restored", 1)
	observe()
	create("observed-again", 2)
}
