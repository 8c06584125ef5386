package api

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/dewarhq/dewar/internal/logging"
	"github.com/dewarhq/dewar/observer/remote"
	v1 "github.com/dewarhq/dewar/scheduler/api/v1"
	"github.com/dewarhq/dewar/scheduler/client"
	"github.com/dewarhq/dewar/scheduler/fsm"
	"github.com/dewarhq/dewar/scheduler/service"
	"github.com/dewarhq/dewar/taskdir"
	"github.com/dewarhq/dewar/test/support/wait"
)

// tokenFixture is a logFixture with a running task and a token file. Its own requests use an admin token.
type tokenFixture struct {
	*logFixture
	path      string
	adminLine string
}

func newTokenFixture(t *testing.T, c service.Config) *tokenFixture {
	f := &tokenFixture{logFixture: &logFixture{local: remote.Local(t.TempDir())}, path: filepath.Join(t.TempDir(), "tokens")}
	if err := os.WriteFile(f.path, []byte("a line that is invalid\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	c.Tokens = f.path
	if c.Observers == nil {
		c.Observers = f.logFixture
	}
	f.fixture = newFixture(t, c)
	f.token, f.adminLine = client.NewToken("root", v1.RoleAdmin)
	f.setTokens()
	f.propose(fsm.Event{Framework: &fsm.Framework{ID: "f"}})
	f.mustDo(http.MethodPost, "/v1/jobs", jobFileText("web", 2), nil)
	f.startTask(0, 1)
	return f
}

// setTokens replaces the token file with the admin's line and the given ones.
func (f *tokenFixture) setTokens(lines ...string) {
	f.check(os.WriteFile(f.path+".new", []byte(strings.Join(append(lines, f.adminLine), "\n")), 0o600))
	f.check(os.Rename(f.path+".new", f.path))
}

// follow sends a request, with POST if it has a body, and returns the unread response.
func (f *tokenFixture) follow(token, path, body string) *http.Response {
	f.Helper()
	method := http.MethodGet
	if body != "" {
		method = http.MethodPost
	}
	r, err := http.NewRequest(method, f.url+path, strings.NewReader(body))
	f.check(err)
	r.Header.Set("Authorization", "Bearer "+token)
	resp, err := (&http.Client{Timeout: time.Minute}).Do(r)
	f.check(err)
	f.Cleanup(func() { resp.Body.Close() })
	return resp
}

func TestChangedTokenEndsItsStreams(t *testing.T) {
	f := newTokenFixture(t, service.Config{})
	revoked, revokedLine := client.NewToken("revoked", v1.RoleDeploy)
	narrowed, narrowedLine := client.NewToken("narrowed", v1.RoleDeploy)
	limited, limitedLine, err := client.NewLimitedToken("limited", []string{"www"})
	f.check(err)
	f.setTokens(revokedLine, narrowedLine, limitedLine, "everybody deploy none")
	var streams []*http.Response
	for _, token := range []string{revoked, narrowed, limited, ""} {
		streams = append(streams, f.follow(token, "/v1/events", ""), f.follow(token, webPath+"/logs", `{"follow": true}`))
	}
	unchanged := f.follow(f.token, "/v1/events", "")

	f.setTokens(strings.Replace(narrowedLine, "deploy", "read", 1), "everybody read none")
	f.mustDo(http.MethodPost, "/v1/jobs", jobFileText("job7654321", 1), nil)
	f.startTask(1, 7654321)

	for i, resp := range streams {
		body, err := io.ReadAll(resp.Body)
		if resp.StatusCode != http.StatusOK || err != nil || strings.Contains(string(body), "7654321") {
			t.Errorf("stream %d: status %d, error %v, body %s", i, resp.StatusCode, err, body)
		}
	}
	for seen := []byte{}; !strings.Contains(string(seen), "job7654321"); {
		part := make([]byte, 4096)
		n, err := unchanged.Body.Read(part)
		f.check(err)
		seen = append(seen, part[:n]...)
	}
}

func TestStreamsAreLimitedPerToken(t *testing.T) {
	f := newTokenFixture(t, service.Config{MaxStreams: 2})
	token, line := client.NewToken("ci", v1.RoleDeploy)
	f.setTokens(line)
	first := f.follow(token, "/v1/events", "")
	f.follow(token, webPath+"/logs", `{"follow": true}`)
	third := f.follow(token, "/v1/events", "")
	if third.StatusCode != http.StatusTooManyRequests {
		t.Fatalf("third stream: status %d", third.StatusCode)
	}
	if body, _ := io.ReadAll(third.Body); !strings.Contains(string(body), "max-token-streams") {
		t.Errorf("the error does not name the setting: %s", body)
	}
	if code := f.follow(f.token, "/v1/events", "").StatusCode; code != http.StatusOK {
		t.Errorf("stream of another token: status %d", code)
	}
	first.Body.Close()
	wait.Until(t, "a free stream", func() bool { return f.follow(token, "/v1/events", "").StatusCode == http.StatusOK })
}

func TestInvalidTokenLineDisablesOnlyItself(t *testing.T) {
	var logged sync.Map
	f := newTokenFixture(t, service.Config{Log: logging.NewFunc(func(format string, args ...any) { logged.Store(fmt.Sprintf(format, args...), true) })})
	token, line := client.NewToken("bob", v1.RoleRead)
	f.setTokens(strings.Replace(line, "read", "raed", 1))
	if code := f.follow(token, "/v1/jobs", "").StatusCode; code != http.StatusUnauthorized {
		t.Errorf("token of the invalid line: status %d", code)
	}
	metrics, err := io.ReadAll(f.follow(f.token, "/metrics", "").Body)
	if err != nil || !strings.Contains(string(metrics), "dewar_scheduler_token_file_invalid_lines 1\n") {
		t.Errorf("the metrics lack the invalid line: %v\n%.300s", err, metrics)
	}
	want := "token file " + f.path + `: ignoring line 1: invalid role "raed": expected read, deploy or admin`
	if _, ok := logged.Load(want); !ok {
		t.Errorf("the log lacks %q", want)
	}
}

// endlessSearches is an observer on which a search never finishes.
type endlessSearches struct {
	remote.Local
	running atomic.Int64
}

func (o *endlessSearches) ReadChunk(ctx context.Context, host string, c taskdir.Container, r taskdir.ChunkRequest) (*taskdir.Chunk, error) {
	if r.Grep != "endless" {
		return o.Local.ReadChunk(ctx, host, c, r)
	}
	o.running.Add(1)
	<-ctx.Done()
	return nil, errors.New("canceled")
}

func TestSearchesDoNotDelayOtherRoles(t *testing.T) {
	observer := &endlessSearches{}
	f := newTokenFixture(t, service.Config{Observers: observer})
	observer.Local = f.local
	f.mustDo(http.MethodPost, "/v1/jobs", strings.Replace(jobFileText("big", 1), "www", "team", 1), nil)
	var id string
	f.store.View(func(s *fsm.State) { id = s.Instances[fsm.Slot{Job: "team/prod/big"}].Task })
	f.propose(fsm.Event{Assigned: &fsm.Assigned{Task: id, Agent: "h0", Host: "h0"}})
	for range 8 {
		f.follow(f.token, "/v1/jobs/team/prod/big/logs", `{"grep": "endless", "lines": 10}`)
	}
	wait.Until(t, "the searches", func() bool { return observer.running.Load() >= 4 })

	body, err := io.ReadAll(f.follow(f.token, webPath+"/logs", `{"grep": "1"}`).Body)
	if err != nil || !strings.Contains(string(body), `"line":"1"`) || observer.running.Load() != 4 {
		t.Errorf("with %d searches running: got %s, %v", observer.running.Load(), body, err)
	}
}
