package socket_test

import (
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/dewarhq/dewar/healthcheck/judge"
	"github.com/dewarhq/dewar/healthcheck/socket"
	"github.com/dewarhq/dewar/task"
)

var following = socket.ProcessContext{FollowRedirects: true}

// serveRedirect starts a server on which /health redirects to location, in which PORT stands for the
// server's port. /hops/N takes N redirects to reach /good, and /get accepts only that method.
func serveRedirect(t *testing.T, status int, location string) (address string) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		hops, _ := strconv.Atoi(strings.TrimPrefix(r.URL.Path, "/hops/"))
		switch {
		case r.URL.Path == "/health":
			port := r.Context().Value(http.LocalAddrContextKey).(*net.TCPAddr).Port
			w.Header().Set("Location", strings.ReplaceAll(location, "PORT", strconv.Itoa(port)))
			w.WriteHeader(status)
		case hops > 1:
			http.Redirect(w, r, strconv.Itoa(hops-1), http.StatusFound)
		case hops == 1:
			http.Redirect(w, r, "/good", http.StatusFound)
		case r.URL.Path == "/good", r.URL.Path == "/get" && r.Method == http.MethodGet:
			fmt.Fprint(w, "ok")
		case r.URL.Path == "/slow":
			<-r.Context().Done()
		default:
			w.WriteHeader(http.StatusInternalServerError)
		}
	}))
	t.Cleanup(server.Close)
	return server.Listener.Addr().String()
}

func TestFollowRedirects(t *testing.T) {
	host := func(name string) func(*task.HTTPCheck) {
		return func(h *task.HTTPCheck) { h.Headers = map[string]string{"host": name} }
	}
	post := func(h *task.HTTPCheck) { h.Method = http.MethodPost }
	const broken = "HTTP status 500 after a redirect to /bad"
	for _, c := range []struct {
		name     string
		status   int
		location string
		edit     func(*task.HTTPCheck)
		code     int    // of the response that is judged
		reason   string // empty if the probe passes
	}{
		{"to a working page", 301, "/good", nil, 200, ""},
		{"to a broken page", 301, "/bad?token=secret", nil, 500, broken},
		{"relative", 302, "bad", nil, 500, broken},
		{"space in the query", 302, "/bad?a b", nil, 500, broken},
		{"absolute", 308, "http://127.0.0.1:PORT/bad", nil, 500, broken},
		{"address of localhost", 301, "http://127.0.0.1:PORT/bad", func(h *task.HTTPCheck) { h.Host = "localhost" }, 500, broken},
		{"name in the header", 301, "http://Shop.example/bad", host("shop.example"), 500, broken},
		{"port added to the header", 301, "http://shop.example:PORT/bad", host("shop.example"), 500, broken},
		{"default port dropped", 301, "http://shop.example/bad", host("shop.example:80"), 500, broken},
		{"other host", 301, "http://login.example:PORT/bad", host("shop.example"), 301, ""},
		{"other port", 301, "http://127.0.0.1/bad", nil, 301, ""},
		{"other scheme", 301, "https://127.0.0.1:PORT/bad", nil, 301, ""},
		{"no location", 301, "", nil, 301, ""},
		{"invalid location", 301, "http://[", nil, 301, ""},
		{"not a redirect", 304, "/bad", nil, 304, ""},
		{"ten redirects", 302, "/hops/9", nil, 200, ""},
		{"eleven redirects", 302, "/hops/10", nil, 302, "HTTP status 302 after 10 redirects"},
		{"loop", 307, "/health", nil, 307, "after 10 redirects"},
		{"expected redirect", 301, "/bad", func(h *task.HTTPCheck) { h.Code = 301 }, 301, ""},
		{"expected status", 301, "/good", func(h *task.HTTPCheck) { h.Code = 200 }, 200, ""},
		{"expected body", 301, "/good", func(h *task.HTTPCheck) { h.Expect = "ready" }, 200, `expected "ready" after a redirect to /good`},
		{"POST becomes GET", 303, "/get", post, 200, ""},
		{"POST stays", 307, "/get", post, 500, "after a redirect to /get"},
	} {
		t.Run(c.name, func(t *testing.T) {
			check := httpCheck(serveRedirect(t, c.status, c.location))
			check.HTTP.Expect = ""
			if c.edit != nil {
				c.edit(check.HTTP)
			}
			result := probeIn(t, check, following, 10*time.Second)
			outcome := judge.OK
			if c.reason != "" {
				outcome = judge.Fail
			}
			expect(t, result, outcome, "", c.reason)
			if result.Code != c.code || strings.Contains(result.Reason, "secret") {
				t.Errorf("got status %d and reason %q, want status %d and no query", result.Code, result.Reason, c.code)
			}
		})
	}
}

func TestRedirectIsNotFollowedByDefault(t *testing.T) {
	check := httpCheck(serveRedirect(t, 301, "/bad"))
	check.HTTP.Expect = ""
	expect(t, probeOnce(t, check, 10*time.Second), judge.OK, "", "")
}

func TestTimeoutCoversRedirects(t *testing.T) {
	check := httpCheck(serveRedirect(t, 301, "/slow"))
	expect(t, probeIn(t, check, following, 200*time.Millisecond), judge.Fail, "", "time")
}

func TestRedirectReachesNoOtherServer(t *testing.T) {
	var contacted atomic.Bool
	other := serve(t, func(net.Conn) { contacted.Store(true) })
	check := httpCheck(serveRedirect(t, 302, "http://"+other+"/health"))
	check.HTTP.Expect = ""
	expect(t, probeIn(t, check, following, 10*time.Second), judge.OK, "", "")
	check.HTTP.Code = 200
	expect(t, probeIn(t, check, following, 10*time.Second), judge.Fail, "", "302")
	if contacted.Load() {
		t.Error("the other server was contacted")
	}
}
