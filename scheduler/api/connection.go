package api

import (
	"context"
	"crypto/tls"
	"net"
	"time"

	"golang.org/x/sys/unix"
)

// socketKey is the context key of a request's *net.TCPConn.
type socketKey struct{}

// withSocket is the server's ConnContext.
func withSocket(ctx context.Context, conn net.Conn) context.Context {
	if secure, ok := conn.(*tls.Conn); ok {
		conn = secure.NetConn()
	}
	return context.WithValue(ctx, socketKey{}, conn)
}

// socketOf returns the socket of a request, or nil if it does not use TCP.
func socketOf(ctx context.Context) *net.TCPConn {
	socket, _ := ctx.Value(socketKey{}).(*net.TCPConn)
	return socket
}

// hasSentWithin reports whether the kernel has transmitted data of a socket in the last period. It
// returns false if socket is nil or closed.
func hasSentWithin(socket *net.TCPConn, period time.Duration) (sent bool) {
	if socket == nil {
		return false
	}
	raw, err := socket.SyscallConn()
	if err != nil {
		return false
	}
	_ = raw.Control(func(fd uintptr) { // fails only if the socket is closed
		info, err := unix.GetsockoptTCPInfo(int(fd), unix.IPPROTO_TCP, unix.TCP_INFO)
		sent = err == nil && time.Duration(info.Last_data_sent)*time.Millisecond < period
	})
	return sent
}
