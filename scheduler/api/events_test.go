package api

import (
	"bufio"
	"encoding/json"
	"net/http"
	"slices"
	"strings"
	"testing"

	v1 "github.com/dewarhq/dewar/scheduler/api/v1"
	"github.com/dewarhq/dewar/scheduler/fsm"
	"github.com/dewarhq/dewar/scheduler/service"
	"github.com/dewarhq/dewar/test/support/needs"
)

// The stream reports changes of updates, cron runs and hosts.
func TestEventsReportChanges(t *testing.T) {
	f := newFixture(t, service.Config{})
	f.mustDo(http.MethodPost, webPath+"/update", jobFileText("web", 1), nil)
	f.markRunning(0, "h1", nil)
	f.mustDo(http.MethodPost, webPath+"/update/abort", `{"reason": "not today"}`, nil)
	f.mustDo(http.MethodPost, "/v1/cluster/drain", `{"hosts": ["h1"]}`, nil)
	f.mustDo(http.MethodPost, webPath+"/kill", "{}", nil)
	var job v1.JobStatus
	f.mustDo(http.MethodGet, webPath, "", &job)
	f.propose(fsm.Event{Reported: &fsm.Reported{Task: job.Each[0].Task.ID, Status: fsm.TaskKilled, Agent: "A-h1"}})
	f.mustDo(http.MethodPost, "/v1/jobs", strings.Replace(jobFileText("sum", 1), `"service": true`, `"cron_schedule": "0 0 1 1 *"`, 1), nil)
	f.mustDo(http.MethodPost, "/v1/jobs/www/prod/sum/cron/start", "{}", nil)
	f.mustDo(http.MethodPost, "/v1/cluster/activate", `{"hosts": ["h1"]}`, nil)
	want := []string{
		"update www/prod/web ROLLING_FORWARD ", "update www/prod/web ABORTED not today",
		"machine h1 draining ", "machine h1 drained ", "run www/prod/sum runs started", "machine h1 active ",
	}
	r, err := http.NewRequestWithContext(t.Context(), http.MethodGet, f.url+"/v1/events?after=0", nil)
	if err != nil {
		t.Fatal(err)
	}
	resp, err := http.DefaultClient.Do(r)
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	var got []string
	for lines := bufio.NewScanner(resp.Body); len(got) < len(want) && lines.Scan(); {
		data, ok := strings.CutPrefix(lines.Text(), "data: ")
		if !ok {
			continue
		}
		var e v1.Event
		if err := json.Unmarshal([]byte(data), &e); err != nil {
			t.Fatal(err)
		}
		for _, c := range e.Changes {
			got = append(got, strings.Join([]string{c.About, c.Job + c.Host, c.Status, c.Message}, " "))
		}
	}
	if !slices.Equal(got, want) {
		t.Errorf("got changes %q, want %q", got, want)
	}
}

// The stream begins after a cursor, and contains only events of matching jobs. If events
// are missing, it is rejected.
func TestEventStream(t *testing.T) {
	needs.Time(t)
	f := newFixture(t, service.Config{})
	f.mustDo(http.MethodPost, "/v1/jobs", jobFileText("web", 1), nil)
	f.mustDo(http.MethodPost, "/v1/jobs", jobFileText("other", 1), nil)
	r, err := http.NewRequestWithContext(t.Context(), http.MethodGet, f.url+"/v1/events?job=*/*/other", nil)
	if err != nil {
		t.Fatal(err)
	}
	r.Header.Set("Last-Event-ID", "0")
	resp, err := http.DefaultClient.Do(r)
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	lines := bufio.NewScanner(resp.Body)
	read := func() string {
		if !lines.Scan() {
			t.Fatal(lines.Err())
		}
		return lines.Text()
	}
	if id, data := read(), read(); id != "id: 3" || !strings.HasPrefix(data, `data: {"cursor":"3"`) || !strings.Contains(data, "www/prod/other") {
		t.Errorf("unexpected first event: %s\n%s", id, data)
	}
	read()
	f.mustDo(http.MethodPost, webPath+"/kill", "{}", nil)
	if id, end := read(), read(); id != "id: 4" || end != "" {
		t.Errorf("event of another job: got %q %q, want only the cursor", id, end)
	}
	var backup strings.Builder
	if err := f.store.Backup(&backup); err != nil {
		t.Fatal(err)
	}
	f.mustDo(http.MethodPut, "/v1/cluster/backup", backup.String(), nil)
	var gone v1.Refusal
	if code := f.do(http.MethodGet, "/v1/events?after=1", "", &gone); code != http.StatusGone || gone.Field != "after" {
		t.Errorf("cursor from before a restore: got %d %+v, want 410", code, gone)
	}
	if code := f.do(http.MethodGet, "/v1/events?after=1000000", "", &gone); code != http.StatusGone {
		t.Errorf("future cursor: got %d %+v, want 410", code, gone)
	}
}
