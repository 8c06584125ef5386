package api

import (
	"cmp"
	"errors"
	"io"
	"net/http"
	"os"
	"time"

	"github.com/dewarhq/dewar/scheduler/api/v1"
)

const (
	// stallTimeout is how long a client may go without sending or receiving before it is
	// disconnected.
	stallTimeout = 30 * time.Second
	// minBodyRate is the minimum upload rate, in bytes per second. A slower client is
	// disconnected once it has used up stallTimeout, even if it keeps sending.
	minBodyRate = 64 << 10

	maxHeaderSize      = 32 << 10
	defaultMaxBodySize = 1e6
	// maxLogQuerySize fits the cursor of the largest job, at about 100 bytes per process.
	maxLogQuerySize = 8e6
)

// deadlineBody is a request body with a deadline on each read.
type deadlineBody struct {
	io.ReadCloser
	controller *http.ResponseController
	maxPause   time.Duration // upper bound of remaining
	remaining  time.Duration // how long the next read may block
	err        error         // error of the last read
}

// limitBody sets the deadlines for the body of r, if there is one. They also apply if the
// handler does not read the body, because the server then reads the rest itself.
func limitBody(w http.ResponseWriter, r *http.Request, maxPause time.Duration) error {
	if r.Body == nil || r.Body == http.NoBody {
		return nil
	}
	b := &deadlineBody{ReadCloser: r.Body, controller: http.NewResponseController(w), maxPause: maxPause, remaining: maxPause}
	r.Body = b
	return b.controller.SetReadDeadline(time.Now().Add(b.remaining))
}

func (b *deadlineBody) Read(p []byte) (n int, err error) {
	start := time.Now()
	if err := b.controller.SetReadDeadline(start.Add(b.remaining)); err != nil {
		return 0, err
	}
	n, err = b.ReadCloser.Read(p)
	b.remaining = min(b.maxPause, b.remaining-time.Since(start)+time.Duration(n)*time.Second/minBodyRate)
	if errors.Is(err, io.EOF) { // from now on, reads only detect that the client disconnects
		err = cmp.Or(b.controller.SetReadDeadline(time.Time{}), err)
	}
	b.err = err
	return n, err
}

// readBody buffers the whole body before the request is handled.
func (c *call) readBody(r *route) error {
	limit := c.config.MaxBodySize
	if _, isLogQuery := r.in.(v1.LogQuery); isLogQuery {
		limit = max(limit, maxLogQuerySize)
	}
	data, err := io.ReadAll(http.MaxBytesReader(c.w, c.r.Body, int64(limit)))
	if err != nil {
		return bodyError(err)
	}
	c.body = data
	return nil
}

// bodyError returns the error response for an incomplete body.
func bodyError(err error) error {
	if tooLarge, ok := errors.AsType[*http.MaxBytesError](err); ok {
		return statusErrorf(http.StatusRequestEntityTooLarge, "", "the request body is too large (limit %d bytes)", tooLarge.Limit)
	}
	if errors.Is(err, os.ErrDeadlineExceeded) {
		return statusErrorf(http.StatusRequestTimeout, "", "timed out reading the request body (minimum rate: %d kB/s)", minBodyRate>>10)
	}
	return invalidf("", "incomplete request body: %v", err)
}
