package mesosapi

import (
	"context"
	"net"
	"net/http"
	"syscall"

	"github.com/mesos/mesos-go/api/v1/lib/encoding"
	"golang.org/x/sys/unix"
)

// Caller makes one call after the other on a connection that it keeps open. It is for use by one
// goroutine.
type Caller struct {
	Endpoint *Peer
	kept     *connection
}

// Call makes one call. kind is the call's name in error messages. A nil error means that the call
// was accepted; status is 0 if there was no response.
func (c *Caller) Call(ctx context.Context, kind string, call encoding.Marshaler) (status int, err error) {
	l := c.kept
	c.kept = nil
	if l != nil && !l.quiet() {
		l.hangUp()
		l = nil
	}
	if l == nil {
		if l, err = c.Endpoint.connect(ctx); err != nil {
			return 0, err
		}
	}
	defer context.AfterFunc(ctx, l.hangUp)()
	answer, err := l.ask(kind, call)
	if err != nil {
		l.hangUp()
		return 0, err
	}
	if answer.StatusCode != http.StatusAccepted {
		err = l.refusal(kind, answer)
	}
	if answer.Close || answer.ContentLength != 0 || l.in.Buffered() > 0 {
		l.hangUp()
	} else {
		c.kept = l
	}
	return answer.StatusCode, err
}

// Close ends the connection.
func (c *Caller) Close() { c.kept.hangUp() }

// quiet says whether the connection is open and has no unread data. Otherwise the other side has
// closed it since the last call, and would not read another.
func (l *connection) quiet() bool {
	inner := l.Conn
	if secured, ok := inner.(interface{ NetConn() net.Conn }); ok {
		inner = secured.NetConn()
	}
	raw, err := inner.(syscall.Conn).SyscallConn()
	if err != nil {
		return false
	}
	var heard error
	err = raw.Control(func(fd uintptr) {
		_, _, heard = unix.Recvfrom(int(fd), make([]byte, 1), unix.MSG_PEEK|unix.MSG_DONTWAIT)
	})
	return err == nil && heard == unix.EAGAIN
}
