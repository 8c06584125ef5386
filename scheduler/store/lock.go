package store

import (
	"context"
	"math"

	"golang.org/x/sync/semaphore"
)

// waitLock is a readers-writer lock that may be held while waiting for other nodes. It is built on
// channels, because testing/synctest does not advance time while a goroutine waits for a sync.Mutex.
type waitLock struct{ weight *semaphore.Weighted }

const exclusive = math.MaxInt32

func newWaitLock() waitLock { return waitLock{semaphore.NewWeighted(exclusive)} }

func (l waitLock) Lock()    { l.acquire(exclusive) }
func (l waitLock) Unlock()  { l.weight.Release(exclusive) }
func (l waitLock) RLock()   { l.acquire(1) }
func (l waitLock) RUnlock() { l.weight.Release(1) }

func (l waitLock) acquire(n int64) {
	_ = l.weight.Acquire(context.Background(), n) // fails only if the context ends
}
