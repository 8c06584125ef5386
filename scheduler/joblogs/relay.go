package joblogs

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/dewarhq/dewar/internal/keyed"
	"github.com/dewarhq/dewar/scheduler/fsm"
	"github.com/dewarhq/dewar/taskdir"
)

const (
	// maxReadsPerHost limits the concurrent requests of a job role's streams to one observer.
	maxReadsPerHost = 4

	readTimeout = 10 * time.Second
	seekTimeout = time.Minute // finding the last matches of a search reads whole logs

	sharedBufferSize = 8 << 20
	minChunkSize     = 1 << 10

	// A stream needs memory for each of its tasks, however slowly its client reads. Once the streams
	// of a job role have maxSources tasks, a further one may have only maxSmallStream; a larger
	// one gets status 503.
	maxSources     = 32_000
	maxSmallStream = 20
)

// Observers reads the logs of tasks on agents. An error concerns the whole host.
type Observers interface {
	ReadChunk(ctx context.Context, host string, c taskdir.Container, r taskdir.ChunkRequest) (*taskdir.Chunk, error)
}

// Relay opens the streams of a scheduler node. It is safe for concurrent use.
type Relay struct {
	observers Observers
	roles     sync.Map // *roleRelay by job role
}

// NewRelay returns a Relay that reads from observers.
func NewRelay(observers Observers) *Relay { return &Relay{observers: observers} }

// roleRelay holds the limits that the streams of one job role share. Roles share none, so that
// slow searches or clients of one role do not delay another.
type roleRelay struct {
	observers Observers
	buffered  atomic.Int64 // bytes that sources have reserved
	sources   atomic.Int64 // tasks that the open streams have started with
	hostSlots keyed.Semaphore[string]
}

func (r *Relay) forJob(key fsm.Key) *roleRelay {
	role, _, _ := key.Parts()
	relay, _ := r.roles.LoadOrStore(role, &roleRelay{observers: r.observers})
	return relay.(*roleRelay)
}

// admit counts a stream with n sources, unless the role has too many.
func (r *roleRelay) admit(n int64) bool {
	before := r.sources.Add(n) - n
	if before >= maxSources && n > maxSmallStream {
		r.sources.Add(-n)
		return false
	}
	return true
}

// reserve returns the size of the next chunk for one of n sources. The caller must release it.
func (r *roleRelay) reserve(n int) int {
	size := minChunkSize
	if r.buffered.Load() < sharedBufferSize {
		size = max(size, min(sharedBufferSize/2/n, taskdir.MaxChunkSize))
	}
	r.buffered.Add(int64(size))
	return size
}

func (r *roleRelay) release(size int) { r.buffered.Add(-int64(size)) }

func (r *roleRelay) read(ctx context.Context, host string, c taskdir.Container, request taskdir.ChunkRequest) (*taskdir.Chunk, error) {
	timeout := readTimeout
	if request.Last != nil && request.Grep != "" {
		timeout = seekTimeout
	}
	ctx, cancel := context.WithTimeoutCause(ctx, timeout, fmt.Errorf("no response within %v", timeout))
	defer cancel()
	release, err := r.hostSlots.Acquire(ctx, host, maxReadsPerHost)
	if err != nil {
		return nil, err
	}
	defer release()
	return r.observers.ReadChunk(ctx, host, c, request)
}
