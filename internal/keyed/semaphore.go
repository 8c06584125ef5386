package keyed

import (
	"context"
	"sync"
)

// Semaphore has a number of slots for each key. It stores nothing for a key that is not in use.
// The zero value is ready to use. All calls for one key must specify the same number of slots.
type Semaphore[K comparable] struct {
	mu   sync.Mutex
	keys map[K]*entry
}

type entry struct {
	slots chan struct{}
	users int // number of callers that hold a slot or wait for one
}

// Acquire waits for a slot, which the caller must release. The error is the cause of ctx.
func (s *Semaphore[K]) Acquire(ctx context.Context, key K, slots int) (release func(), err error) {
	e := s.enter(key, slots)
	select {
	case e.slots <- struct{}{}:
		return func() { s.release(key, e) }, nil
	case <-ctx.Done():
		s.leave(key, e)
		return nil, context.Cause(ctx)
	}
}

// TryAcquire is like Acquire, but reports false instead of waiting.
func (s *Semaphore[K]) TryAcquire(key K, slots int) (release func(), ok bool) {
	e := s.enter(key, slots)
	select {
	case e.slots <- struct{}{}:
		return func() { s.release(key, e) }, true
	default:
		s.leave(key, e)
		return nil, false
	}
}

func (s *Semaphore[K]) enter(key K, slots int) *entry {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.keys == nil {
		s.keys = map[K]*entry{}
	}
	e := s.keys[key]
	if e == nil {
		e = &entry{slots: make(chan struct{}, slots)}
		s.keys[key] = e
	}
	e.users++
	return e
}

func (s *Semaphore[K]) release(key K, e *entry) {
	<-e.slots
	s.leave(key, e)
}

func (s *Semaphore[K]) leave(key K, e *entry) {
	s.mu.Lock()
	defer s.mu.Unlock()
	e.users--
	if e.users == 0 {
		delete(s.keys, key)
	}
}
