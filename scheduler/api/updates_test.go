package api

import (
	"net/http"
	"strings"
	"testing"

	v1 "github.com/dewarhq/dewar/scheduler/api/v1"
	"github.com/dewarhq/dewar/scheduler/fsm"
	"github.com/dewarhq/dewar/scheduler/service"
)

// setStatus reports the status of an instance's newest task.
func (f *fixture) setStatus(instance int, status fsm.Status, message string) {
	f.Helper()
	var job v1.JobStatus
	f.mustDo(http.MethodGet, webPath, "", &job)
	t := job.Each[instance].Task
	if t.Status == "PENDING" {
		f.propose(fsm.Event{Assigned: &fsm.Assigned{Task: t.ID, Agent: "A1"}})
	}
	f.propose(fsm.Event{Reported: &fsm.Reported{Task: t.ID, Status: status, Agent: "A1", Message: message}})
}

func TestUpdates(t *testing.T) {
	f := newFixture(t, service.Config{})
	f.mustDo(http.MethodPost, "/v1/jobs", jobFileText("web", 2), nil)
	f.setStatus(0, fsm.TaskRunning, "")
	f.setStatus(1, fsm.TaskRunning, "")
	next := strings.Replace(strings.Replace(jobFileText("web", 2), "serve", "sing", 1), `"service": true`, `"service": true, "update_config": {"watch": 0}`, 1)

	var apiErr v1.Refusal
	if code := f.do(http.MethodPost, "/v1/jobs", next, &apiErr); code != http.StatusConflict ||
		!strings.Contains(apiErr.Error, `"serve --port {{thermos.ports[http]}}" → "sing --port`) || !strings.Contains(apiErr.Error, "dewar job update") {
		t.Errorf("create over a different job: got %d %s, want 409 with a diff", code, apiErr.Error)
	}
	var done v1.Done
	f.mustDo(http.MethodPost, webPath+"/update?reason=song", next, &done, "Dewar-By", "ada")
	if done.Said != `2 instances to update; see "dewar update status www/prod/web"` {
		t.Errorf("unexpected response to an update: %+v", done)
	}
	for action, want := range map[string]int{"frob": http.StatusBadRequest, "resume": http.StatusConflict, "pulse": http.StatusConflict} {
		if code := f.do(http.MethodPost, webPath+"/update/"+action, `{}`, &apiErr); code != want {
			t.Errorf("%s: got %d %s, want status %d", action, code, apiErr.Error, want)
		}
	}
	f.mustDo(http.MethodPost, webPath+"/update/pause", `{"reason": "lunch"}`, nil)
	f.mustDo(http.MethodPost, webPath+"/update/resume", `{}`, nil)
	f.setStatus(0, fsm.TaskKilled, "")
	f.setStatus(0, fsm.TaskFailed, "no such song")
	var updates v1.Updates
	f.mustDo(http.MethodGet, webPath+"/updates", "", &updates)
	u := updates.Updates[0]
	if u.Status != "ROLLING_BACK" {
		t.Errorf(`after a failure: Status = %q, want "ROLLING_BACK"`, u.Status)
	}
	if u.Over {
		t.Error("after a failure: Over = true, want false")
	}
	if len(u.Steps) < 4 {
		t.Fatalf("after a failure: Steps = %+v, want at least 4", u.Steps)
	}
	if u.Steps[0].By != "ada" {
		t.Errorf(`Steps[0].By = %q, want "ada"`, u.Steps[0].By)
	}
	if u.Steps[0].Message != "song" {
		t.Errorf(`Steps[0].Message = %q, want "song"`, u.Steps[0].Message)
	}
	if u.Steps[1].Message != "lunch" {
		t.Errorf(`Steps[1].Message = %q, want "lunch"`, u.Steps[1].Message)
	}
	if u.Steps[3].By != "" {
		t.Errorf(`Steps[3].By = %q, want ""`, u.Steps[3].By)
	}
	if len(u.Failures) != 1 || u.Failures[0].Instance != 0 || u.Failures[0].Message != "FAILED: no such song" {
		t.Errorf("unexpected failures: %+v", u.Failures)
	}
	f.setStatus(0, fsm.TaskRunning, "")
	f.mustDo(http.MethodGet, webPath+"/updates", "", &updates)
	if updates.Updates[0].Status != "ROLLED_BACK" || !updates.Updates[0].Over {
		t.Errorf("after the automatic rollback: %+v", updates.Updates[0])
	}
	f.mustDo(http.MethodPost, webPath+"/update", strings.Replace(next, `"watch": 0`, `"watch": 60, "overlap": true`, 1), nil)
	var job v1.JobStatus
	f.mustDo(http.MethodGet, webPath, "", &job)
	inst := job.Each[0]
	if inst.Older == nil {
		t.Fatal("with overlap: Older = nil, want the task that is being replaced")
	}
	if inst.Older.Status != "RUNNING" {
		t.Errorf(`with overlap: Older.Status = %q, want "RUNNING"`, inst.Older.Status)
	}
	if inst.Task.Status != "PENDING" {
		t.Errorf(`with overlap: Task.Status = %q, want "PENDING"`, inst.Task.Status)
	}
	if inst.Task.Ancestor != inst.Older.ID {
		t.Errorf("with overlap: Task.Ancestor = %q, want %q", inst.Task.Ancestor, inst.Older.ID)
	}
	if job.Each[1].Older != nil {
		t.Errorf("with overlap: Older of instance 1 = %+v, want nil", job.Each[1].Older)
	}
	f.mustDo(http.MethodPost, webPath+"/update/rollback", `{}`, nil)
	job = v1.JobStatus{}
	f.mustDo(http.MethodGet, webPath, "", &job)
	if job.Each[0].Older != nil || job.Each[0].Task.Status != "RUNNING" || job.Rolling != "" {
		t.Errorf("after the manual rollback: %+v", job)
	}
	for _, only := range []string{"x", "7"} {
		if code := f.do(http.MethodPost, webPath+"/update?instances="+only, next, &apiErr); code != http.StatusBadRequest && code != http.StatusNotFound {
			t.Errorf("instances %s: %d %s", only, code, apiErr.Error)
		}
	}
	f.mustDo(http.MethodPost, webPath+"/update?instances=1", next, &done)
	if !strings.HasPrefix(done.Said, "1 instance to update") {
		t.Errorf("unexpected response to a partial update: %+v", done)
	}
	f.mustDo(http.MethodPost, webPath+"/update/abort", `{}`, nil)
	f.mustDo(http.MethodPost, webPath+"/update", jobFileText("web", 2), &done)
	if !strings.HasPrefix(done.Said, "1 instance to update") {
		t.Errorf("unexpected response to reverting the file: %+v", done)
	}
}
