package store

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/hashicorp/raft"

	"github.com/dewarhq/dewar/scheduler/fsm"
)

// Contact with the leader does not prove that a follower is current. After an interruption,
// heartbeats arrive at once, but entries only after raft's backoff of up to ten seconds, and a
// slow link may carry nothing but heartbeats. A follower therefore compares its log with the
// leader's, and contact extends the result only while it is uninterrupted.
//
// The leader's requests usually allow that comparison; see replicationMonitor. After an
// interruption they may be old ones that were still in transit, so the follower queries the leader
// instead, and relies on them only if that fails.
const (
	minSyncTick     = 250 * time.Millisecond
	maxGapTicks     = 4  // a longer time without contact is an interruption
	comparisonTicks = 20 // how long contact extends the result of a comparison
)

func (c *Config) syncTick() time.Duration { return max(minSyncTick, c.CommitInterval) }

// Age returns how old the state of this node may be. That is the time since the last contact with
// the leader, unless this node has yet to catch up. It is 0 on the leader, and only there.
func (s *Store) Age() time.Duration { return s.ageSince(s.currentAt()) }

// ageSince is like Age for a state that was current at the given time. If that is zero, it
// uses the time of the last event, or else the time when the store was opened.
func (s *Store) ageSince(at time.Time) time.Duration {
	if s.raft.State() == raft.Leader && !s.hasResigned() {
		return 0
	}
	if hang := s.writes.hangTime(); hang > 0 { // heartbeats still arrive, but no entries
		return hang
	}
	if at.IsZero() {
		s.View(func(state *fsm.State) { at = state.Now })
	}
	if at.IsZero() {
		at = s.openedAt
	}
	return max(time.Since(at), time.Nanosecond)
}

// currentAt returns the latest time at which this node's state counts as current, or zero.
func (s *Store) currentAt() time.Time {
	synced := *s.syncedAt.Load()
	if contact := s.raft.LastContact(); contact.After(synced) && !s.isInterrupted(synced, contact) {
		return contact
	}
	return synced
}

func (s *Store) isInterrupted(from, to time.Time) bool {
	return to.Sub(from) > maxGapTicks*s.config.syncTick()
}

// watchSync advances syncedAt while this node keeps up with the leader.
func (s *Store) watchSync(ctx context.Context) {
	ticker := time.NewTicker(s.config.syncTick())
	defer ticker.Stop()
	var queriedAt time.Time
	for {
		var due time.Time
		select {
		case due = <-ticker.C:
		case <-ctx.Done():
			return
		}
		now := time.Now()
		current := s.currentAt()
		lifetime := comparisonTicks * s.config.syncTick()
		isCompared := now.Sub(queriedAt) < lifetime || now.Sub(s.replication.keptUpAt()) < lifetime
		leader, known := s.Leader()
		switch {
		case !known:
		case leader.ID == s.node.ID: // not now: a node that was frozen believes at first that it still leads
			s.syncedAt.Store(&due)
		case isCompared && !s.isInterrupted(current, now):
			s.syncedAt.Store(&current)
		default:
			_, err := s.syncWithLeader(ctx, leader, peerRequest{}) // Age reports a failure
			keptUp := s.replication.keptUpAt()
			if err == nil {
				s.syncedAt.Store(&now)
				queriedAt = now
			} else if !errors.Is(err, errBehind) && keptUp.After(current) {
				s.syncedAt.Store(&keptUp)
			}
		}
	}
}

// errBehind means that the leader has responded, and has entries that this node lacks.
var errBehind = errors.New("its log ends")

// syncWithLeader returns the leader's response to a request, once this node has applied everything
// that the leader had applied by then.
func (s *Store) syncWithLeader(ctx context.Context, leader Node, req peerRequest) (peerResponse, error) {
	ctx, cancel := context.WithTimeout(ctx, syncTimeout)
	defer cancel()
	resp, err := s.peers.call(ctx, leader.Address, req)
	if err != nil {
		return peerResponse{}, err
	}
	s.awaitApplied(ctx, resp.Applied)
	if applied := s.raft.AppliedIndex(); applied < resp.Applied {
		return peerResponse{}, fmt.Errorf("%w at entry %d of %d", errBehind, applied, resp.Applied)
	}
	return resp, nil
}
