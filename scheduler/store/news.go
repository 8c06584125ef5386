package store

import (
	"context"
	"errors"
	"fmt"
	"sort"

	"github.com/dewarhq/dewar/scheduler/core"
)

// News is an event that has changed the state. Its cursor is a sequence number that is
// the same on every node. There are gaps only after Restore.
type News struct {
	Cursor  uint64        `json:"cursor"`
	Event   core.Event    `json:"event"`
	Tasks   []*core.Task  `json:"tasks,omitempty"`   // tasks that the event has made or changed, as they were then
	Changes []core.Change `json:"changes,omitempty"` // there are none before every node knows core.Format 2
}

// mostNews is the number of events that are kept for Follow. newsAtOnce is the maximum
// number that Follow returns.
const (
	mostNews   = 10_000
	newsAtOnce = 1_000
)

// ErrTooOld says that events after a cursor are no longer available. Read the state with
// View, and continue from the cursor that it returns.
var ErrTooOld = errors.New("events that followed this cursor are no longer known")

// news holds the newest events. The elements of kept are never changed or moved, so a
// copy of the slice may be read while events are added.
type news struct {
	last uint64 // cursor of the newest event
	kept []News
}

func (n *news) add(event core.Event, o *core.Outcome) {
	if len(n.kept) >= 2*mostNews {
		n.kept = append(make([]News, 0, 2*mostNews), n.kept[len(n.kept)-mostNews+1:]...)
	}
	n.last++
	n.kept = append(n.kept, News{n.last, event, o.Tasks, o.Changes})
}

// restart deletes all events. It chooses the next cursor so that all earlier ones are too
// old: those of the previous state and those of the restored one (other).
func (n *news) restart(other uint64) {
	n.last = max(n.last, other) + 1
	n.kept = nil
}

// after returns the events after a cursor, the oldest first.
func (n *news) after(cursor uint64) ([]News, error) {
	if cursor >= n.last {
		return nil, nil
	}
	at := sort.Search(len(n.kept), func(i int) bool { return n.kept[i].Cursor > cursor })
	if at == len(n.kept) || n.kept[at].Cursor != cursor+1 {
		return nil, ErrTooOld
	}
	end := min(at+newsAtOnce, len(n.kept))
	return n.kept[at:end:end], nil
}

// Follow waits until there are events after cursor, and returns the oldest of them. Pass
// the cursor of the last one to the next call, which may be made on another node or after
// a restart. Do not change the events. The error is ErrTooOld, or says why there will be
// no more events.
func (s *Store) Follow(ctx context.Context, cursor uint64) ([]News, error) {
	for {
		found, wake, err := s.fold.after(cursor)
		if len(found) > 0 || err != nil {
			return found, err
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
func (f *stateMachine) after(cursor uint64) ([]News, <-chan struct{}, error) {
	f.bell.Lock()
	defer f.bell.Unlock()
	f.mu.RLock()
	defer f.mu.RUnlock()
	found, err := f.now.news.after(cursor)
	if len(found) > 0 || err != nil {
		return found, nil, err
	}
	if f.wake == nil {
		f.wake = make(chan struct{})
	}
	return nil, f.wake, nil
}

// Recent returns all events that are kept, the oldest first. Do not change them.
func (s *Store) Recent() []News {
	s.fold.mu.RLock()
	defer s.fold.mu.RUnlock()
	return s.fold.now.news.kept
}
