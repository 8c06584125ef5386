package store

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"github.com/dewarhq/dewar/scheduler/fsm"
)

// After these errors, only the events of a proposal whose outcomes were returned are
// recorded.
var (
	ErrNotLeading = errors.New("this node is not the leader")
	ErrFull       = errors.New("disk is almost full")
	ErrUnreadable = errors.New("the request cannot be stored because nodes could not decode it")
)

// ErrUncertain means that a proposal may have been recorded, or may still be recorded later.
var ErrUncertain = errors.New("the request may or may not have been committed")

// Store is a node of the replicated log, with the state that results from it. Its methods
// may be called from any goroutine.
type Store struct {
	config      Config
	node        Node
	files       *files
	fsm         *stateMachine
	raft        *raft.Raft
	indexAtOpen uint64         // index of the last log entry when the store was opened
	wasMember   bool           // whether this node was a member of its cluster before it was opened
	peers       *peerTransport // the connections to other nodes; nil for a single node

	identityMu waitLock // guards self
	self       identity

	openedAt   time.Time
	quietSince atomic.Pointer[time.Time] // when another cluster last called, or the store was opened
	joinError  atomic.Pointer[error]     // why the last attempt to join has failed
	writes     *writeMonitor

	gate   waitLock // locked for reading by proposals, and for writing by Restore, Close and TransferLeadership
	closed bool     // guarded by gate

	leading     chan *Term
	mu          sync.Mutex // guards term
	term        *Term      // the current Term, whether Leading has delivered it yet or not; nil if this node does not lead
	termStartMu waitLock   // held while the start of a Term is logged, so that Terms begin in order

	reloadMu sync.Mutex // held while raft's configuration is reloaded
	formatMu waitLock   // held while a node is added, and while the supported formats are queried

	rejected   atomic.Pointer[rejection] // the last proposal that was too large for the free space
	leaderSeen atomic.Pointer[time.Time] // when a leader was last known, or the store was opened
	syncedAt   atomic.Pointer[time.Time] // when the state was last known to be current; zero if never

	replication *replicationMonitor // nil if peers is

	stalled      atomic.Bool   // the start of the current Term is overdue
	settledIndex atomic.Uint64 // what this node had applied about diskPollInterval ago

	stalenessSource atomic.Pointer[func() Staleness]
	leaderStaleness atomic.Pointer[leaderStaleness]
	masterProbe     atomic.Pointer[func(context.Context) bool]

	haltOnce sync.Once
	ended    chan struct{}
	err      error // set before ended is closed

	cancel context.CancelFunc // cancels the context of the background goroutines
	wg     sync.WaitGroup     // background goroutines
}

// Node identifies a node of a cluster.
type Node struct {
	ID      string `json:"id"`
	Address string `json:"address,omitempty"` // host:port for other nodes; empty for a single node
	URL     string `json:"url,omitempty"`     // base URL of its API
}

// maxEventsPerEntry is the maximum number of events in one entry of the log. Larger proposals
// are split, and events of other proposals may come between the entries.
const maxEventsPerEntry = 1000

// Propose records events, applies them, and returns their outcomes in the same order. It
// returns when a quorum has the events on disk. Concurrent proposals share a write. Canceling
// ctx has an effect only before the write begins; after that it takes at most a second to
// detect that the other nodes are unreachable. With an error, it returns the outcomes that are
// known, which are those of the first events.
//
// Propose is for changes by users. The leader's loop uses Term.Propose. If an event requires a
// format that some node does not support, the error is ErrOldNodes.
func (s *Store) Propose(ctx context.Context, events ...fsm.Event) ([]fsm.Outcome, error) {
	for i := range events {
		if err := s.requireFormat(ctx, events[i].Needs()); err != nil {
			return nil, err
		}
	}
	return s.propose(ctx, 0, events)
}

func (s *Store) propose(ctx context.Context, term uint64, events []fsm.Event) ([]fsm.Outcome, error) {
	var outcomes []fsm.Outcome
	for len(events) > 0 {
		n := min(len(events), maxEventsPerEntry)
		result, err := s.record(ctx, entry{Term: term, Events: events[:n]})
		if err != nil {
			return outcomes, fmt.Errorf("record events: %w", err)
		}
		outcomes = append(outcomes, result.([]fsm.Outcome)...)
		events = events[n:]
	}
	return outcomes, nil
}

// record writes an entry to the log, and returns the result of applying it on this node.
func (s *Store) record(ctx context.Context, e entry) (any, error) {
	data, err := e.encode()
	if err != nil {
		return nil, err
	}
	if len(e.Events) > 0 && e.Term == 0 { // events of users may contain anything; the loop only repeats what was read before
		if _, err := decodeEntry(data); err != nil {
			return nil, fmt.Errorf("%w: %w", ErrUnreadable, err)
		}
	}
	if s.hasResigned() {
		return nil, fmt.Errorf("%w: %w", ErrNotLeading, errDiskHangs)
	}
	if len(e.Events) > 0 {
		if err := s.checkSpace(len(data)); err != nil {
			return nil, err
		}
	}
	return s.writeUnlessHung(ctx, data)
}

// writeUnlessHung is like write, but locks gate itself, and stops waiting if this node resigns because
// its disk hangs. The write then continues in the background; Close waits for it through gate.
func (s *Store) writeUnlessHung(ctx context.Context, data []byte) (any, error) {
	var result any
	done := make(chan error, 1)
	go func() {
		s.gate.RLock()
		defer s.gate.RUnlock()
		var err error
		result, err = s.write(ctx, data)
		done <- err
	}()
	hung := s.writes.whenHung()
	for {
		select {
		case err := <-done:
			return result, err
		case <-hung:
			if s.servers().voterCount() > 1 {
				return nil, fmt.Errorf("%w: %w", ErrUncertain, errDiskHangs)
			}
			hung = nil
		}
	}
}

// write writes an encoded entry. It is called with gate locked.
func (s *Store) write(ctx context.Context, data []byte) (any, error) {
	if s.closed {
		return nil, fmt.Errorf("%w: shutting down", ErrNotLeading)
	}
	if err := ctx.Err(); err != nil {
		return nil, fmt.Errorf("%w: request canceled: %w", ErrNotLeading, err)
	}
	term := s.raft.CurrentTerm() // before the state, or it could be the term of a successor
	if s.raft.State() == raft.Leader {
		s.fsm.ownTerms.Store(term, true)
	}
	start := time.Now()
	future := s.raft.Apply(data, 0)
	if err := future.Error(); err != nil {
		return nil, s.translateError(err)
	}
	result := future.Response()
	if err, ok := result.(error); ok {
		if errors.Is(err, errStaleTerm) {
			return nil, fmt.Errorf("%w anymore: %w", ErrNotLeading, err)
		}
		return nil, err
	}
	s.renewLease(start)
	return result, nil
}

// translateError maps a raft error to ErrNotLeading or ErrUncertain.
func (s *Store) translateError(err error) error {
	switch {
	case errors.Is(err, raft.ErrNotLeader), errors.Is(err, raft.ErrLeadershipTransferInProgress):
		if leader, ok := s.Leader(); ok && leader.ID != s.node.ID {
			return fmt.Errorf("%w (the leader is %s)", ErrNotLeading, leader.ID)
		}
		if errors.Is(err, raft.ErrLeadershipTransferInProgress) {
			return fmt.Errorf("%w: %w", ErrNotLeading, err)
		}
		return fmt.Errorf("%w, and no leader is known", ErrNotLeading)
	case errors.Is(err, raft.ErrLeadershipLost):
		return fmt.Errorf("%w: this node lost leadership", ErrUncertain)
	case errors.Is(err, raft.ErrRaftShutdown):
		return fmt.Errorf("%w: this node is shutting down", ErrUncertain)
	}
	return fmt.Errorf("%w: %w", ErrUncertain, err)
}

// View calls fn with the current state of this node, and returns the cursor of the newest event
// in it. No event is applied meanwhile, so fn must be fast. It may retain the values that the
// state's pointers refer to, but must not modify anything.
func (s *Store) View(fn func(*fsm.State)) (cursor uint64) {
	s.fsm.mu.RLock()
	defer s.fsm.mu.RUnlock()
	fn(s.fsm.current.state)
	return s.fsm.current.recent.last
}

// Ready reports whether the state is usable: the log is not empty, and everything that
// was in it when the store was opened is applied. Until then the state is empty or very
// old.
func (s *Store) Ready() bool {
	s.fsm.mu.RLock()
	defer s.fsm.mu.RUnlock()
	return s.fsm.current.index > 0 && s.fsm.current.index >= s.indexAtOpen
}

// Leader returns the leader, as far as this node knows it. The URL may be missing at the
// very beginning of a term.
func (s *Store) Leader() (Node, bool) {
	address, id := s.raft.LeaderWithID()
	if id == "" || (string(id) == s.node.ID && s.hasResigned()) {
		return Node{}, false
	}
	s.fsm.mu.RLock()
	defer s.fsm.mu.RUnlock()
	if leader := s.fsm.current.leader; leader.ID == string(id) {
		return leader, true
	}
	return Node{ID: string(id), Address: string(address)}, true
}

// Ended is closed when this node has failed permanently or was closed. Err returns the reason.
func (s *Store) Ended() <-chan struct{} { return s.ended }

// Err returns the reason that the store has stopped, or nil while it is running.
func (s *Store) Err() error {
	select {
	case <-s.ended:
		return s.err
	default:
		return nil
	}
}

// halt records why this node stops, and ends its Term.
func (s *Store) halt(err error) {
	s.haltOnce.Do(func() {
		s.err = err
		close(s.ended)
	})
	s.endTerm()
}
