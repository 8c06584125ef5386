package store

import "github.com/dewarhq/dewar/scheduler/fsm"

// observer is the receiver of the changes of one State.
type observer struct {
	state   *fsm.State
	observe func(*fsm.Delta)
}

// notify passes on a change, unless a snapshot or a backup has replaced the observer's State. o may be nil.
func (o *observer) notify(state *fsm.State, delta *fsm.Delta) {
	if o != nil && o.state == state {
		o.observe(delta)
	}
}

// Observe is View for a reader that keeps indexes of the state. The function that start returns then gets the
// Delta of every event, right after the event is applied and while no View runs. That lasts until the next
// Observe or StopObserving, or until a snapshot or a backup replaces the state, which also ends the Term.
func (s *Store) Observe(start func(*fsm.State) func(*fsm.Delta)) (cursor uint64) {
	s.fsm.mu.RLock() // start scans the whole state, which must not block other readers
	defer s.fsm.mu.RUnlock()
	state := s.fsm.current.state
	s.fsm.observer.Store(&observer{state: state, observe: start(state)})
	return s.fsm.current.recent.last
}

// StopObserving ends Observe.
func (s *Store) StopObserving() { s.fsm.observer.Store(nil) }
