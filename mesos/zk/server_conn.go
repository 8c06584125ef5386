package zk

import (
	"encoding/binary"
	"fmt"
	"net"
	"slices"
	"time"
)

const (
	// handshakeTimeout limits the wait for the first response. A server that is just starting
	// may accept a connection and never respond on it.
	handshakeTimeout = 5 * time.Second
	maxHandshakeSize = 1 << 10
)

// serverConn is a connection to one server. Its reads always have a deadline.
type serverConn struct {
	net.Conn
	hosts     *hostProvider
	requested bool   // the session request has been sent
	resuming  bool   // that request is for an existing session
	header    []byte // the first four bytes received: the length of the first response
}

// Read checks the length of the first response before the library does. The library allocates
// the length in the first four bytes, which for "HTTP" is a gigabyte.
func (c *serverConn) Read(p []byte) (int, error) {
	n, err := c.Conn.Read(p)
	if len(c.header) == 4 {
		return n, err
	}
	c.header = append(c.header, p[:min(n, 4-len(c.header))]...)
	if len(c.header) < 4 {
		return n, err
	}
	if binary.BigEndian.Uint32(c.header) > maxHandshakeSize {
		err := fmt.Errorf("%s is not a ZooKeeper server", c.RemoteAddr())
		c.hosts.setError(err)
		return 0, err
	}
	if c.resuming { // if the session has expired, request a new one at once
		c.hosts.reset()
	}
	return n, err
}

// Write closes the connection instead of returning an error, so that the library's next read
// fails. The library answers a request twice if its write fails, which can deadlock it.
func (c *serverConn) Write(p []byte) (int, error) {
	if _, err := c.write(p); err != nil {
		c.Conn.Close()
	}
	return len(p), nil
}

// write fails after Detach, because the library's last message would end the session.
//
// The first message requests a session. It names the last transaction that the client has seen,
// and a server that has seen less closes the connection, as it may only be behind. A server that
// has lost its data would do that forever. So once the session has expired, write resets the
// transaction id to 0.
func (c *serverConn) write(p []byte) (int, error) {
	if err := c.hosts.ctx.Err(); err != nil {
		return 0, err
	}
	// A ConnectRequest: its length (4 bytes), protocolVersion (4), lastZxidSeen (8), timeOut (4),
	// sessionId (8), passwd.
	const zxid, timeout, session, passwd = 8, 16, 20, 28
	if !c.requested && len(p) >= passwd {
		c.requested = true
		c.resuming = binary.BigEndian.Uint64(p[session:]) != 0
		if time.Since(c.hosts.since) >= c.hosts.SessionTimeout {
			p = slices.Clone(p)
			clear(p[zxid:timeout])
		}
	}
	return c.Conn.Write(p)
}

// SetReadDeadline limits the library's deadlines to the session timeout, also where it sets none.
func (c *serverConn) SetReadDeadline(t time.Time) error {
	timeout := c.hosts.SessionTimeout
	if len(c.header) < 4 {
		timeout = min(timeout, handshakeTimeout)
	}
	if latest := time.Now().Add(timeout); t.IsZero() || t.After(latest) {
		t = latest
	}
	return c.Conn.SetReadDeadline(t)
}
