package scheduler

import (
	"context"
	"fmt"
	"time"
)

const (
	handoverInterval = 5 * time.Second
	// handoverChecks is how many consecutive checks must find that this node alone is cut off. One
	// is not enough, because a master may fail between two probes.
	handoverChecks = 3
)

// handOverIfCutOff transfers the leadership once this node stays cut off from a master that
// another node reaches. It returns after that attempt, which ends the term, or when ctx is done.
//
// That takes about 20 seconds, after up to 45 in which the session notices a silent connection. The
// successor must have disk space. While the masters fail over, no node reaches one, so the leader stays.
//
// A missing session is not sufficient. If the master rejects the subscription, it would also
// reject the next leader's, and the leadership would go around forever.
func (s *Scheduler) handOverIfCutOff(ctx context.Context) {
	ticker := time.NewTicker(handoverInterval)
	defer ticker.Stop()
	for checks := 1; ; checks++ {
		select {
		case <-ticker.C:
		case <-ctx.Done():
			return
		}
		if s.Session() == nil {
			checks = 0
			continue
		}
		successor, found := s.Store.FindSuccessor(ctx)
		if !found || s.conn.Probe(ctx) {
			checks = 0
			continue
		}
		if checks < handoverChecks || ctx.Err() != nil {
			continue
		}
		s.Log.Warn(fmt.Sprintf("cut off from the Mesos master: transferring leadership to %s, which reaches it", successor.ID))
		if err := s.Store.TransferLeadership(successor); err != nil {
			s.Log.Warn(fmt.Sprintf("transfer leadership to %s: %v", successor.ID, err))
		}
		return
	}
}
