package service

import (
	"context"
	"testing"

	v1 "github.com/dewarhq/dewar/scheduler/api/v1"
	"github.com/dewarhq/dewar/scheduler/fsm"
	"github.com/dewarhq/dewar/scheduler/place"
)

// If a pending task may not preempt, the reason is its first cause.
func TestWhyOfSuspendedPreemption(t *testing.T) {
	const reason = "the resources went to another framework"
	s := newTestService(t)
	var pending *fsm.Task
	s.store.View(func(state *fsm.State) {
		for _, pending = range state.Tasks {
			break
		}
	})
	s.config.Loop = Loop{
		WaitCauses: func(fsm.Key) (map[string]v1.Cause, error) {
			return map[string]v1.Cause{pending.ID: {Code: v1.CausePreemptionSuspended, Message: reason}}, nil
		},
		Vetoes: func(context.Context, *fsm.Task) (place.Vetoes, error) { return place.Vetoes{Agents: 2}, nil },
	}
	why, err := s.Why(t.Context(), caller(Deploy).Principal, pending.Job, pending.Instance)
	if err != nil {
		t.Fatal(err)
	}
	if got := why.Instances[0]; got.Causes[0] != "PENDING: "+reason || !got.Vetoes.PreemptionSuspended {
		t.Errorf("got causes %q and vetoes %+v", got.Causes, got.Vetoes)
	}
}
