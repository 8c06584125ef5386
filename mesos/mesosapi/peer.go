package mesosapi

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"maps"
	"math"
	"net"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"time"

	"github.com/mesos/mesos-go/api/v1/lib/encoding"

	"github.com/dewarhq/dewar/internal/text"
)

// DefaultTimeout is the response timeout if Peer.Timeout is 0.
const DefaultTimeout = 15 * time.Second

const (
	connectTimeout  = 5 * time.Second
	maxHeaderBytes  = 64 << 10 // bytes of a response's headers
	maxMessageBytes = 500      // bytes of the peer's error message that are quoted
	maxSocketPath   = 107      // bytes of a Unix socket's name
)

// Peer describes how to connect to an agent or a master. It must not be modified while in use.
type Peer struct {
	Name         string         // what the peer is, for error messages: "agent"
	Endpoint     string         // host:port
	Socket       string         // path of a Unix socket, of any length; if not empty, it is used instead of Endpoint
	URL          url.URL        // URL of the requests
	TLS          *tls.Config    // nil: plain HTTP
	Codec        encoding.Codec // encoding of calls and events
	Header       http.Header    // added to the headers of every request
	MaxEventSize int            // maximum size of an event, in bytes

	// Timeout limits the time from the first byte of a call to the end of the response's
	// headers. Zero means DefaultTimeout.
	Timeout time.Duration

	// Dial connects to Endpoint. If it is nil, the operating system's network is used.
	Dial func(ctx context.Context, network, address string) (net.Conn, error)
}

// connection is an HTTP/1.1 connection to a Peer. The response to one call must be read
// completely before the next call is sent.
type connection struct {
	net.Conn
	peer   *Peer
	limit  io.LimitedReader // limits what reader reads
	reader *bufio.Reader
}

func (p *Peer) connect(ctx context.Context) (*connection, error) {
	ctx, cancel := context.WithTimeout(ctx, connectTimeout)
	defer cancel()
	conn, err := p.dial(ctx)
	if err != nil {
		return nil, fmt.Errorf("connect to the %s: %w", p.Name, err)
	}
	if p.TLS != nil {
		tlsConn := tls.Client(conn, p.TLS)
		if err := tlsConn.HandshakeContext(ctx); err != nil {
			conn.Close()
			return nil, fmt.Errorf("TLS handshake with the %s at %s: %w", p.Name, p.Endpoint, err)
		}
		conn = tlsConn
	}
	c := &connection{Conn: conn, peer: p, limit: io.LimitedReader{R: conn, N: math.MaxInt64}}
	c.reader = bufio.NewReader(&c.limit)
	return c, nil
}

// dial enables TCP keep-alive to detect a dead peer, because an event stream may be idle for
// half an hour.
func (p *Peer) dial(ctx context.Context) (net.Conn, error) {
	if p.Dial != nil {
		return p.Dial(ctx, "tcp", p.Endpoint)
	}
	dialer := net.Dialer{KeepAliveConfig: net.KeepAliveConfig{Enable: true, Idle: time.Minute, Interval: 15 * time.Second, Count: 4}}
	if p.Socket == "" {
		conn, err := dialer.DialContext(ctx, "tcp", p.Endpoint)
		if lookup, ok := errors.AsType[*net.DNSError](err); ok && lookup.IsNotFound {
			err = fmt.Errorf("%w (Dewar resolves names only with /etc/hosts and DNS, not with other NSS modules)", err)
		}
		return conn, err
	}
	if len(p.Socket) <= maxSocketPath {
		return dialer.DialContext(ctx, "unix", p.Socket)
	}
	dir, err := os.Open(filepath.Dir(p.Socket)) // for a long path, such as one in a sandbox
	if err != nil {
		return nil, err
	}
	defer dir.Close()
	return dialer.DialContext(ctx, "unix", fmt.Sprintf("/proc/self/fd/%d/%s", dir.Fd(), filepath.Base(p.Socket)))
}

// roundTrip sends a call and reads the headers of the response. kind is the call's name in error
// messages.
func (conn *connection) roundTrip(kind string, call encoding.Marshaler) (*http.Response, error) {
	p := conn.peer
	var body bytes.Buffer
	if err := p.Codec.NewEncoder(encoding.SinkWriter(&body)).Encode(call); err != nil {
		return nil, fmt.Errorf("encode %s: %w", kind, err)
	}
	media := []string{p.Codec.Type.ContentType()}
	r := &http.Request{
		Method: http.MethodPost, URL: &p.URL, Header: http.Header{"Content-Type": media, "Accept": media},
		ContentLength: int64(body.Len()), Body: io.NopCloser(&body),
	}
	return conn.send(kind, r)
}

// send sends a request with the peer's headers, and reads the headers of the response.
func (conn *connection) send(kind string, r *http.Request) (*http.Response, error) {
	p := conn.peer
	r.Header.Set("User-Agent", "dewar")
	maps.Copy(r.Header, p.Header)
	if err := conn.SetDeadline(time.Now().Add(cmp.Or(p.Timeout, DefaultTimeout))); err != nil {
		return nil, fmt.Errorf("send %s to the %s: %w", kind, p.Name, err)
	}
	if err := r.Write(conn.Conn); err != nil {
		return nil, fmt.Errorf("send %s to the %s: %w", kind, p.Name, err)
	}
	conn.limit.N = maxHeaderBytes
	resp, err := http.ReadResponse(conn.reader, r)
	conn.limit.N = math.MaxInt64
	if err != nil {
		return nil, fmt.Errorf("read the %s's response to %s: %w", p.Name, kind, truncateError(err))
	}
	return resp, nil
}

func (conn *connection) close() {
	if conn != nil {
		conn.Close()
	}
}

// truncateError shortens an error that quotes too much of the peer's data.
func truncateError(err error) error {
	if len(err.Error()) > maxMessageBytes {
		return errors.New(text.Truncate(err.Error(), maxMessageBytes))
	}
	return err
}
