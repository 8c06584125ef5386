package socket_test

import (
	"crypto/tls"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strconv"
	"testing"
	"time"

	"golang.org/x/net/http2"
	"golang.org/x/net/http2/hpack"

	"github.com/dewarhq/dewar/healthcheck"
	"github.com/dewarhq/dewar/healthcheck/judge"
	"github.com/dewarhq/dewar/task"
)

// healthHandler serves grpc.health.v1.Health/Check with a gRPC status code, and a message if
// that is 0.
func healthHandler(code int, message string) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		received, _ := io.ReadAll(r.Body)
		const web = "\x00\x00\x00\x00\x05\x0a\x03web"
		if r.URL.Path != "/grpc.health.v1.Health/Check" || r.Header.Get("Content-Type") != "application/grpc" || r.Header.Get("Grpc-Timeout") == "" || string(received) != web {
			code = 3
		}
		w.Header().Set("Content-Type", "application/grpc")
		w.Header().Set("Trailer", "Grpc-Status")
		if code == 0 {
			_, _ = io.WriteString(w, message)
		}
		w.Header().Set("Grpc-Status", strconv.Itoa(code))
	})
}

func grpcCheckFor(t testing.TB, h http.Handler) *task.Check {
	t.Helper()
	l := listen(t, "tcp4", "127.0.0.1:0")
	server := &http.Server{Handler: h, Protocols: new(http.Protocols)}
	server.Protocols.SetUnencryptedHTTP2(true)
	t.Cleanup(func() { server.Close() })
	go server.Serve(l)
	return grpcCheck(l.Addr().String())
}

func grpcCheck(address string) *task.Check {
	h := httpCheck(address).HTTP
	return &task.Check{GRPC: &task.GRPCCheck{Host: h.Host, Port: h.Port, Service: "web"}}
}

func TestGRPC(t *testing.T) {
	status := func(s byte) string { return "\x00\x00\x00\x00\x02\x08" + string(s) }
	for _, c := range []struct {
		code    int
		message string
		outcome judge.Outcome
		reason  string
	}{
		{0, status(1), judge.OK, ""},
		{0, status(0), judge.Fail, "UNKNOWN"},
		{0, status(2), judge.Fail, "NOT_SERVING"},
		{0, status(3), judge.Fail, "SERVICE_UNKNOWN"},
		{0, "\x00\x00\x00\x00\x00", judge.Fail, "UNKNOWN"}, // a zero value is not encoded
		{0, status(9), judge.Fail, "HealthCheckResponse"},
		{0, "\x00\x00\x00\x00\x09\x08\x01", judge.Fail, "HealthCheckResponse"},
		{0, "", judge.Fail, "HealthCheckResponse"},
		{1, "", judge.Fail, "CANCELLED"}, {2, "", judge.Fail, "UNKNOWN"}, {3, "", judge.Fail, "INVALID_ARGUMENT"},
		{4, "", judge.Fail, "DEADLINE_EXCEEDED"}, {5, "", judge.Fail, "NOT_FOUND"}, {6, "", judge.Fail, "ALREADY_EXISTS"},
		{7, "", judge.Fail, "PERMISSION_DENIED"}, {8, "", judge.Fail, "RESOURCE_EXHAUSTED"}, {9, "", judge.Fail, "FAILED_PRECONDITION"},
		{10, "", judge.Fail, "ABORTED"}, {11, "", judge.Fail, "OUT_OF_RANGE"},
		{12, "", judge.Misconfigured, "grpc.health.v1.Health"},
		{13, "", judge.Fail, "INTERNAL"}, {14, "", judge.Fail, "UNAVAILABLE"}, {15, "", judge.Fail, "DATA_LOSS"},
		{16, "", judge.Fail, "UNAUTHENTICATED"}, {17, "", judge.Fail, "17"},
	} {
		t.Run(fmt.Sprintf("%d %q", c.code, c.message), func(t *testing.T) {
			t.Parallel()
			expect(t, probeOnce(t, grpcCheckFor(t, healthHandler(c.code, c.message)), 10*time.Second), c.outcome, "", c.reason)
		})
	}
	hung := grpcCheckFor(t, http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) { <-r.Context().Done() }))
	expectTimeout(t, hung, healthcheck.Headers)
	silent := grpcCheck(listen(t, "tcp4", "127.0.0.1:0").Addr().String())
	expectTimeout(t, silent, healthcheck.Headers)
}

func TestGRPCOverTLS(t *testing.T) {
	address, ca := serveTLS(t, healthHandler(0, "\x00\x00\x00\x00\x02\x08\x01"), true)
	check := grpcCheck(address)
	check.GRPC.TLS = &task.TLS{CA: ca}
	expect(t, probeOnce(t, check, 10*time.Second), judge.OK, "", "")
	check.GRPC.TLS = &task.TLS{CA: ca, ServerName: "wrong.test"}
	expect(t, probeOnce(t, check, 10*time.Second), judge.Fail, "", "untrusted")
}

func TestGRPCOverTLSSendsSchemeHTTPS(t *testing.T) {
	serving := healthHandler(0, "\x00\x00\x00\x00\x02\x08\x01")
	requireHTTPS := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.TLS == nil {
			panic(http.ErrAbortHandler) // resets the stream
		}
		serving.ServeHTTP(w, r)
	})
	server := httptest.NewUnstartedServer(nil)
	server.TLS = &tls.Config{NextProtos: []string{http2.NextProtoTLS}}
	server.Config.TLSNextProto = map[string]func(*http.Server, *tls.Conn, http.Handler){
		http2.NextProtoTLS: func(_ *http.Server, conn *tls.Conn, _ http.Handler) {
			//lint:ignore SA1019 unlike an http.Server, it sets Request.TLS only for the scheme https
			new(http2.Server).ServeConn(conn, &http2.ServeConnOpts{Handler: requireHTTPS})
		},
	}
	server.StartTLS()
	t.Cleanup(server.Close)
	check := grpcCheck(server.Listener.Addr().String())
	check.GRPC.TLS = &task.TLS{SkipVerify: true}
	expect(t, probeOnce(t, check, 10*time.Second), judge.OK, "", "")
}

// A call without TLS has the scheme http. If the server resets it, that is the probe's result.
func TestGRPCReportsResetStream(t *testing.T) {
	l := listen(t, "tcp4", "127.0.0.1:0")
	schemes := make(chan string, 1)
	go func() {
		defer close(schemes)
		conn, err := l.Accept()
		if err != nil {
			return
		}
		defer conn.Close()
		// Errors show in the probe's result.
		_, _ = io.CopyN(io.Discard, conn, int64(len(http2.ClientPreface)))
		framer := http2.NewFramer(conn, conn)
		framer.ReadMetaHeaders = hpack.NewDecoder(4096, nil)
		_ = framer.WriteSettings()
		for {
			frame, err := framer.ReadFrame()
			if err != nil {
				return
			}
			if headers, ok := frame.(*http2.MetaHeadersFrame); ok {
				schemes <- headers.PseudoValue("scheme")
				_ = framer.WriteRSTStream(headers.StreamID, http2.ErrCodeRefusedStream)
				_, _ = io.Copy(io.Discard, conn)
			}
		}
	}()
	expect(t, probeOnce(t, grpcCheck(l.Addr().String()), 10*time.Second), judge.Fail, healthcheck.Headers, "REFUSED_STREAM")
	if scheme := <-schemes; scheme != "http" {
		t.Errorf("scheme %q, want http", scheme)
	}
}
