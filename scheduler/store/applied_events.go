package store

import (
	"context"
	"errors"
	"fmt"
	"sort"

	"github.com/dewarhq/dewar/scheduler/fsm"
)

// AppliedEvent is an event that has changed the state. Its cursor is a sequence number that is
// the same on every node. There are gaps only after Restore.
type AppliedEvent struct {
	Cursor  uint64       `json:"cursor"`
	Event   fsm.Event    `json:"event"`
	Tasks   []*fsm.Task  `json:"tasks,omitempty"` // tasks that the event created or changed, as of the event
	Changes []fsm.Change `json:"changes,omitempty"`

	// Own is true if this Store has recorded the event, as the leader. That holds on one node, and not
	// after its restart, so it tells which node logs the event.
	Own bool `json:"-"`

	size int // approximateSize, which would cost each follower more than most do with the event
}

// Follow can return the newest maxRetainedEvents events, or as many as fit in maxRetainedBytes.
// Up to twice as many are in memory, so that old ones are dropped in bulk. One call returns at
// most maxFollowEvents events, and stops at the event that reaches maxFollowBytes.
const (
	maxRetainedEvents = 10_000
	maxRetainedBytes  = 32 << 20
	maxFollowEvents   = 1_000
	maxFollowBytes    = 1 << 20
)

// ErrTooOld means that the events after a cursor are no longer available. Read the state with
// View, and continue from the cursor that it returns.
var ErrTooOld = errors.New("the events after this cursor are no longer available")

// eventBuffer holds the newest events. The elements of events are never changed or moved, so a
// copy of the slice may be read while events are added.
type eventBuffer struct {
	last   uint64 // cursor of the newest event
	events []AppliedEvent
	size   int // approximate size of events, in bytes
}

func (b *eventBuffer) add(event fsm.Event, o *fsm.Outcome, own bool) {
	b.last++
	b.retain(AppliedEvent{Cursor: b.last, Event: event, Tasks: o.Tasks, Changes: o.Changes, Own: own})
}

// retain appends an event, after dropping old ones if there are too many.
func (b *eventBuffer) retain(event AppliedEvent) {
	if len(b.events) >= 2*maxRetainedEvents || b.size >= 2*maxRetainedBytes {
		first, size := len(b.events), 0
		for first > 0 && len(b.events)-first < maxRetainedEvents-1 && size < maxRetainedBytes {
			first--
			size += b.events[first].size
		}
		b.events = append(make([]AppliedEvent, 0, len(b.events)), b.events[first:]...) // it will grow to this length again
		b.size = size
	}
	event.size = event.approximateSize()
	b.events = append(b.events, event)
	b.size += event.size
}

// reset deletes all events. It advances the cursor so that all earlier ones are too old: those
// of the previous state and those of the restored one, which end at restoredCursor.
func (b *eventBuffer) reset(restoredCursor uint64) {
	b.last = max(b.last, restoredCursor) + 1
	b.events, b.size = nil, 0
}

// after returns the events after a cursor, the oldest first.
func (b *eventBuffer) after(cursor uint64) ([]AppliedEvent, error) {
	if cursor >= b.last {
		return nil, nil
	}
	start := sort.Search(len(b.events), func(i int) bool { return b.events[i].Cursor > cursor })
	if start == len(b.events) || b.events[start].Cursor != cursor+1 {
		return nil, ErrTooOld
	}
	end := start
	for size := 0; end < min(start+maxFollowEvents, len(b.events)) && size < maxFollowBytes; end++ {
		size += b.events[end].size
	}
	return b.events[start:end:end], nil
}

// Follow waits until there are events after cursor, and returns the oldest of them. Pass the
// cursor of the last one to the next call, which may be made on another node or after a
// restart. The caller must not modify the events. The error is ErrTooOld, or the reason that
// there will be no more events.
func (s *Store) Follow(ctx context.Context, cursor uint64) ([]AppliedEvent, error) {
	for {
		events, wake, err := s.fsm.after(cursor)
		if len(events) > 0 || err != nil {
			return events, err
		}
		select {
		case <-wake:
		case <-ctx.Done():
			return nil, fmt.Errorf("wait for events: %w", context.Cause(ctx))
		case <-s.ended:
			return nil, s.Err()
		}
	}
}

// after returns events, or a channel that is closed when there are some.
func (m *stateMachine) after(cursor uint64) ([]AppliedEvent, <-chan struct{}, error) {
	m.wakeMu.Lock()
	defer m.wakeMu.Unlock()
	m.mu.RLock()
	defer m.mu.RUnlock()
	events, err := m.current.recent.after(cursor)
	if len(events) > 0 || err != nil {
		return events, nil, err
	}
	if m.wake == nil {
		m.wake = make(chan struct{})
	}
	return nil, m.wake, nil
}

// Recent returns all retained events, oldest first. The caller must not modify them.
func (s *Store) Recent() []AppliedEvent {
	s.fsm.mu.RLock()
	defer s.fsm.mu.RUnlock()
	return s.fsm.current.recent.events
}
