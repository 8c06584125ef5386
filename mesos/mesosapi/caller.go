package mesosapi

import (
	"context"
	"net"
	"net/http"
	"syscall"

	"github.com/mesos/mesos-go/api/v1/lib/encoding"
	"golang.org/x/sys/unix"
)

// Caller makes sequential calls on a persistent connection. It is not safe for concurrent use.
type Caller struct {
	Endpoint *Peer
	idle     *connection
}

// Call makes one call. kind is the call's name in error messages. A nil error means that the call
// was accepted; status is 0 if there was no response.
func (c *Caller) Call(ctx context.Context, kind string, call encoding.Marshaler) (status int, err error) {
	conn := c.idle
	c.idle = nil
	if conn != nil && !conn.isReusable() {
		conn.close()
		conn = nil
	}
	if conn == nil {
		if conn, err = c.Endpoint.connect(ctx); err != nil {
			return 0, err
		}
	}
	defer context.AfterFunc(ctx, conn.close)()
	resp, err := conn.roundTrip(kind, call)
	if err != nil {
		conn.close()
		return 0, err
	}
	if resp.StatusCode != http.StatusAccepted {
		err = conn.responseError(kind, resp)
	}
	if resp.Close || resp.ContentLength != 0 || conn.reader.Buffered() > 0 {
		conn.close()
	} else {
		c.idle = conn
	}
	return resp.StatusCode, err
}

// Close closes the idle connection, if there is one.
func (c *Caller) Close() { c.idle.close() }

// isReusable reports whether the connection is open and has no unread data. Otherwise the peer
// has closed it since the last call, and would not read another.
func (conn *connection) isReusable() bool {
	inner := conn.Conn
	if tlsConn, ok := inner.(interface{ NetConn() net.Conn }); ok {
		inner = tlsConn.NetConn()
	}
	socket, ok := inner.(syscall.Conn)
	if !ok { // from Peer.Dial
		return true
	}
	raw, err := socket.SyscallConn()
	if err != nil {
		return false
	}
	var recvErr error
	err = raw.Control(func(fd uintptr) {
		_, _, recvErr = unix.Recvfrom(int(fd), make([]byte, 1), unix.MSG_PEEK|unix.MSG_DONTWAIT)
	})
	return err == nil && recvErr == unix.EAGAIN
}
