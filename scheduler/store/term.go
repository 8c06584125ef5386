package store

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"github.com/dewarhq/dewar/scheduler/core"
)

// Term is a period in which this node is the leader. It begins when every event that was
// ever acknowledged is applied on this node.
type Term struct {
	store  *Store
	number uint64 // index of the log entry with which it begins
	over   chan struct{}

	mu    sync.Mutex
	heard time.Time // most nodes have answered a message that was sent at this time or later
}

// Leading delivers each Term when it begins. A Term that ends before it is received is
// replaced by the next one.
func (s *Store) Leading() <-chan *Term { return s.leading }

// Number is greater than that of each earlier Term of the cluster.
func (t *Term) Number() uint64 { return t.number }

// Over is closed when this node is no longer the leader, or when a backup has replaced
// the state. It may be closed late if the node was frozen. Propose and Confirm notice the
// end in time nevertheless.
func (t *Term) Over() <-chan struct{} { return t.over }

// Propose is Store.Propose for the loop that leads in this Term. After the end of the
// Term it returns ErrNotLeading. Events that were being recorded then are applied before
// the next Term begins, or never.
func (t *Term) Propose(ctx context.Context, events ...core.Event) ([]core.Outcome, error) {
	if t.isOver() {
		return nil, fmt.Errorf("record events: %w any more", ErrNotLeading)
	}
	return t.store.propose(ctx, t.number, events)
}

// Confirm returns nil if no other node leads, and none can become the leader within the
// next moment; so a call to Mesos may be made. It contacts the other nodes only if most
// of them have not answered recently.
func (t *Term) Confirm(ctx context.Context) error {
	if t.isOver() {
		return fmt.Errorf("%w any more", ErrNotLeading)
	}
	if t.store.alone() || t.leaseValid() {
		return nil
	}
	for range questions {
		// Raft's VerifyLeader is not enough, because it may count answers from before
		// this node was frozen. A new log entry proves that the other nodes have answered
		// since.
		if _, err := t.store.record(ctx, entry{Term: t.number}); err != nil {
			return fmt.Errorf("make sure that this node leads: %w", err)
		}
		if t.leaseValid() {
			return nil
		}
	}
	return fmt.Errorf("make sure that this node leads: the others took longer than %v to answer, %d times", promised, questions)
}

// questions is how often the other nodes are asked if their answers come too late, which
// happens on a busy machine.
const questions = 5

func (t *Term) isOver() bool {
	select {
	case <-t.over:
		return true
	default:
		return false
	}
}

// leaseValid reports whether the last answers of most nodes are recent enough, so that no
// other node can be the leader yet. It checks the monotonic clock and the wall clock: the
// former may stop while the machine sleeps, and the latter may be set back.
func (t *Term) leaseValid() bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	now := time.Now()
	wall := now.Round(0).Sub(t.heard.Round(0))
	return now.Sub(t.heard) < promised && wall < promised && wall > -promised
}

// heard records that most nodes have answered a message that was sent at this time or later.
func (s *Store) heard(said time.Time) {
	s.mu.Lock()
	t := s.term
	s.mu.Unlock()
	if t == nil {
		return
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	if said.After(t.heard) {
		t.heard = said
	}
}

// watchLeadership begins and ends Terms when raft reports a change of leadership.
func (s *Store) watchLeadership(ctx context.Context, news <-chan bool) {
	for {
		select {
		case leads := <-news:
			if leads {
				s.startTerm()
			} else {
				s.endTerm()
			}
		case <-ctx.Done():
			return
		}
	}
}

// startTerm ends the current Term, and begins a new one.
func (s *Store) startTerm() {
	t := &Term{store: s, over: make(chan struct{})}
	s.replace(t)
	s.work.Go(func() { s.begin(t) })
}

// endTerm ends the current Term.
func (s *Store) endTerm() { s.replace(nil) }

// replace replaces the current Term by next. Either may be nil.
func (s *Store) replace(next *Term) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.term != nil {
		close(s.term.over)
		select {
		case <-s.leading: // remove a Term that was not received
		default:
		}
	}
	s.term = next
}

// begin writes the beginning of t to the log. When that entry is applied, everything
// before it is applied, too.
func (s *Store) begin(t *Term) {
	s.begins.Lock()
	defer s.begins.Unlock()
	if t.isOver() {
		return
	}
	if err := s.settle(); err != nil {
		s.config.Log("tell the other nodes the address of this one: %v", err)
	}
	answer, err := s.record(context.Background(), entry{Leads: &s.node})
	if err != nil {
		if !t.isOver() {
			s.config.Log("begin to lead: %v", err)
		}
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.term != t {
		return
	}
	t.number = answer.(uint64)
	select {
	case <-s.leading:
	default:
	}
	s.leading <- t
}

// alone reports whether no other node could be the leader.
func (s *Store) alone() bool {
	return s.raft.State() == raft.Leader && !slices.ContainsFunc(s.servers(), func(server raft.Server) bool {
		return server.Suffrage == raft.Voter && string(server.ID) != s.node.ID
	})
}
