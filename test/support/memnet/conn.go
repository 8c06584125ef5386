package memnet

import (
	"bytes"
	"io"
	"net"
	"os"
	"sync"
	"time"
)

// stream is one direction of a connection. It is guarded by Network.mu.
type stream struct {
	from, to string
	segments []segment
	deadline time.Time // of reads
	err      error     // set once the reader has closed it, or after a reset
	changed  *sync.Cond
}

// segment is the data of one write. Without data, it marks the end of the stream.
type segment struct {
	data    []byte
	arrival time.Time
}

func (n *Network) newStream(from, to string) *stream {
	s := &stream{from: from, to: to, changed: sync.NewCond(&n.mu)}
	n.streams[s] = true
	return s
}

func (s *stream) abort(err error) {
	s.err = err
	s.segments = nil
	s.changed.Broadcast()
}

type conn struct {
	network       *Network
	in, out       *stream
	local, remote addr
	closed        bool
}

func (c *conn) Read(p []byte) (int, error) {
	c.network.mu.Lock()
	defer c.network.mu.Unlock()
	for s := c.in; ; {
		now, wake := time.Now(), s.deadline
		switch _, blocked := c.network.route(s.from, s.to); {
		case s.err != nil:
			return 0, s.err
		case !wake.IsZero() && !now.Before(wake):
			return 0, &net.OpError{Op: "read", Net: "tcp", Addr: c.remote, Err: os.ErrDeadlineExceeded}
		case blocked != nil || len(s.segments) == 0:
		case !now.Before(s.segments[0].arrival):
			return s.take(p)
		case wake.IsZero() || s.segments[0].arrival.Before(wake):
			wake = s.segments[0].arrival
		}
		s.waitUntil(wake)
	}
}

// take moves data from the first segment to p.
func (s *stream) take(p []byte) (int, error) {
	first := &s.segments[0]
	if first.data == nil {
		return 0, io.EOF
	}
	n := copy(p, first.data)
	first.data = first.data[n:]
	if len(first.data) == 0 {
		s.segments = s.segments[1:]
	}
	return n, nil
}

// waitUntil waits for a change, at most until wake unless that is zero.
func (s *stream) waitUntil(wake time.Time) {
	if !wake.IsZero() {
		defer time.AfterFunc(time.Until(wake), func() {
			s.changed.L.Lock()
			defer s.changed.L.Unlock()
			s.changed.Broadcast()
		}).Stop()
	}
	s.changed.Wait()
}

// Write never blocks. Data for a peer that has closed the connection is dropped.
func (c *conn) Write(p []byte) (int, error) {
	c.network.mu.Lock()
	defer c.network.mu.Unlock()
	if c.in.err != nil {
		return 0, c.in.err
	}
	if len(p) > 0 {
		c.send(bytes.Clone(p))
	}
	return len(p), nil
}

func (c *conn) send(data []byte) {
	if s := c.out; s.err == nil {
		latency, _ := c.network.route(s.from, s.to)
		s.segments = append(s.segments, segment{data, time.Now().Add(latency)})
		s.changed.Broadcast()
	}
}

func (c *conn) Close() error {
	c.network.mu.Lock()
	defer c.network.mu.Unlock()
	c.closeLocked()
	return nil
}

func (c *conn) closeLocked() {
	if !c.closed {
		c.closed = true
		c.send(nil)
		c.in.abort(net.ErrClosed)
		delete(c.network.streams, c.in)
	}
}

func (c *conn) SetReadDeadline(t time.Time) error {
	c.network.mu.Lock()
	defer c.network.mu.Unlock()
	c.in.deadline = t
	c.in.changed.Broadcast()
	return nil
}

func (c *conn) SetDeadline(t time.Time) error    { return c.SetReadDeadline(t) }
func (c *conn) SetWriteDeadline(time.Time) error { return nil }
func (c *conn) LocalAddr() net.Addr              { return c.local }
func (c *conn) RemoteAddr() net.Addr             { return c.remote }
