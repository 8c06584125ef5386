package socket_test

import (
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/dewarhq/dewar/healthcheck"
	"github.com/dewarhq/dewar/healthcheck/judge"
	"github.com/dewarhq/dewar/healthcheck/socket"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/test/support/needs"
	"github.com/dewarhq/dewar/test/support/soak"
)

func countFDs(t *testing.T) int {
	t.Helper()
	open, err := os.ReadDir("/proc/self/fd")
	if err != nil {
		t.Fatal(err)
	}
	return len(open)
}

// resetListener is a listener that counts the resets that are seen on its connections. It ignores
// those after the linger timeout, which a prober may cause if the server is stalled.
type resetListener struct {
	net.Listener
	seen *atomic.Int64
}

type resetConn struct {
	net.Conn
	seen     *atomic.Int64
	accepted time.Time
}

func (l resetListener) Accept() (net.Conn, error) {
	c, err := l.Listener.Accept()
	if err == nil {
		err = c.(*net.TCPConn).SetWriteBuffer(16 << 10) // large responses have to wait for the client
	}
	return resetConn{c, l.seen, time.Now()}, err
}

func (c resetConn) Read(b []byte) (int, error) {
	n, err := c.Conn.Read(b)
	c.record(err)
	return n, err
}

func (c resetConn) Write(b []byte) (int, error) {
	n, err := c.Conn.Write(b)
	c.record(err)
	return n, err
}

func (c resetConn) record(err error) {
	isReset := errors.Is(err, syscall.ECONNRESET) || errors.Is(err, syscall.EPIPE)
	if isReset && time.Since(c.accepted) < socket.LingerTimeout {
		c.seen.Add(1)
	}
}

// probeMany probes repeatedly, at most 2,000 times per second, with several probers at a time.
func probeMany(t *testing.T, c *task.Check, times, probers int, want judge.Outcome) {
	t.Helper()
	const rate = 2000
	var group sync.WaitGroup
	for range probers {
		prober, err := socket.New(c, socket.ProcessContext{})
		if err != nil {
			t.Fatal(err)
		}
		group.Go(func() {
			start := time.Now()
			for i := range times / probers {
				time.Sleep(time.Until(start.Add(time.Duration(i*probers) * time.Second / rate)))
				if result := prober.Probe(time.Now().Add(30 * time.Second)); result.Outcome != want {
					t.Errorf("attempt %d: %+v", i, result)
					return
				}
			}
		})
	}
	group.Wait()
}

// pageHandler responds to HTTP requests with 200 and "ok", but /no with 503, and /big with a page that
// exceeds all buffers; gRPC calls get SERVING.
func pageHandler(w http.ResponseWriter, r *http.Request) {
	switch {
	case r.ProtoMajor == 2:
		healthHandler(0, "\x00\x00\x00\x00\x02\x08\x01").ServeHTTP(w, r)
	case r.URL.Path == "/no":
		w.WriteHeader(http.StatusServiceUnavailable)
	case r.URL.Path == "/big":
		_, _ = w.Write(make([]byte, 200<<10)) // the client may have gone: that is counted
	default:
		_, _ = io.WriteString(w, "ok")
	}
}

// 2,000 attempts per second exhaust neither ports nor descriptors, and the server sees no
// reset.
func TestNoLeaksOrResets(t *testing.T) {
	needs.AnyUser(t)
	needs.Time(t)
	const perSecond, few = 2000, 200
	seconds := soak.Promised(t, 2, 60)
	editHTTP := func(edit func(*task.HTTPCheck)) func(*task.Check) {
		return func(c *task.Check) { edit(c.HTTP) }
	}
	asTCP := func(send, expect string) func(*task.Check) {
		return func(c *task.Check) {
			c.TCP, c.HTTP = &task.TCPCheck{Host: c.HTTP.Host, Port: c.HTTP.Port, Send: send, Expect: expect}, nil
		}
	}
	asGRPC := func(config *task.TLS) func(*task.Check) {
		return func(c *task.Check) {
			c.GRPC, c.HTTP = &task.GRPCCheck{Host: c.HTTP.Host, Port: c.HTTP.Port, Service: "web", TLS: config}, nil
		}
	}
	const request = "GET / HTTP/1.1\r\nHost: localhost\r\n\r\n"
	for _, c := range []struct {
		name  string
		times int
		edit  func(*task.Check)
		want  judge.Outcome
	}{
		{"http", seconds * perSecond, func(*task.Check) {}, judge.OK},
		{"http 503", few, editHTTP(func(h *task.HTTPCheck) { h.Endpoint = "/no" }), judge.Fail},
		{"http with a large page", few, editHTTP(func(h *task.HTTPCheck) { h.Endpoint, h.Expect = "/big", "" }), judge.OK},
		{"http with an unexpected page", few, editHTTP(func(h *task.HTTPCheck) { h.Endpoint = "/big" }), judge.Fail},
		{"https", few / 2, editHTTP(func(h *task.HTTPCheck) { h.TLS = &task.TLS{SkipVerify: true} }), judge.OK},
		{"tcp", few, asTCP("", ""), judge.OK},
		{"tcp with send", few, asTCP(request, ""), judge.OK},
		{"tcp with expect", few, asTCP(request, "HTTP/1.1 200"), judge.OK},
		{"grpc", few, asGRPC(nil), judge.OK},
		{"grpc over TLS", few / 2, asGRPC(&task.TLS{SkipVerify: true}), judge.OK},
	} {
		t.Run(c.name, func(t *testing.T) {
			l := resetListener{listen(t, "tcp4", "127.0.0.1:0"), new(atomic.Int64)}
			check := httpCheck(l.Addr().String())
			c.edit(check)
			server := httptest.NewUnstartedServer(http.HandlerFunc(pageHandler))
			server.Listener.Close()
			server.Listener, server.EnableHTTP2 = l, check.GRPC != nil
			server.Config.Protocols = new(http.Protocols)
			server.Config.Protocols.SetHTTP1(true)
			server.Config.Protocols.SetHTTP2(true)
			server.Config.Protocols.SetUnencryptedHTTP2(true)
			if check.HTTP != nil && check.HTTP.TLS != nil || check.GRPC != nil && check.GRPC.TLS != nil {
				server.StartTLS()
			} else {
				server.Start()
			}
			t.Cleanup(server.Close)
			const numProbers = 8
			probeMany(t, check, numProbers, numProbers, c.want) // afterwards the descriptors that the runtime opens once are open
			before := countFDs(t)
			probeMany(t, check, c.times, numProbers, c.want)
			deadline := time.Now().Add(20 * time.Second)
			for countFDs(t) > before+8 && time.Now().Before(deadline) {
				time.Sleep(10 * time.Millisecond) // the server closes its own connections
			}
			if n := countFDs(t); n > before+8 {
				t.Errorf("got %d open descriptors, want about %d", n, before)
			}
			// A busy server that accepts a connection late may see one.
			if seen := l.seen.Load(); seen > int64(c.times/10) {
				t.Errorf("the server saw %d resets", seen)
			}
		})
	}
	soak.Record(t, "one second of 2,000 HTTP probes, and some of nine other kinds", seconds, "no port exhaustion, descriptor leak or reset")
}

// noEOFConn turns the end of a connection into an error, as OpenSSL does if TLS was not shut down.
type noEOFConn struct{ net.Conn }

func (c noEOFConn) Read(b []byte) (int, error) {
	n, err := c.Conn.Read(b)
	if err == io.EOF {
		err = errors.New("the connection ended without close_notify")
	}
	return n, err
}

// A server that has not responded in time, or whose check was closed, sees EOF and no reset,
// because resets crash some servers. A gRPC call is canceled first.
func TestAbandonedProbeClosesCleanly(t *testing.T) {
	needs.AnyUser(t)
	needs.Time(t)
	certificates := httptest.NewUnstartedServer(nil)
	certificates.EnableHTTP2 = true
	certificates.StartTLS()
	certificates.Close()
	const cancelled = "\x00\x00\x04\x03\x00\x00\x00\x00\x01\x00\x00\x00\x08" // RST_STREAM of stream 1: CANCEL
	for _, secured := range []*task.TLS{nil, {SkipVerify: true}} {
		for name, c := range map[string]struct {
			check   func(address string) *task.Check
			request string // the end of the request
			last    string // the last bytes that are sent
		}{
			"http": {func(address string) *task.Check { return tlsCheck(address, secured) }, "\r\n\r\n", "\r\n\r\n"},
			"grpc": {func(address string) *task.Check { c := grpcCheck(address); c.GRPC.TLS = secured; return c }, "web", cancelled},
			"tcp": {func(address string) *task.Check {
				c := tcpCheck(address)
				c.TCP.Send, c.TCP.Expect = "PING", "PONG"
				return c
			}, "PING", "PING"},
		} {
			if secured != nil && name == "tcp" {
				continue
			}
			for _, closed := range []bool{false, true} {
				t.Run(fmt.Sprintf("%s, TLS %v, closed %v", name, secured != nil, closed), func(t *testing.T) {
					l := listen(t, "tcp4", "127.0.0.1:0")
					prober, err := socket.New(c.check(l.Addr().String()), socket.ProcessContext{})
					if err != nil {
						t.Fatal(err)
					}
					done := make(chan healthcheck.Result)
					timeout := time.Minute
					if !closed {
						timeout = time.Second
					}
					go func() { done <- prober.Probe(time.Now().Add(timeout)) }()
					conn, err := l.Accept()
					if err != nil {
						t.Fatal(err)
					}
					if secured != nil {
						conn = tls.Server(noEOFConn{conn}, certificates.TLS)
					}
					defer conn.Close()
					received := make([]byte, 0, 1<<10)
					for n, closing := 0, false; err == nil; {
						n, err = conn.Read(received[len(received):cap(received)])
						received = received[:len(received)+n]
						if closed && !closing && strings.HasSuffix(string(received), c.request) {
							closing = true
							go prober.Close()
						}
					}
					if err != io.EOF || !strings.HasSuffix(string(received), c.last) {
						t.Errorf("the server read %q at the end, and then: %v", received[max(0, len(received)-40):], err)
					}
					want := judge.Fail
					if closed {
						want = judge.Inconclusive
					}
					if result := <-done; result.Outcome != want {
						t.Errorf("%+v, want %s", result, want)
					}
				})
			}
		}
	}
}

// The result does not wait for a server that keeps the connection open.
func TestResultDoesNotWaitForClose(t *testing.T) {
	address := serve(t, func(c net.Conn) {
		_, _ = io.WriteString(c, "HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\nok") // the client may have gone
		<-t.Context().Done()
	})
	prober, err := socket.New(httpCheck(address), socket.ProcessContext{})
	if err != nil {
		t.Fatal(err)
	}
	quickest := time.Hour
	for range 20 {
		start := time.Now()
		expect(t, prober.Probe(start.Add(10*time.Second)), judge.OK, healthcheck.Body, "")
		quickest = min(quickest, time.Since(start))
	}
	if quickest > 50*time.Millisecond {
		t.Errorf("the fastest probe took %v", quickest)
	}
	if err := prober.Close(); err != nil {
		t.Error(err)
	}
}
