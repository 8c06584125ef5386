package store

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"github.com/dewarhq/dewar/scheduler/fsm"
)

// Term is a period in which this node is the leader. It begins when every event that was
// ever acknowledged is applied on this node.
type Term struct {
	store  *Store
	number uint64 // index of the log entry with which it begins
	done   chan struct{}

	recorded chan struct{} // closed when that entry is applied

	mu         sync.Mutex
	leaseStart time.Time // a quorum has acknowledged a message that was sent at this time or later
}

// Leading delivers each Term when it begins. A Term that ends before it is received is
// replaced by the next one.
func (s *Store) Leading() <-chan *Term { return s.leading }

// Number returns the Term's number, which increases with each Term of the cluster.
func (t *Term) Number() uint64 { return t.number }

// Done returns a channel that is closed when this node loses leadership, or when a backup replaces
// the state. It may be closed late if the node was frozen. Propose and Confirm notice the
// end in time nevertheless.
func (t *Term) Done() <-chan struct{} { return t.done }

// Propose is Store.Propose for the loop that leads in this Term. After the end of the
// Term it returns ErrNotLeading. Events that were being recorded then are applied before
// the next Term begins, or never.
func (t *Term) Propose(ctx context.Context, events ...fsm.Event) ([]fsm.Outcome, error) {
	if t.isDone() {
		return nil, fmt.Errorf("record events: %w anymore", ErrNotLeading)
	}
	return t.store.propose(ctx, t.number, events)
}

// Confirm returns nil if no other node leads, and none can be elected imminently, so that a
// call to Mesos is safe. It contacts the other nodes only if the lease has expired.
func (t *Term) Confirm(ctx context.Context) error {
	if t.isDone() {
		return fmt.Errorf("%w anymore", ErrNotLeading)
	}
	if t.store.isSoleVoter() || t.leaseValid() {
		return nil
	}
	for range maxConfirmAttempts {
		// Raft's VerifyLeader is not enough, because it may count responses from before this
		// node was frozen. A new log entry proves that a quorum has responded since.
		if _, err := t.store.record(ctx, entry{Term: t.number}); err != nil {
			return fmt.Errorf("confirm leadership: %w", err)
		}
		if t.leaseValid() {
			return nil
		}
	}
	return fmt.Errorf("confirm leadership: no quorum responded within %v (%d attempts)", leaseDuration, maxConfirmAttempts)
}

// maxConfirmAttempts is how often Confirm tries to renew the lease if responses arrive too
// late, which happens on a busy host.
const maxConfirmAttempts = 5

func (t *Term) isDone() bool {
	select {
	case <-t.done:
		return true
	default:
		return false
	}
}

// leaseValid reports whether a quorum has responded recently enough that no other node can be
// the leader yet. It checks the monotonic clock and the wall clock: the former may stop while
// the host is suspended, and the latter may be set back.
func (t *Term) leaseValid() bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	now := time.Now()
	wall := now.Round(0).Sub(t.leaseStart.Round(0))
	return now.Sub(t.leaseStart) < leaseDuration && wall < leaseDuration && wall > -leaseDuration
}

// renewLease records that a quorum has acknowledged a message that was sent at sentAt or later.
func (s *Store) renewLease(sentAt time.Time) {
	s.mu.Lock()
	t := s.term
	s.mu.Unlock()
	if t == nil {
		return
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	if sentAt.After(t.leaseStart) {
		t.leaseStart = sentAt
	}
}

// isSoleVoter reports whether this node leads and no other node has a vote.
func (s *Store) isSoleVoter() bool {
	return s.raft.State() == raft.Leader && !slices.ContainsFunc(s.servers(), func(server raft.Server) bool {
		return server.Suffrage == raft.Voter && string(server.ID) != s.node.ID
	})
}
