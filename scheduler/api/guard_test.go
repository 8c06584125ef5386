package api

import (
	"bufio"
	"errors"
	"io"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/dewarhq/dewar/scheduler/api/v1"
	"github.com/dewarhq/dewar/scheduler/core"
)

// The API listens on other addresses than loopback only if it is protected, or if the
// configuration says that this is intended.
func TestListenElsewhere(t *testing.T) {
	tokens := filepath.Join(t.TempDir(), "tokens")
	if err := os.WriteFile(tokens, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	for _, bad := range []struct {
		Config
		says string
	}{
		{Config{Listen: "0.0.0.0:0"}, "without tokens"},
		{Config{Listen: ":0"}, "without tokens"},
		{Config{Listen: "0.0.0.0:0", Tokens: tokens}, "without TLS"},
		{Config{Listen: "8081"}, "host:port"},
		{Config{Cert: "cert.pem"}, "its key"},
		{Config{Cert: "missing.pem", Key: "missing.pem", Listen: "127.0.0.1:0"}, "certificate"},
		{Config{Tokens: "missing", Listen: "127.0.0.1:0"}, "missing"},
	} {
		if _, err := Listen(bad.Config); err == nil || !strings.Contains(err.Error(), bad.says) {
			t.Errorf("%+v: %v, want %q", bad.Config, err, bad.says)
		}
	}
}

func TestTokenFile(t *testing.T) {
	sum := "sha256:" + strings.Repeat("0f", 32)
	for text, says := range map[string]string{
		"alice admin " + sum + " # a comment\n\n# another": "",
		"alice admin":                             "line 1 has 2 words",
		"\nalice boss " + sum:                     `line 2: "boss" is no role`,
		"alice nobody " + sum:                     "no role",
		"alice read " + sum[:20]:                  "the token of alice",
		"alice read " + sum + "00":                "the token of alice",
		"alice read " + sum + "\nbob read " + sum: "line 2: bob has the token of alice",
	} {
		if _, err := parseTokens([]byte(text)); (err == nil) != (says == "") || err != nil && !strings.Contains(err.Error(), says) {
			t.Errorf("%q: %v, want %q", text, err, says)
		}
	}
}

// A token file that every user can write is refused, because any of them could add a
// token.
func TestTokenFileOfEverybody(t *testing.T) {
	path := filepath.Join(t.TempDir(), "tokens")
	if err := errors.Join(os.WriteFile(path, nil, 0o600), os.Chmod(path, 0o666)); err != nil {
		t.Fatal(err)
	}
	if _, _, err := (&tokens{path: path}).whose(""); err == nil || !strings.Contains(err.Error(), "chmod go-w "+path) {
		t.Error(err)
	}
}

// The name of the scheme is case-insensitive.
func TestBearer(t *testing.T) {
	for header, want := range map[string]string{
		"Bearer abc": "abc", "bearer abc": "abc", "BEARER  abc ": "abc", "": "", "Bearer": "", "abc": "", "Basic abc": "", "Bearerabc": "",
	} {
		if got := bearer(header); got != want {
			t.Errorf("%q: %q, want %q", header, got, want)
		}
	}
}

// Web pages in a browser can send requests to the loopback interface: from another site,
// or through a DNS name that points there. Both are refused.
func TestWebPages(t *testing.T) {
	w := serve(t, Config{})
	if code := w.ask("POST", "/v1/jobs", aJob("web", 1), nil, "Sec-Fetch-Site", "cross-site"); code != http.StatusForbidden {
		t.Errorf("another site's request: %d", code)
	}
	r, err := http.NewRequest("GET", w.url+"/v1/jobs", nil)
	if err != nil {
		t.Fatal(err)
	}
	r.Host = "evil.example"
	answer, err := http.DefaultClient.Do(r)
	if err != nil {
		t.Fatal(err)
	}
	answer.Body.Close()
	if answer.StatusCode != http.StatusMisdirectedRequest {
		t.Errorf("by the name of another: %d", answer.StatusCode)
	}
}

func TestStanding(t *testing.T) {
	w := serve(t, Config{})
	w.must("POST", "/v1/jobs", aJob("web", 3), nil)
	var h v1.Health
	if w.must("GET", "/health", "", &h); h.Status != "ok" || !h.Leader {
		t.Errorf("health: %+v", h)
	}
	w.must("GET", "/leader", "", &h)
	answer, err := http.Get(w.url + "/metrics")
	if err != nil {
		t.Fatal(err)
	}
	defer answer.Body.Close()
	text, err := io.ReadAll(answer.Body)
	if err != nil {
		t.Fatal(err)
	}
	for _, line := range []string{
		"dewar_scheduler_leader 1", "dewar_scheduler_jobs 1", `dewar_scheduler_instances{status="PENDING"} 3`,
		`dewar_scheduler_requests_total{code="200",method="POST",path="/v1/jobs"} 1`,
	} {
		if !strings.Contains(string(text), line+"\n") {
			t.Errorf("the metrics have no %s", line)
		}
	}
	if err := w.store.Close(); err != nil {
		t.Fatal(err)
	}
	if code := w.ask("GET", "/health", "", &h); code != http.StatusServiceUnavailable || !strings.Contains(h.Status, "closed") {
		t.Errorf("health without a store: %d %+v", code, h)
	}
	if code := w.ask("POST", webPath+"/scale", `{"instances": 2}`, nil); code != http.StatusServiceUnavailable {
		t.Errorf("a change without a store: %d", code)
	}
}

// The stream begins after a cursor, and contains only events of matching jobs. If events
// are missing, it is refused.
func TestEvents(t *testing.T) {
	w := serve(t, Config{})
	w.must("POST", "/v1/jobs", aJob("web", 1), nil)
	w.must("POST", "/v1/jobs", aJob("other", 1), nil)
	r, err := http.NewRequestWithContext(t.Context(), "GET", w.url+"/v1/events?job=*/*/other", nil)
	if err != nil {
		t.Fatal(err)
	}
	r.Header.Set("Last-Event-ID", "0")
	answer, err := http.DefaultClient.Do(r)
	if err != nil {
		t.Fatal(err)
	}
	defer answer.Body.Close()
	lines := bufio.NewScanner(answer.Body)
	read := func() string {
		if !lines.Scan() {
			t.Fatal(lines.Err())
		}
		return lines.Text()
	}
	if id, data := read(), read(); id != "id: 2" || !strings.HasPrefix(data, `data: {"cursor":"2"`) || !strings.Contains(data, "www/prod/other") {
		t.Errorf("the first event: %s\n%s", id, data)
	}
	read()
	w.must("POST", webPath+"/kill", "{}", nil)
	if id, end := read(), read(); id != "id: 3" || end != "" {
		t.Errorf("of another job's event only the cursor is told: %q %q", id, end)
	}
	var backup strings.Builder
	if err := w.store.Backup(&backup); err != nil {
		t.Fatal(err)
	}
	w.must("PUT", "/v1/cluster/backup", backup.String(), nil)
	var gone v1.Refusal
	if code := w.ask("GET", "/v1/events?after=1", "", &gone); code != http.StatusGone || gone.Field != "after" {
		t.Errorf("events before a restore: %d %+v", code, gone)
	}
	if code := w.ask("GET", "/v1/events?after=1000000", "", &gone); code != http.StatusGone {
		t.Errorf("events after a cursor that there never was: %d %+v", code, gone)
	}
}

// An incomplete body changes nothing.
func TestHalfABody(t *testing.T) {
	w := serve(t, Config{})
	w.must("POST", "/v1/jobs", aJob("web", 1), nil)
	conn, err := net.Dial("tcp", strings.TrimPrefix(w.url, "http://"))
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	if _, err := io.WriteString(conn, "POST "+webPath+"/kill HTTP/1.1\r\nHost: localhost\r\nContent-Length: 30\r\n\r\n{}"); err != nil {
		t.Fatal(err)
	}
	if err := conn.(*net.TCPConn).CloseWrite(); err != nil {
		t.Fatal(err)
	}
	if err := conn.SetReadDeadline(time.Now().Add(20 * time.Second)); err != nil {
		t.Fatal(err)
	}
	answer, err := http.ReadResponse(bufio.NewReader(conn), nil)
	if err != nil {
		t.Fatal(err)
	}
	answer.Body.Close()
	if answer.StatusCode != http.StatusBadRequest {
		t.Errorf("half a body: %d", answer.StatusCode)
	}
	w.store.View(func(s *core.State) {
		if inst := s.Instances[core.Slot{Job: "www/prod/web"}]; inst.Wanted != core.Runs {
			t.Errorf("it was done all the same: %+v", inst)
		}
	})
}

// Without a token nothing but a node's health and the description is given out under a foreign name.
func TestForeignName(t *testing.T) {
	tokens := filepath.Join(t.TempDir(), "tokens")
	if err := os.WriteFile(tokens, []byte("others read none\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, c := range []Config{{}, {Tokens: tokens}} {
		w := serve(t, c)
		for _, route := range routes {
			r, err := http.NewRequest(route.method, w.url+route.path, nil)
			if err != nil {
				t.Fatal(err)
			}
			r.Host = "localhost.other.test"
			answer, err := http.DefaultClient.Do(r)
			if err != nil {
				t.Fatal(err)
			}
			answer.Body.Close()
			want := http.StatusMisdirectedRequest
			switch {
			case route.path == "/health" || route.path == "/leader" || route.path == "/v1/openapi.json":
				want = http.StatusOK
			case c.Tokens != "" && route.may > Read:
				want = http.StatusUnauthorized
			}
			if answer.StatusCode != want {
				t.Errorf("%s %s with tokens in %q: %d, want %d", route.method, route.path, c.Tokens, answer.StatusCode, want)
			}
		}
	}
}
