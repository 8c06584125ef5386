package api

import (
	"net/http"
	"strings"
	"testing"

	v1 "github.com/dewarhq/dewar/scheduler/api/v1"
	"github.com/dewarhq/dewar/scheduler/fsm"
	"github.com/dewarhq/dewar/scheduler/service"
)

// markRunning places the newest task of an instance, and reports it as RUNNING.
func (f *fixture) markRunning(instance int, host string, ports map[string]int) {
	f.Helper()
	var job v1.JobStatus
	f.mustDo(http.MethodGet, webPath, "", &job)
	id := job.Each[instance].Task.ID
	f.propose(fsm.Event{Assigned: &fsm.Assigned{Task: id, Agent: "A-" + host, Host: host, Ports: ports}})
	f.propose(fsm.Event{Reported: &fsm.Reported{Task: id, Status: fsm.TaskRunning, Agent: "A-" + host}})
}

func TestDrains(t *testing.T) {
	f := newFixture(t, service.Config{})
	f.mustDo(http.MethodPost, "/v1/jobs", jobFileText("web", 2), nil)
	f.markRunning(0, "h1", nil)
	f.markRunning(1, "h2", nil)
	var drains v1.Drains
	body := `{"hosts": ["A-h1", "h9"], "timeout": 60, "reason": "disk"}`
	for range 2 { // the second is the same request again
		f.mustDo(http.MethodPost, "/v1/cluster/drain", body, &drains, "Dewar-By", "ada", "Idempotency-Key", "one")
	}
	if len(drains.Drains) != 2 {
		t.Fatalf("unexpected drains: %+v", drains)
	}
	first := drains.Drains[0]
	if first.Host != "h1" {
		t.Errorf(`Host = %q, want "h1"`, first.Host)
	}
	if first.By != "ada" {
		t.Errorf(`By = %q, want "ada"`, first.By)
	}
	if first.Reason != "disk" {
		t.Errorf(`Reason = %q, want "disk"`, first.Reason)
	}
	if first.Tasks != 1 {
		t.Errorf("Tasks = %v, want 1", first.Tasks)
	}
	if first.Jobs["www/prod/web"] != 1 {
		t.Errorf(`Jobs["www/prod/web"] = %v, want 1`, first.Jobs["www/prod/web"])
	}
	if !first.Seen {
		t.Error("Seen = false, want true")
	}
	if got := first.Deadline.Sub(first.At).Seconds(); got != 60 {
		t.Errorf("seconds until the deadline = %v, want 60", got)
	}
	if d := drains.Drains[1]; d.Host != "h9" || d.Tasks != 0 || d.Seen {
		t.Errorf("unexpected drain of an unknown host: %+v", d)
	}
	f.mustDo(http.MethodPost, "/v1/cluster/drain", `{"hosts": ["h1"], "until": "2999-01-01T00:00:00Z"}`, &drains, "Dewar-By", "bob")
	f.mustDo(http.MethodPost, "/v1/cluster/drain", `{"hosts": ["h1"]}`, &drains, "Dewar-By", "bob")
	if d := drains.Drains[0]; d.By != "ada" || d.Reason != "disk" || !d.Deadline.Equal(first.Deadline) || d.Until.Year() != 2999 {
		t.Errorf("a request without new values changed %+v to %+v", first, d)
	}
	f.mustDo(http.MethodPost, "/v1/cluster/drain", `{"hosts": ["h1"], "timeout": 0, "reason": "fire"}`, &drains)
	if d := drains.Drains[0]; d.Reason != "fire" || !d.Deadline.Before(first.Deadline) || d.Until.Year() != 2999 {
		t.Errorf("after a shorter timeout and a new reason: %+v", d)
	}
	f.mustDo(http.MethodPost, "/v1/cluster/activate", `{"hosts": ["h9"]}`, &drains)
	if len(drains.Drains) != 1 {
		t.Errorf("after activating one host: got %+v, want one drain", drains)
	}
	var apiErr v1.Refusal
	for body, want := range map[string]int{`{"hosts": ["h9"]}`: http.StatusConflict, `{"hosts": []}`: http.StatusBadRequest, `{"hosts": ["a b"]}`: http.StatusBadRequest} {
		if code := f.do(http.MethodPost, "/v1/cluster/activate", body, &apiErr); code != want {
			t.Errorf("activate %s: got %d %s, want status %d", body, code, apiErr.Error, want)
		}
	}
	if code := f.do(http.MethodPost, "/v1/cluster/drain", `{"hosts": ["h1"], "timeout": -1}`, &apiErr); code != http.StatusBadRequest || apiErr.Field != "timeout" {
		t.Errorf("negative timeout: got %d %+v, want 400", code, apiErr)
	}
}

// A short host name refers to the agent with that first label, not to an unknown host.
func TestDrainByShortName(t *testing.T) {
	f := newFixture(t, service.Config{})
	f.mustDo(http.MethodPost, "/v1/jobs", jobFileText("web", 3), nil)
	f.markRunning(0, "h1.example.org", nil)
	f.markRunning(1, "h2.a.org", nil)
	f.markRunning(2, "h2.b.org", nil)
	var drains v1.Drains
	f.mustDo(http.MethodPost, "/v1/cluster/drain", `{"hosts": ["h1", "h"]}`, &drains)
	if len(drains.Drains) != 2 || drains.Drains[0].Host != "h" || drains.Drains[1].Host != "h1.example.org" || drains.Drains[1].Tasks != 1 {
		t.Errorf("unexpected drains: %+v", drains)
	}
	var apiErr v1.Refusal
	if code := f.do(http.MethodPost, "/v1/cluster/drain", `{"hosts": ["h2"]}`, &apiErr); code != http.StatusBadRequest || !strings.Contains(apiErr.Error, `"h2": it matches h2.a.org and h2.b.org`) {
		t.Errorf("ambiguous name: got %d %s, want 400", code, apiErr.Error)
	}
	f.mustDo(http.MethodPost, "/v1/cluster/activate", `{"hosts": ["h1", "h"]}`, &drains)
	if len(drains.Drains) != 0 {
		t.Errorf("after activating all hosts: got %+v, want no drains", drains)
	}
}
