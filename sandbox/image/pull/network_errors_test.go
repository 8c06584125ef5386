//go:build linux

package pull

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"sync/atomic"
	"testing"

	"golang.org/x/net/http2"

	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/test/support/needs"
)

// newHTTP2Endpoint returns an endpoint whose server responds to each request by calling respond, and
// then closes the connection.
func newHTTP2Endpoint(t *testing.T, respond func(f *http2.Framer, stream uint32) error) *endpoint {
	server := httptest.NewUnstartedServer(nil)
	server.TLS = &tls.Config{NextProtos: []string{http2.NextProtoTLS}}
	server.Config.TLSNextProto = map[string]func(*http.Server, *tls.Conn, http.Handler){
		http2.NextProtoTLS: func(_ *http.Server, conn *tls.Conn, _ http.Handler) {
			// Errors show in the client's result.
			_, _ = io.CopyN(io.Discard, conn, int64(len(http2.ClientPreface)))
			framer := http2.NewFramer(conn, conn)
			_ = framer.WriteSettings()
			for {
				frame, err := framer.ReadFrame()
				if err != nil {
					return
				}
				if header := frame.Header(); header.Type == http2.FrameHeaders {
					_ = respond(framer, header.StreamID)
					_ = conn.CloseWrite()
				}
			}
		},
	}
	server.StartTLS()
	t.Cleanup(server.Close)
	roots := x509.NewCertPool()
	roots.AddCert(server.Certificate())
	host := server.Listener.Addr().String()
	transport := newGuardedTransport(host, roots, allowList{})
	transport.next.DisableKeepAlives = true
	return &endpoint{host: host, schemes: []string{"https", "http"}, transport: transport}
}

// checkFirstRequests checks how a download and a pull from e fail.
func checkFirstRequests(t *testing.T, e *endpoint, wantText string, wantTransient bool) {
	t.Helper()
	download := &artifactDownload{url: "https://" + e.host + "/a.jar"}
	_, pullErr := e.connect(t.Context())
	for name, err := range map[string]error{"download": download.attempt(t.Context(), e), "pull": pullErr} {
		if err == nil || !strings.Contains(err.Error(), wantText) || isTransient(err) != wantTransient {
			t.Errorf("%s: got %v (transient: %t), want %q (transient: %t)", name, err, isTransient(err), wantText, wantTransient)
		}
	}
}

// These errors are recognized by their text, which a new version of Go may change.
func TestHTTP2Errors(t *testing.T) {
	for name, c := range map[string]struct {
		respond   func(f *http2.Framer, stream uint32) error
		text      string
		transient bool
	}{
		"reset stream": {
			respond:   func(f *http2.Framer, stream uint32) error { return f.WriteRSTStream(stream, http2.ErrCodeInternal) },
			text:      "INTERNAL_ERROR",
			transient: true,
		},
		"GOAWAY after the request": {
			respond:   func(f *http2.Framer, stream uint32) error { return f.WriteGoAway(stream, http2.ErrCodeNo, nil) },
			text:      "GOAWAY",
			transient: true,
		},
		"GOAWAY that rejects the request": {
			respond:   func(f *http2.Framer, _ uint32) error { return f.WriteGoAway(0, http2.ErrCodeEnhanceYourCalm, nil) },
			text:      "GOAWAY",
			transient: true,
		},
		"demand for HTTP/1.1": {
			respond: func(f *http2.Framer, stream uint32) error {
				return f.WriteRSTStream(stream, http2.ErrCodeHTTP11Required)
			},
			text: "HTTP_1_1_REQUIRED",
		},
		"response without a status": {
			respond: func(f *http2.Framer, stream uint32) error {
				const acceptEncoding = 0x80 | 16 // an entry of HPACK's static table
				return f.WriteHeaders(http2.HeadersFrameParam{StreamID: stream, BlockFragment: []byte{acceptEncoding}, EndHeaders: true})
			},
			text: "malformed response",
		},
	} {
		t.Run(name, func(t *testing.T) {
			e := newHTTP2Endpoint(t, c.respond)
			if !c.transient {
				e.schemes = []string{"https"} // the error of plain HTTP would replace this one
			}
			checkFirstRequests(t, e, c.text, c.transient)
		})
	}
}

// net/http repeats these requests by itself, each time on a new connection.
func TestRejectedRequestIsNotRepeatedForever(t *testing.T) {
	for name, reject := range map[string]func(f *http2.Framer, stream uint32) error{
		"PROTOCOL_ERROR": func(f *http2.Framer, stream uint32) error { return f.WriteRSTStream(stream, http2.ErrCodeProtocol) },
		"GOAWAY":         func(f *http2.Framer, _ uint32) error { return f.WriteGoAway(0, http2.ErrCodeNo, nil) },
	} {
		for kind, request := range map[string]func(ctx context.Context, e *endpoint) error{
			"download": func(ctx context.Context, e *endpoint) error {
				return (&artifactDownload{url: "https://" + e.host + "/a.jar"}).attempt(ctx, e)
			},
			"pull": func(ctx context.Context, e *endpoint) error {
				_, err := e.connect(ctx)
				return err
			},
		} {
			t.Run(name+"/"+kind, func(t *testing.T) {
				const maxRequests = 12 // five attempts must stay below 60 requests
				ctx, cancel := context.WithCancel(t.Context())
				defer cancel()
				var requests atomic.Int32
				e := newHTTP2Endpoint(t, func(f *http2.Framer, stream uint32) error {
					if requests.Add(1) > maxRequests {
						cancel()
					}
					return reject(f, stream)
				})
				if err := request(ctx, e); ctx.Err() != nil || !isTransient(err) {
					t.Errorf("after %d requests: %v; want a transient error after at most %d", requests.Load(), err, maxRequests)
				}
			})
		}
	}
}

// The limit on connections is for each request, not for a chain of redirects or for an endpoint.
func TestRedirectsMayEachOpenConnection(t *testing.T) {
	const redirects = maxDials + 2
	var requests atomic.Int32
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Connection", "close")
		if requests.Add(1) <= redirects {
			http.Redirect(w, r, "/next", http.StatusFound)
		}
	}))
	defer server.Close()
	host := server.Listener.Addr().String()
	e := &endpoint{host: host, transport: newGuardedTransport(host, nil, allowList{})}
	response, err := (&artifactDownload{url: server.URL}).request(t.Context(), e, 0)
	if err != nil {
		t.Fatal(err)
	}
	defer response.Body.Close()
	if response.StatusCode != http.StatusOK {
		t.Errorf("got %s after %d requests", response.Status, requests.Load())
	}
}

func TestProxyErrors(t *testing.T) {
	for status, transient := range map[int]bool{
		http.StatusBadGateway:         true,
		http.StatusServiceUnavailable: true,
		http.StatusTooManyRequests:    true,
		http.StatusForbidden:          false,
		http.StatusProxyAuthRequired:  false,
	} {
		proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(status) }))
		defer proxy.Close()
		const host = "files.test"
		transport := newGuardedTransport(host, nil, allowList{})
		transport.next.Proxy = http.ProxyURL(must(url.Parse(proxy.URL)))
		e := &endpoint{host: host, schemes: []string{"https"}, transport: transport}
		checkFirstRequests(t, e, http.StatusText(status), transient)
		if e.responded.Load() {
			t.Errorf("status %d from the proxy counts as a response of the server", status)
		}
	}
}

// tunnel serves a CONNECT request by connecting it to address.
func tunnel(w http.ResponseWriter, address string) {
	server := must(net.Dial("tcp", address))
	client, _, err := http.NewResponseController(w).Hijack()
	if err != nil {
		panic(err)
	}
	defer client.Close()
	// Errors show in the client's result.
	_, _ = io.WriteString(client, "HTTP/1.1 200 OK\r\n\r\n")
	go func() {
		defer server.Close()
		_, _ = io.Copy(server, client)
	}()
	_, _ = io.Copy(client, server)
}

func TestArtifactIsRetriedAfterProxyErrorAndReset(t *testing.T) {
	needs.Time(t)
	var requests atomic.Int32
	server := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if requests.Add(1) == 1 {
			panic(http.ErrAbortHandler) // resets the stream
		}
		serveArtifact(0, w, r)
	}))
	server.EnableHTTP2 = true
	server.StartTLS()
	defer server.Close()
	proxy := newArtifactHost(t, func(n int, w http.ResponseWriter, _ *http.Request) {
		if n == 1 {
			w.WriteHeader(http.StatusServiceUnavailable)
			return
		}
		tunnel(w, server.Listener.Addr().String())
	})
	certificate := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw})
	proxy.env = []string{"HTTPS_PROXY=" + proxy.server.URL, "SSL_CERT_FILE=" + writeFile(t, t.TempDir()+"/ca.pem", string(certificate))}
	proxy.install(proxy.launch("www", task.Artifact{URL: "https://example.com/a.jar"})) // the name in the certificate
	if n := requests.Load(); n != 2 {
		t.Errorf("the server got %d requests, want 2", n)
	}
}
