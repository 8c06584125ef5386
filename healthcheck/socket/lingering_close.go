package socket

import (
	"context"
	"crypto/tls"
	"io"
	"net"
	"time"
)

// probeConn is the connection of one attempt.
type probeConn struct {
	net.Conn                 // goes through TLS, if that is used
	plain    halfCloser      // the underlying connection
	returned <-chan struct{} // if not nil, closed when the borrower of the connection has finished writing
}

// halfCloser is a TCP connection or a Unix socket.
type halfCloser interface {
	net.Conn
	CloseWrite() error
}

const (
	lingerTimeout = 100 * time.Millisecond // how long a connection may remain open after an attempt
	maxDrainBytes = 1 << 20                // maximum number of bytes to discard while lingering
)

// lingeringClose shuts down the write side, and closes the connection when the peer has closed
// it or lingerTimeout has passed. Closing immediately, with data unread or still in flight,
// would send a reset, which crashes some servers.
func (c *probeConn) lingeringClose() {
	defer c.plain.Close()
	c.plain.SetDeadline(time.Now().Add(lingerTimeout)) // fails only on a closed connection
	if c.returned != nil {
		select {
		case <-c.returned:
		case <-time.After(lingerTimeout):
		}
	}
	if secured, ok := c.Conn.(*tls.Conn); ok {
		secured.CloseWrite() // the other side may have closed it
	}
	c.plain.CloseWrite()                                        // the peer may have closed it
	io.Copy(io.Discard, io.LimitReader(c.plain, maxDrainBytes)) // ends at end of file, or at the deadline
}

// applyDeadline makes reads and writes fail at the deadline, or when Close is called. The
// returned function undoes the latter.
func (t *target) applyDeadline(conn net.Conn, deadline time.Time) (release func()) {
	conn.SetDeadline(deadline) // fails only on a closed connection
	interrupted := make(chan struct{})
	stop := context.AfterFunc(t.ctx, func() {
		conn.SetDeadline(time.Unix(1, 0)) // fails only on a closed connection
		close(interrupted)
	})
	return func() {
		if !stop() {
			<-interrupted
		}
	}
}
