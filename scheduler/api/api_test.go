package api

import (
	"encoding/json"
	"io"
	"net/http"
	"strings"
	"testing"

	v1 "github.com/dewarhq/dewar/scheduler/api/v1"
	"github.com/dewarhq/dewar/scheduler/fsm"
	"github.com/dewarhq/dewar/scheduler/service"
)

func TestJobLifecycle(t *testing.T) {
	f := newFixture(t, service.Config{Directory: func(framework string, t *fsm.Task) string { return "/work/" + t.ID }})
	var done v1.Done
	f.mustDo(http.MethodPost, "/v1/jobs", jobFileText("web", 3), &done, "Dewar-By", "alice")
	if done.Job != "www/prod/web" || done.Said != "created with 3 instances" {
		t.Errorf("created: %+v", done)
	}
	var status v1.JobStatus
	f.mustDo(http.MethodGet, webPath, "", &status)
	if status.Instances != 3 || len(status.Each) != 3 || status.Tasks["PENDING"] != 3 || status.Each[2].Task == nil {
		t.Fatalf("status: %+v", status)
	}
	first := status.Each[0].Task.ID
	f.propose(fsm.Event{Assigned: &fsm.Assigned{Task: first, Agent: "A1", Host: "host1", Ports: map[string]int{"http": 31000}}})
	f.propose(fsm.Event{Reported: &fsm.Reported{Task: first, Status: fsm.TaskRunning, Agent: "A1"}})
	var got v1.Task
	f.mustDo(http.MethodGet, "/v1/tasks/"+first, "", &got)
	if got.Status != "RUNNING" {
		t.Errorf(`Status = %q, want "RUNNING"`, got.Status)
	}
	if got.Host != "host1" {
		t.Errorf(`Host = %q, want "host1"`, got.Host)
	}
	if got.Ports["http"] != 31000 {
		t.Errorf("http port = %v, want 31000", got.Ports["http"])
	}
	if want := "/work/" + first; got.Directory != want {
		t.Errorf("Directory = %q, want %q", got.Directory, want)
	}
	if got.User != "www" {
		t.Errorf(`User = %q, want "www"`, got.User)
	}
	if len(got.Events) < 2 {
		t.Errorf("Events = %+v, want at least 2", got.Events)
	}
	f.mustDo(http.MethodPost, webPath+"/scale", `{"instances": 4}`, &done)
	f.mustDo(http.MethodPost, webPath+"/kill", `{"instances": [0], "reason": "it is old"}`, &done)
	f.mustDo(http.MethodGet, webPath, "", &status)
	if status.Instances != 4 || status.Each[0].Wanted != "stopped" || status.Each[0].Task.Status != "KILLING" {
		t.Errorf("after scale and kill: %+v", status.Each[0])
	}
	f.propose(fsm.Event{Reported: &fsm.Reported{Task: first, Status: fsm.TaskKilled, Agent: "A1", Message: "killed on request"}})
	var why v1.Why
	f.mustDo(http.MethodGet, webPath+"/why?instance=0", "", &why)
	if len(why.Instances) != 1 || !strings.Contains(why.Instances[0].Causes[0], "it is old") {
		t.Errorf("why: %+v", why)
	}
	f.mustDo(http.MethodPost, webPath+"/restart", `{"instances": [0]}`, &done)
	var history v1.Tasks
	f.mustDo(http.MethodGet, webPath+"/history?instance=0", "", &history)
	if len(history.Tasks) != 2 || history.Tasks[1].ID != first {
		t.Errorf("history: %+v", history)
	}
	var agents v1.Agents
	f.mustDo(http.MethodGet, "/v1/agents", "", &agents)
	if len(agents.Agents) != 1 || agents.Agents[0].Host != "host1" {
		t.Errorf("agents: %+v", agents)
	}
}

// A browser gets a job as text, and other clients get JSON.
func TestBrowserGetsJobAsText(t *testing.T) {
	f := newFixtureWith(t, service.Config{}, Config{FormatJob: func(j *v1.JobStatus) string { return "the job " + j.Key }})
	f.mustDo(http.MethodPost, "/v1/jobs", jobFileText("web", 1), nil)
	var status v1.JobStatus
	f.mustDo(http.MethodGet, webPath, "", &status, "Accept", "application/json")
	r, err := http.NewRequest(http.MethodGet, f.url+webPath, nil)
	if err != nil {
		t.Fatal(err)
	}
	r.Header.Set("Accept", "text/html,application/xhtml+xml;q=0.9,*/*;q=0.8")
	resp, err := http.DefaultTransport.RoundTrip(r)
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	text, err := io.ReadAll(resp.Body)
	if err != nil || string(text) != "the job www/prod/web" || resp.Header.Get("Content-Type") != "text/plain; charset=utf-8" {
		t.Errorf("got body %q, header %v, error %v; want the job as plain text", text, resp.Header, err)
	}
}

// A job that is read back equals its file, except for defaults.
func TestConfigAndDiff(t *testing.T) {
	f := newFixture(t, service.Config{})
	var diff v1.Diff
	f.mustDo(http.MethodPost, webPath+"/diff", jobFileText("web", 3), &diff)
	if !diff.New {
		t.Errorf("diff of a missing job = %+v, want New", diff)
	}
	f.mustDo(http.MethodPost, "/v1/jobs", jobFileText("web", 3), nil)
	var config json.RawMessage
	f.mustDo(http.MethodGet, webPath+"/config", "", &config)
	diff = v1.Diff{}
	f.mustDo(http.MethodPost, webPath+"/diff", string(config), &diff)
	if diff.New || len(diff.Lines) > 0 {
		t.Errorf("diff with the job's own config = %+v, want no difference", diff)
	}
	f.mustDo(http.MethodPost, webPath+"/diff", strings.Replace(jobFileText("web", 5), "serve", "sing", 1), &diff)
	if want := `instances: 3 → 5|task.processes[p].cmdline: "serve --port {{thermos.ports[http]}}" → "sing --port {{thermos.ports[http]}}"`; strings.Join(diff.Lines, "|") != want {
		t.Errorf("got diff %q, want %q", diff.Lines, want)
	}
}

func TestIdempotencyKey(t *testing.T) {
	f := newFixture(t, service.Config{})
	var first, second v1.Done
	f.mustDo(http.MethodPost, "/v1/jobs", jobFileText("web", 1), &first, "Idempotency-Key", "k1")
	f.mustDo(http.MethodPost, "/v1/jobs", jobFileText("web", 1), &second, "Idempotency-Key", "k1")
	if second.Said != first.Said || !second.Again || first.Again {
		t.Errorf("first response %+v, retry %+v; want the same message, and Again only on the retry", first, second)
	}
	if code := f.do(http.MethodPost, "/v1/jobs", jobFileText("web", 1), nil); code != http.StatusConflict {
		t.Errorf("retry without a key: got status %d, want 409", code)
	}
	if code := f.do(http.MethodPost, webPath+"/scale", `{"instances": 2}`, nil, "Idempotency-Key", "k1"); code != http.StatusUnprocessableEntity {
		t.Errorf("reused key: got status %d, want 422", code)
	}
	f.mustDo(http.MethodPost, webPath+"/scale", `{"instances": 2}`, nil, "Idempotency-Key", "k2")
	f.mustDo(http.MethodPost, webPath+"/scale", `{"instances": 3}`, nil)
	f.mustDo(http.MethodPost, webPath+"/scale", `{"instances": 2}`, nil, "Idempotency-Key", "k2") // a late repetition, which must have no effect
	var status v1.JobStatus
	f.mustDo(http.MethodGet, webPath, "", &status)
	if status.Instances != 3 {
		t.Errorf("got %d instances, want 3: a retry was applied twice", status.Instances)
	}
}

func TestHealthAndMetrics(t *testing.T) {
	f := newFixture(t, service.Config{})
	f.mustDo(http.MethodPost, "/v1/jobs", jobFileText("web", 3), nil)
	var h v1.Health
	f.mustDo(http.MethodGet, "/health", "", &h)
	if h.Status != "ok" || !h.Leader {
		t.Errorf("health: %+v", h)
	}
	f.mustDo(http.MethodGet, "/leader", "", &h)
	resp, err := http.Get(f.url + "/metrics")
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	text, err := io.ReadAll(resp.Body)
	if err != nil {
		t.Fatal(err)
	}
	for _, line := range []string{
		"dewar_scheduler_leader 1", "dewar_scheduler_jobs 1", `dewar_scheduler_instances{status="PENDING"} 3`,
		`dewar_scheduler_requests_total{code="200",method="POST",path="/v1/jobs"} 1`,
	} {
		if !strings.Contains(string(text), line+"\n") {
			t.Errorf("metrics do not contain %s", line)
		}
	}
	if err := f.store.Close(); err != nil {
		t.Fatal(err)
	}
	if code := f.do(http.MethodGet, "/health", "", &h); code != http.StatusServiceUnavailable || !strings.Contains(h.Status, "closed") {
		t.Errorf("health with a closed store: got %d %+v, want 503", code, h)
	}
	if code := f.do(http.MethodPost, webPath+"/scale", `{"instances": 2}`, nil); code != http.StatusServiceUnavailable {
		t.Errorf("change with a closed store: got status %d, want 503", code)
	}
}
