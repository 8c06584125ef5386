package dns

import (
	"fmt"
	"log/slog"
	"net"
	"slices"
	"sync/atomic"
	"time"

	"github.com/dewarhq/dewar/internal/accept"
)

const (
	// maxConnections keeps DNS clients from using up the scheduler's file descriptors.
	maxConnections = 256

	// minConnectionAge is how long a connection is safe from being closed for a new one.
	minConnectionAge = 200 * time.Millisecond

	writeTimeout = 5 * time.Second
)

// listener limits the number of TCP connections. At the limit it closes the oldest, so that idle
// clients do not delay the others. Only one goroutine may call Accept.
type listener struct {
	net.Listener
	log  *slog.Logger
	open []*clientConn // oldest first
}

func (l *listener) Accept() (net.Conn, error) {
	// dns.Server would retry at once.
	conn, err := accept.Next(l.Listener, func(err error) { l.log.Error(fmt.Sprintf("accept DNS connection: %v", err)) })
	if err != nil {
		return nil, err
	}
	l.open = slices.DeleteFunc(l.open, func(c *clientConn) bool { return c.closed.Load() })
	if len(l.open) == maxConnections {
		oldest := l.open[0]
		time.Sleep(minConnectionAge - time.Since(oldest.acceptedAt))
		_ = oldest.Close() // it may have been closed meanwhile
		l.open = l.open[1:]
	}
	c := &clientConn{Conn: conn, acceptedAt: time.Now()}
	l.open = append(l.open, c)
	return c, nil
}

// clientConn is a connection whose writes time out. dns.Server sets only read deadlines, so a
// client that stops reading would delay a shutdown.
type clientConn struct {
	net.Conn
	acceptedAt time.Time
	closed     atomic.Bool
}

func (c *clientConn) Write(b []byte) (int, error) {
	if err := c.SetWriteDeadline(time.Now().Add(writeTimeout)); err != nil {
		return 0, err
	}
	return c.Conn.Write(b)
}

func (c *clientConn) Close() error {
	c.closed.Store(true)
	return c.Conn.Close()
}
