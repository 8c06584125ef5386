package api

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/dewarhq/dewar/internal/logging"
	v1 "github.com/dewarhq/dewar/scheduler/api/v1"
	"github.com/dewarhq/dewar/scheduler/fsm"
	"github.com/dewarhq/dewar/scheduler/service"
	"github.com/dewarhq/dewar/scheduler/store"
	"github.com/dewarhq/dewar/test/support/updates"
)

// fixture is a server on the loopback interface with its own store.
type fixture struct {
	testing.TB
	store *store.Store
	url   string
	token string

	driver *updates.Driver
}

func openStore(t testing.TB, c store.Config) *store.Store {
	t.Helper()
	c.Dir = t.TempDir()
	if c.Log == nil {
		c.Log = logging.NewFunc(t.Logf)
	}
	s, err := store.Open(c)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := s.Close(); err != nil {
			t.Error(err)
		}
	})
	select {
	case <-s.Leading():
	case <-time.After(30 * time.Second):
		t.Fatal("the store did not become the leader")
	}
	return s
}

func newService(t testing.TB, c service.Config) *service.Service {
	t.Helper()
	svc, err := service.New(c)
	if err != nil {
		t.Fatal(err)
	}
	return svc
}

func newFixture(t testing.TB, c service.Config) *fixture {
	t.Helper()
	return newFixtureWith(t, c, Config{})
}

func newFixtureWith(t testing.TB, c service.Config, server Config) *fixture {
	t.Helper()
	if c.Store == nil {
		c.Store = openStore(t, store.Config{})
	}
	server.Listen = "127.0.0.1:0"
	s, err := Listen(newService(t, c), server)
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(context.Background())
	done := make(chan error, 1)
	go func() { done <- s.Serve(ctx) }()
	t.Cleanup(func() {
		cancel()
		if err := <-done; err != nil {
			t.Error(err)
		}
	})
	return &fixture{TB: t, store: c.Store, url: s.URL(), driver: updates.NewDriver(c.Store)}
}

// advanceUpdates takes the steps that a scheduler's loop would take.
func (f *fixture) advanceUpdates() {
	f.Helper()
	if err := f.driver.Advance(f.Context()); err != nil {
		f.Fatal(err)
	}
}

// do makes a request, and decodes the response into out, which may be nil. headers are
// pairs. Each error response must contain a message.
func (f *fixture) do(method, path, body string, out any, headers ...string) int {
	f.Helper()
	r, err := http.NewRequest(method, f.url+path, strings.NewReader(body))
	if err != nil {
		f.Fatal(err)
	}
	for i := 0; i < len(headers); i += 2 {
		r.Header.Set(headers[i], headers[i+1])
	}
	if f.token != "" {
		r.Header.Set("Authorization", "Bearer "+f.token)
	}
	resp, err := http.DefaultTransport.RoundTrip(r)
	if err != nil {
		f.Fatal(err)
	}
	defer resp.Body.Close()
	text, err := io.ReadAll(resp.Body)
	if err != nil {
		f.Fatal(err)
	}
	if method != http.MethodGet {
		f.advanceUpdates()
	}
	if resp.StatusCode >= 300 && resp.StatusCode != http.StatusServiceUnavailable {
		var apiErr v1.Refusal
		if err := decodeStrict(text, &apiErr); err != nil || apiErr.Error == "" {
			f.Errorf("%s %s: status %d, body %s: want an error message (%v)", method, path, resp.StatusCode, text, err)
		}
		if target, ok := out.(*v1.Refusal); ok {
			*target = apiErr
		}
		return resp.StatusCode
	}
	if _, wantsError := out.(*v1.Refusal); out != nil && !wantsError {
		if err := decodeStrict(text, out); err != nil {
			f.Errorf("%s %s: %v in %s", method, path, err, text)
		}
	}
	return resp.StatusCode
}

func decodeStrict(text []byte, out any) error {
	d := json.NewDecoder(strings.NewReader(string(text)))
	d.DisallowUnknownFields()
	return d.Decode(out)
}

// mustDo is do for a request that must succeed.
func (f *fixture) mustDo(method, path, body string, out any, headers ...string) {
	f.Helper()
	var apiErr v1.Refusal
	if code := f.do(method, path, body, out, headers...); code != http.StatusOK {
		f.do(method, path, body, &apiErr, headers...)
		f.Fatalf("%s %s: %d %s", method, path, code, apiErr.Error)
	}
}

func jobFileText(name string, instances int) string {
	return fmt.Sprintf(`{"jobs": [{"role": "www", "environment": "prod", "cluster": "here", "name": %q, "instances": %d, "service": true,
		"task": {"processes": [{"name": "p", "cmdline": "serve --port {{thermos.ports[http]}}"}], "resources": {"cpu": 1, "ram": "64MB", "disk": "64MB"}}}]}`, name, instances)
}

const webPath = "/v1/jobs/www/prod/web"

func (f *fixture) propose(e fsm.Event) {
	f.Helper()
	e.At = time.Now()
	if out, err := f.store.Propose(f.Context(), e); err != nil || out[0].Rejection != nil {
		f.Fatal(err, out)
	}
	f.advanceUpdates()
}
