package scheduler

import (
	"errors"
	"slices"
	"time"

	"github.com/dewarhq/dewar/scheduler/fsm"
	"github.com/dewarhq/dewar/scheduler/leader"
	"github.com/dewarhq/dewar/scheduler/store"
)

// minSessionAge is how long a session must last to end an outage. A leader that cannot record
// status updates subscribes again after each retryDelay.
const minSessionAge = 5 * time.Second

// endSession records why there is no session with the master. The caller holds s.mu.
func (s *Scheduler) endSession(err error) {
	if s.sessionError == nil && time.Since(s.subscribedAt) >= minSessionAge {
		s.outageStart = time.Now()
	}
	s.sessionError = err
}

// staleness reports which tasks may have changed without the state showing it.
func (s *Scheduler) staleness() store.Staleness {
	out := store.Staleness{Since: time.Now(), Reason: "the scheduler is changing its leader"}
	s.withLeader(func(l *leader.Leader, _ *fsm.State) {
		out = store.Staleness{Since: s.outageStart}
		switch err := s.sessionError; {
		case errors.Is(err, store.ErrFull):
			out.Reason = "the scheduler cannot record status updates: " + err.Error()
		case err != nil:
			out.Reason = "the scheduler is not connected to the Mesos master: " + err.Error()
		default:
			out.Unconfirmed = map[fsm.Key][]int{}
			for _, t := range slices.Concat(l.UnconfirmedTasks(), s.confirming) {
				out.Unconfirmed[t.Job] = append(out.Unconfirmed[t.Job], t.Instance)
			}
		}
	})
	return out
}
