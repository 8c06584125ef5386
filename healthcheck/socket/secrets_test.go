package socket_test

import (
	"io"
	"net"
	"net/http"
	"net/url"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/dewarhq/dewar/healthcheck/judge"
	"github.com/dewarhq/dewar/healthcheck/socket"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/task/mask"
	"github.com/dewarhq/dewar/test/support/leaky"
)

func withSecret(value string) socket.ProcessContext {
	return socket.ProcessContext{SecretsToMask: func() ([][]byte, bool) { return [][]byte{[]byte(value)}, true }}
}

func TestResultRevealsNothing(t *testing.T) {
	var response atomic.Value
	body := func() string { return response.Load().(string) }
	l := listen(t, "tcp4", "127.0.0.1:0")
	go http.Serve(l, http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { _, _ = io.WriteString(w, body()) }))
	tcp := tcpCheck(serve(t, func(c net.Conn) { _, _ = io.WriteString(c, body()) }))
	tcp.TCP.Send = "\r\n"
	tcp.TCP.Expect = strings.Repeat("x", 4096)
	grpc := grpcCheckFor(t, http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "application/grpc")
		w.Header().Set("Grpc-Status", "14")
		w.Header().Set("Grpc-Message", url.PathEscape(body()[:min(len(body()), 2000)]))
	}))
	checks := []*task.Check{httpCheck(l.Addr().String()), tcp, grpc}
	rapid.Check(t, func(rt *rapid.T) {
		log := leaky.Draw(rt)
		response.Store(log.Text)
		result := probeIn(t, checks[rapid.IntRange(0, len(checks)-1).Draw(rt, "check")], withSecret(log.Secret), 10*time.Second)
		leaky.Check(rt, "the reason", result.Reason)
		leaky.Check(rt, "the excerpt", result.Excerpt)
	})
}

func TestPassingProbeNeedsNoSecrets(t *testing.T) {
	const value = "kettle-4471"
	web := httpCheck(serveRaw(t, "HTTP/1.1 200 OK\r\n\r\n"+value))
	web.HTTP.Expect = value
	tcp := tcpCheck(serve(t, func(c net.Conn) { _, _ = io.WriteString(c, value) }))
	tcp.TCP.Send = "\r\n"
	tcp.TCP.Expect = value
	process := socket.ProcessContext{SecretsToMask: func() ([][]byte, bool) {
		t.Error("a passing probe has read the secrets")
		return nil, true
	}}
	for _, c := range []*task.Check{web, tcp} {
		if result := probeIn(t, c, process, 10*time.Second); result.Outcome != judge.OK || result.Excerpt != "" {
			t.Errorf("got %+v, want a success without an excerpt", result)
		}
	}
}

func TestResponseIsWithheldWithoutAllSecrets(t *testing.T) {
	check := httpCheck(serveRaw(t, "HTTP/1.1 500 Internal Server Error\r\n\r\nwrong password kettle-4471"))
	process := socket.ProcessContext{SecretsToMask: func() ([][]byte, bool) { return nil, false }}
	result := probeIn(t, check, process, 10*time.Second)
	if result.Excerpt != mask.Withheld || !strings.Contains(result.Reason, "500") {
		t.Errorf("got %+v, want the status without the body", result)
	}
}

func TestInvalidResponseRevealsNothing(t *testing.T) {
	const value = "plum-kettle-4471"
	for _, response := range []string{
		"ERR bad password " + value,
		"ERR " + strings.Repeat(".", 45) + value, // the cut is within the value
		"HTTP/1.1 " + value,
		"HTTP/1.1 200 OK\r\nContent-Length: " + value,
	} {
		result := probeIn(t, httpCheck(serveRaw(t, response+"\r\n\r\n")), withSecret(value), 10*time.Second)
		if result.Outcome != judge.Fail || !strings.Contains(result.Reason, "xxxxx") || strings.Contains(result.Reason, "plum") {
			t.Errorf("%q: got %+v, want a failure with a masked reason", response, result)
		}
	}
}
