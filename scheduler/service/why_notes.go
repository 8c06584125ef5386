package service

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/dewarhq/dewar/internal/text"
	v1 "github.com/dewarhq/dewar/scheduler/api/v1"
	"github.com/dewarhq/dewar/scheduler/fsm"
)

// recentFailureAge is how long a failure is mentioned after its instance has become ready again.
const recentFailureAge = time.Hour

// listNotes returns the facts about a job that the instances that are not ready do not show.
func (s *Service) listNotes(ctx context.Context, p Principal, key fsm.Key) []v1.Cause {
	v, err := s.viewJob(p, key)
	if err != nil {
		return nil // it has just been removed
	}
	var notes []v1.Cause
	s.store.View(func(state *fsm.State) { notes = explainRecentFailure(state, v) })
	notes = append(notes, s.explainPlacement(ctx, v)...)
	return redacted(p, key, notes)
}

// explainRecentFailure describes the failure of the ready instance that has recovered last, if any.
func explainRecentFailure(state *fsm.State, v *jobView) []v1.Cause {
	var recovered []*fsm.Task
	for i, t := range v.tasks {
		hasRecovered := t.Ready() && !v.health[i].CrashLoop && v.health[i].Restarts > 0
		if hasRecovered && time.Since(t.Since()) < recentFailureAge {
			recovered = append(recovered, t)
		}
	}
	if len(recovered) == 0 {
		return nil
	}
	t := slices.MaxFunc(recovered, func(a, b *fsm.Task) int { return a.Since().Compare(b.Since()) })
	message := fmt.Sprintf("instance %d is ready again after %s", t.Instance, text.Count(v.health[t.Instance].Restarts, "restart"))
	failure := v.health[t.Instance].LastFailure
	previous := state.Tasks[t.Ancestor]
	switch {
	case failure != nil && (failure.Task == t.ID || failure.Task == t.Ancestor):
		message += "; last failure: " + failure.String()
	case previous != nil && previous.Status == fsm.TaskFailed: // such as at its container's memory limit
		message += "; previous task FAILED" + statusDetail(previous)
		if needsMemoryHint(state, previous) {
			message += "; " + memoryHint
		}
	}
	if len(recovered) > 1 {
		message += fmt.Sprintf("; %s restarted too", text.Count(len(recovered)-1, "more instance"))
	}
	return []v1.Cause{{Code: v1.CauseRecentFailure, Message: message}}
}
