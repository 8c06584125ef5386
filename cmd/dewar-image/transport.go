//go:build linux

package main

import (
	"context"
	"fmt"
	"net"
	"net/http"
	"time"

	"github.com/google/go-containerregistry/pkg/v1/remote"
)

// silence is how long a registry may send nothing. Other pulls of the same layers wait meanwhile.
const silence = time.Minute

// impatient returns a transport whose connections fail after a silence.
func impatient(silence time.Duration) http.RoundTripper {
	t := remote.DefaultTransport.(*http.Transport).Clone()
	dial := t.DialContext
	t.DialContext = func(ctx context.Context, network, address string) (net.Conn, error) {
		c, err := dial(ctx, network, address)
		if err != nil {
			return nil, err
		}
		return &timedConn{c, silence}, nil
	}
	return t
}

// loginsByTLS is a transport that sends no login to another machine without TLS. The library
// falls back to HTTP for private addresses, and a machine in between can provoke that.
type loginsByTLS struct{ next http.RoundTripper }

func (l loginsByTLS) RoundTrip(r *http.Request) (*http.Response, error) {
	host := r.URL.Hostname()
	local := host == "localhost" || net.ParseIP(host).IsLoopback()
	login := r.Header.Get("Authorization") != "" || r.Method == http.MethodPost // a refresh token is posted
	if r.URL.Scheme == "https" || local || !login {
		return l.next.RoundTrip(r)
	}
	if r.Body != nil {
		r.Body.Close()
	}
	return nil, fmt.Errorf("%s wants a login without TLS, which is sent only to this machine; give the registry a certificate", r.URL.Host)
}

type timedConn struct {
	net.Conn
	silence time.Duration
}

func (c *timedConn) Read(b []byte) (int, error) {
	if err := c.SetDeadline(time.Now().Add(c.silence)); err != nil {
		return 0, err
	}
	return c.Conn.Read(b)
}

// Write also extends a Read that began while the connection was idle.
func (c *timedConn) Write(b []byte) (int, error) {
	if err := c.SetDeadline(time.Now().Add(c.silence)); err != nil {
		return 0, err
	}
	return c.Conn.Write(b)
}
