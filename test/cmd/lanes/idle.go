package main

import (
	"io"
	"time"
)

// idleReader calls onIdle if its Reader returns no data for timeout.
type idleReader struct {
	io.Reader
	timeout time.Duration // 0 means no limit
	onIdle  func()

	timer *time.Timer
}

func (r *idleReader) Read(p []byte) (int, error) {
	if r.timeout > 0 && r.timer == nil {
		r.timer = time.AfterFunc(r.timeout, r.onIdle)
	}
	n, err := r.Reader.Read(p)
	if r.timer != nil && n > 0 && r.timer.Stop() {
		r.timer.Reset(r.timeout)
	}
	return n, err
}

// stop stops the timer and reports whether onIdle was called.
func (r *idleReader) stop() (wasIdle bool) { return r.timer != nil && !r.timer.Stop() }
