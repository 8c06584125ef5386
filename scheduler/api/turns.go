package api

import (
	"context"
	"net"
	"net/http"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/dewarhq/dewar/internal/keyed"
	"github.com/dewarhq/dewar/scheduler/service"
)

// The response to a query can take megabytes, which stay in memory until the client has read them.
// So a query first waits for a turn: the right to compute one response and to send it. Each
// resource has its own turns, so the readers of one job do not delay the readers of another. Changes
// and health checks require no turn.
//
// A slow link would occupy a turn for seconds, so a JSON response ends its turn once it is encoded,
// as long as all such responses fit in maxBuffered.
//
// A client that has stopped reading loses its response when another request needs its turn.

const (
	// maxTurns is the number of turns for one resource.
	maxTurns = 8
	// maxRemoteTurns replaces maxTurns for a query that mostly waits for other hosts.
	maxRemoteTurns = 64

	// turnTimeout is how long a request waits for a turn before it gets status 503.
	turnTimeout = 2 * time.Second

	// maxBuffered is the total size of the responses that are sent after their turns.
	maxBuffered = 8 << 20

	// A client counts as stalled if a write of chunkSize bytes has taken maxChunkTime, and its socket has
	// sent nothing for that long. The write alone proves nothing, because the kernel resumes it only
	// when a third of the socket's buffer is free, which takes seconds on a slow link.
	chunkSize    = 64 << 10
	maxChunkTime = time.Second
)

// turnLimit returns the number of turns for each path of the route, or 0 if a request requires none.
func (r *route) turnLimit() int {
	if r.method != http.MethodGet || r.minRole == service.Nobody {
		return 0
	}
	switch r.path {
	case "/v1/events": // it takes a turn for each batch
		return 0
	case clusterPath, "/v1/usage", "/v1/volumes":
		return maxRemoteTurns
	}
	return maxTurns
}

// turns limits the responses in progress. The zero value is ready to use.
type turns struct {
	slots    keyed.Semaphore[string]
	buffered atomic.Int64 // bytes; see maxBuffered

	mu      sync.Mutex
	writing map[*turn]time.Time // the turns that are writing a chunk, and since when
}

// turn writes the response of a request that has a turn.
type turn struct {
	http.ResponseWriter
	turns    *turns
	resource string
	socket   *net.TCPConn // may be nil
	release  func()       // ends the turn; it may be called again
}

// acquire waits for one of a resource's turns. The response must be written to the result.
func (ts *turns) acquire(ctx context.Context, w http.ResponseWriter, resource string, limit int) (*turn, error) {
	release, ok := ts.slots.TryAcquire(resource, limit)
	if !ok {
		ts.abortStalled(resource)
		ctx, cancel := context.WithTimeout(ctx, turnTimeout)
		defer cancel()
		var err error
		if release, err = ts.slots.Acquire(ctx, resource, limit); err != nil {
			w.Header().Set("Retry-After", "1")
			return nil, statusErrorf(http.StatusServiceUnavailable, "", "too many clients are reading %.200s; try again later", resource)
		}
	}
	return &turn{ResponseWriter: w, turns: ts, resource: resource, socket: socketOf(ctx), release: sync.OnceFunc(release)}, nil
}

// abortStalled fails the writes to a resource's stalled clients, whose handlers then end their turns.
func (ts *turns) abortStalled(resource string) {
	ts.mu.Lock()
	defer ts.mu.Unlock()
	for t, since := range ts.writing {
		if t.resource == resource && time.Since(since) > maxChunkTime && !hasSentWithin(t.socket, maxChunkTime) {
			_ = http.NewResponseController(t).SetWriteDeadline(since) // fails only if the connection is closed
			delete(ts.writing, t)
		}
	}
}

// releaseEarly ends the turn if the rest of its response, of the given size, fits in maxBuffered. The
// caller must call sent after it has written that.
func (t *turn) releaseEarly(size int) (sent func()) {
	sent = func() { t.turns.buffered.Add(-int64(size)) }
	if t.turns.buffered.Add(int64(size)) > maxBuffered {
		sent()
		return func() {}
	}
	t.release()
	return sent
}

// Write sends b in chunks, so that a large response is not mistaken for a stalled one.
func (t *turn) Write(b []byte) (written int, err error) {
	defer t.endWrite()
	for chunk := range slices.Chunk(b, chunkSize) {
		t.beginChunk()
		n, err := t.ResponseWriter.Write(chunk)
		written += n
		if err != nil {
			return written, err
		}
	}
	return written, nil
}

func (t *turn) beginChunk() {
	t.turns.mu.Lock()
	defer t.turns.mu.Unlock()
	if t.turns.writing == nil {
		t.turns.writing = map[*turn]time.Time{}
	}
	t.turns.writing[t] = time.Now()
}

func (t *turn) endWrite() {
	t.turns.mu.Lock()
	defer t.turns.mu.Unlock()
	delete(t.turns.writing, t)
}

// Unwrap supports http.ResponseController.
func (t *turn) Unwrap() http.ResponseWriter { return t.ResponseWriter }
