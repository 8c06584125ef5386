//go:build linux

package pull

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"net"
	"net/http"
	"net/netip"
	"net/url"
	"strings"
	"sync/atomic"
	"syscall"
	"time"
)

const (
	dialTimeout = 30 * time.Second

	// idleTimeout is how long a registry may send nothing. Other pulls of the same layers are
	// blocked in the meantime.
	idleTimeout = time.Minute

	// maxDials limits the connections that one request may open. If an HTTP/2 server rejects a
	// request without processing it, net/http repeats it on a new connection, without a pause or a
	// limit. The request must fail instead, so that failover decides about further attempts.
	maxDials = 5
)

// errRejected means that a request has used up maxDials.
var errRejected = fmt.Errorf("the server rejected the request on %d connections without a response", maxDials)

// guardedTransport sends the requests for one registry. Connections to other servers must pass
// its addressGuard.
type guardedTransport struct {
	registry    string // host[:port]
	guard       addressGuard
	idleTimeout time.Duration
	next        *http.Transport
}

// dialState is what dial must know about a request. Each redirect is a separate request.
type dialState struct {
	kind  dialKind
	dials atomic.Int32
}

// dialStateKey is the context key for the *dialState of a request.
type dialStateKey struct{}

type dialKind int

const (
	dialOther dialKind = iota
	dialRegistry
	dialProxy
)

func newGuardedTransport(registry string, roots *x509.CertPool, allowed allowList) *guardedTransport {
	t := &guardedTransport{registry: registry, guard: addressGuard{allowed: allowed}, idleTimeout: idleTimeout}
	t.next = http.DefaultTransport.(*http.Transport).Clone()
	t.next.DialContext = t.dial
	t.next.TLSClientConfig = &tls.Config{RootCAs: roots}
	t.next.MaxIdleConnsPerHost = maxDownloads
	t.next.OnProxyConnectResponse = checkProxyResponse
	if addr, err := netip.ParseAddr((&url.URL{Host: registry}).Hostname()); err == nil {
		t.guard.privateRegistry.Store(isPrivate(addr))
	}
	return t
}

// originOf returns the scheme, host and port of a URL in a form that can be compared.
func originOf(u *url.URL) string {
	defaultPort := "443"
	if u.Scheme == "http" {
		defaultPort = "80"
	}
	return u.Scheme + "://" + net.JoinHostPort(strings.ToLower(u.Hostname()), cmp.Or(u.Port(), defaultPort))
}

func (t *guardedTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	kind, err := t.classify(r)
	if err != nil {
		if r.Body != nil {
			r.Body.Close()
		}
		return nil, err
	}
	r = r.Clone(context.WithValue(r.Context(), dialStateKey{}, &dialState{kind: kind}))
	r.Header.Set("User-Agent", userAgent)
	return t.next.RoundTrip(r)
}

func (t *guardedTransport) classify(r *http.Request) (dialKind, error) {
	isRegistry := originOf(r.URL) == originOf(&url.URL{Scheme: r.URL.Scheme, Host: t.registry})
	proxy, err := t.next.Proxy(r)
	switch {
	case err != nil:
		return dialOther, err
	case proxy != nil && isRegistry:
		return dialProxy, nil
	case proxy != nil:
		return dialProxy, t.guard.checkProxied(r.URL.Hostname())
	case isRegistry:
		return dialRegistry, nil
	}
	return dialOther, nil
}

// dial checks each address after name resolution, so that DNS cannot bypass the guard.
func (t *guardedTransport) dial(ctx context.Context, network, address string) (net.Conn, error) {
	kind := dialOther
	if state, ok := ctx.Value(dialStateKey{}).(*dialState); ok {
		if state.dials.Add(1) > maxDials {
			return nil, errRejected
		}
		kind = state.kind
	}
	dialer := net.Dialer{Timeout: dialTimeout}
	if kind == dialOther {
		dialer.Control = func(_, resolved string, _ syscall.RawConn) error {
			target, err := netip.ParseAddrPort(resolved)
			if err != nil {
				return err
			}
			return t.guard.check((&url.URL{Host: address}).Hostname(), target.Addr())
		}
	}
	c, err := dialer.DialContext(ctx, network, address)
	if err != nil {
		return nil, err
	}
	if kind == dialRegistry {
		t.guard.privateRegistry.Store(isPrivate(c.RemoteAddr().(*net.TCPAddr).AddrPort().Addr()))
	}
	return &idleTimeoutConn{c, t.idleTimeout}, nil
}

type idleTimeoutConn struct {
	net.Conn
	timeout time.Duration
}

func (c *idleTimeoutConn) Read(b []byte) (int, error) {
	if err := c.SetDeadline(time.Now().Add(c.timeout)); err != nil {
		return 0, err
	}
	return c.Conn.Read(b)
}

// Write also extends a Read that began while the connection was idle.
func (c *idleTimeoutConn) Write(b []byte) (int, error) {
	if err := c.SetDeadline(time.Now().Add(c.timeout)); err != nil {
		return 0, err
	}
	return c.Conn.Write(b)
}
