package web

import (
	"context"
	"io"
	"net/http"
	"os"
	"testing"
	"time"

	"github.com/dewarhq/dewar/observer/remote"
	"github.com/dewarhq/dewar/scheduler/fsm"
	"github.com/dewarhq/dewar/scheduler/service"
	"github.com/dewarhq/dewar/test/support/needs"
)

// endlessLogs has logs whose download stalls after the first line.
type endlessLogs struct{ remote.Local }

func (endlessLogs) Copy(ctx context.Context, w io.Writer, _ string, _ remote.Query) error {
	if _, err := io.WriteString(w, "line\n"); err != nil {
		return err
	}
	<-ctx.Done()
	return ctx.Err()
}

// open returns the response to a request without reading it.
func (f *fixture) open(role, path string) *http.Response {
	f.Helper()
	r, err := http.NewRequest(http.MethodGet, f.url+path, nil)
	f.must(err)
	r.SetBasicAuth("any", f.tokens[role])
	resp, err := (&http.Client{Timeout: time.Minute}).Do(r)
	f.must(err)
	f.Cleanup(func() { resp.Body.Close() })
	return resp
}

// downloadPath places instance 0 of a job on h1, and returns the path of its endless log.
func (f *fixture) downloadPath(key fsm.Key) string {
	var id string
	f.Store.View(func(s *fsm.State) { id = s.Instances[fsm.Slot{Job: key}].Task })
	f.propose(fsm.Event{Assigned: &fsm.Assigned{Task: id, Agent: "h1", Host: "h1"}})
	f.Logs = endlessLogs{}
	return "/logs/" + id
}

func TestRevokedTokenEndsPageStreamsAndDownloads(t *testing.T) {
	f := newFixture(t, service.Loop{}, "deploy")
	download := f.open("deploy", f.downloadPath("www/prod/web"))
	events := f.open("deploy", "/events?page=/")
	f.must(os.WriteFile(f.tokenFile, nil, 0o600))
	if _, err := io.ReadAll(events.Body); err != nil || events.StatusCode != http.StatusOK {
		t.Errorf("page stream: status %d, error %v", events.StatusCode, err)
	}
	if _, err := io.ReadAll(download.Body); err != io.ErrUnexpectedEOF {
		t.Errorf("download: got error %v, want an aborted response", err)
	}
}

func TestSearchesAreLimitedPerRole(t *testing.T) {
	needs.Time(t)
	f := newFixture(t, service.Loop{}, "deploy")
	f.create("api/prod/web", "service: true")
	busy, other := f.downloadPath("www/prod/web"), f.downloadPath("api/prod/web")
	for range maxSearches {
		f.open("deploy", busy+"?grep=x")
	}
	for path, want := range map[string]int{busy + "?grep=x": http.StatusBadGateway, busy: http.StatusOK, other + "?grep=x": http.StatusOK} {
		if got := f.open("deploy", path).StatusCode; got != want {
			t.Errorf("%s: status %d, want %d", path, got, want)
		}
	}
}
