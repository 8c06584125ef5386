package zk

import (
	"errors"
	"fmt"
	"net"
	"strings"
	"time"

	"github.com/go-zookeeper/zk"
)

// Config describes a session.
type Config struct {
	Servers        []string      // host:port; see ParseServers
	SessionTimeout time.Duration // also the longest wait for one response

	// OnEvent is called for each event, and must not block. It may be nil.
	OnEvent func(zk.Event)
	// Log is called when no server can be reached, and when one can again. It may be nil.
	Log func(format string, args ...any)

	lookupHost lookupFunc // default: net.DefaultResolver.LookupHost
}

// ParseServers splits a comma-separated list of servers, and adds the default port to those
// that have none.
func ParseServers(list string) []string {
	var servers []string
	for server := range strings.SplitSeq(list, ",") {
		if server = strings.TrimSpace(server); server != "" {
			servers = append(servers, server)
		}
	}
	return zk.FormatServers(servers)
}

// Conn is a session that reconnects until Close or Detach is called.
type Conn struct {
	*zk.Conn
	// Events delivers changes of the session's state. It is closed after the Conn is.
	Events <-chan zk.Event

	hosts *hostProvider
}

// Connect starts to connect, and returns without waiting for a server. Requests wait for the
// session; they fail with zk.ErrNoServer when all servers have been tried without success.
func Connect(c Config) (*Conn, error) {
	if c.Log == nil {
		c.Log = discardLogger{}.Printf
	}
	if c.lookupHost == nil {
		c.lookupHost = net.DefaultResolver.LookupHost
	}
	hosts := newHostProvider(c)
	conn, events, err := zk.Connect(c.Servers, c.SessionTimeout,
		zk.WithHostProvider(hosts), zk.WithDialer(hosts.dial), zk.WithEventCallback(c.OnEvent),
		zk.WithLogger(discardLogger{}), zk.WithLogInfo(false),
		zk.WithMaxBufferSize(1<<20), zk.WithMaxConnBufferSize(64<<10))
	if err != nil {
		hosts.cancel()
		return nil, err
	}
	return &Conn{Conn: conn, Events: events, hosts: hosts}, nil
}

// Close ends the session, which removes its ephemeral nodes, and cancels pending requests. It
// waits at most a second for the server. It may be called more than once.
func (c *Conn) Close() {
	c.Conn.Close()
	c.hosts.cancel()
}

// Detach is like Close, but leaves the session and its ephemeral nodes to expire.
func (c *Conn) Detach() {
	c.hosts.cancel()
	c.Conn.Close()
}

// Closed reports whether Close has returned or Detach was called.
func (c *Conn) Closed() bool { return c.hosts.ctx.Err() != nil }

// WrapError adds the cause of the last failed connection attempt to zk.ErrNoServer. It returns
// other errors unchanged.
func (c *Conn) WrapError(err error) error {
	if cause := c.hosts.lastError(); cause != nil && errors.Is(err, zk.ErrNoServer) {
		return fmt.Errorf("%w: %w", err, cause)
	}
	return err
}

type discardLogger struct{}

func (discardLogger) Printf(string, ...any) {}
