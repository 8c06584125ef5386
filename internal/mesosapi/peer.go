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
	"math"
	"net"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"time"

	"github.com/mesos/mesos-go/api/v1/lib/encoding"
)

// AnswerWithin is the time that a response may take, if Peer.Patience is 0.
const AnswerWithin = 15 * time.Second

const (
	connectWithin = 5 * time.Second
	maxHeader     = 64 << 10 // bytes of a response's headers
	maxSaid       = 500      // bytes of the peer's error message that are passed on
	maxSocket     = 107      // bytes of a Unix socket's name
)

// Peer says how to connect to an agent or a master. It must not be changed while it is used.
type Peer struct {
	Name     string         // what the peer is, for error messages: "agent"
	Endpoint string         // host:port
	Socket   string         // path of a Unix socket, of any length; if not empty, it is used instead of Endpoint
	URL      url.URL        // URL of the requests
	TLS      *tls.Config    // nil: plain HTTP
	Codec    encoding.Codec // encoding of calls and events
	Header   http.Header    // added to the headers of every request
	Largest  int            // most bytes of an event

	// Patience is the time from the first byte of a call to the end of the response's headers; 0:
	// AnswerWithin.
	Patience time.Duration
}

// connection is a connection. Before a call is sent, the response to the previous one has been read
// completely.
type connection struct {
	net.Conn
	peer  *Peer
	limit io.LimitedReader // limits what in reads
	in    *bufio.Reader
}

func (d *Peer) connect(ctx context.Context) (*connection, error) {
	ctx, cancel := context.WithTimeout(ctx, connectWithin)
	defer cancel()
	conn, err := d.dial(ctx)
	if err != nil {
		return nil, fmt.Errorf("connect to the %s: %w", d.Name, err)
	}
	if d.TLS != nil {
		secured := tls.Client(conn, d.TLS)
		if err := secured.HandshakeContext(ctx); err != nil {
			conn.Close()
			return nil, fmt.Errorf("speak TLS with the %s at %s: %w", d.Name, d.Endpoint, err)
		}
		conn = secured
	}
	l := &connection{Conn: conn, peer: d, limit: io.LimitedReader{R: conn, N: math.MaxInt64}}
	l.in = bufio.NewReader(&l.limit)
	return l, nil
}

// dial turns on TCP keep-alive, to notice that the peer is gone: a stream of events may be silent
// for half an hour.
func (d *Peer) dial(ctx context.Context) (net.Conn, error) {
	dialer := net.Dialer{KeepAliveConfig: net.KeepAliveConfig{Enable: true, Idle: time.Minute, Interval: 15 * time.Second, Count: 4}}
	if d.Socket == "" {
		return dialer.DialContext(ctx, "tcp", d.Endpoint)
	}
	if len(d.Socket) <= maxSocket {
		return dialer.DialContext(ctx, "unix", d.Socket)
	}
	dir, err := os.Open(filepath.Dir(d.Socket)) // for a long path, such as one in a sandbox
	if err != nil {
		return nil, err
	}
	defer dir.Close()
	return dialer.DialContext(ctx, "unix", fmt.Sprintf("/proc/self/fd/%d/%s", dir.Fd(), filepath.Base(d.Socket)))
}

// ask sends a call and reads the headers of the response. kind is the call's name in error
// messages.
func (l *connection) ask(kind string, call encoding.Marshaler) (*http.Response, error) {
	d := l.peer
	var body bytes.Buffer
	if err := d.Codec.NewEncoder(encoding.SinkWriter(&body)).Encode(call); err != nil {
		return nil, fmt.Errorf("encode %s: %w", kind, err)
	}
	media := []string{d.Codec.Type.ContentType()}
	r := &http.Request{
		Method: http.MethodPost, URL: &d.URL, Header: http.Header{"Content-Type": media, "Accept": media, "User-Agent": {"dewar"}},
		ContentLength: int64(body.Len()), Body: io.NopCloser(&body),
	}
	for name, values := range d.Header {
		r.Header[name] = values
	}
	if err := l.SetDeadline(time.Now().Add(cmp.Or(d.Patience, AnswerWithin))); err != nil {
		return nil, fmt.Errorf("send %s to the %s: %w", kind, d.Name, err)
	}
	if err := r.Write(l.Conn); err != nil {
		return nil, fmt.Errorf("send %s to the %s: %w", kind, d.Name, err)
	}
	l.limit.N = maxHeader
	answer, err := http.ReadResponse(l.in, r)
	l.limit.N = math.MaxInt64
	if err != nil {
		return nil, fmt.Errorf("read the %s's answer to %s: %w", d.Name, kind, brief(err))
	}
	return answer, nil
}

func (l *connection) hangUp() {
	if l != nil {
		l.Close()
	}
}

// brief shortens an error that quotes too much.
func brief(err error) error {
	if text := err.Error(); len(text) > maxSaid {
		return errors.New(text[:maxSaid] + "…")
	}
	return err
}
