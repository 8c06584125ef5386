package api

import (
	"net/http"
	"strings"
	"testing"

	"github.com/dewarhq/dewar/scheduler/api/v1"
	"github.com/dewarhq/dewar/scheduler/core"
	"github.com/dewarhq/dewar/scheduler/service"
)

func TestCron(t *testing.T) {
	f := newFixture(t, service.Config{})
	file := strings.Replace(jobFileText("web", 1), `"service": true`, `"cron_schedule": "0 12 1 1 *", "cron_timezone": "Asia/Tokyo", "cron_collision_policy": "CANCEL_NEW"`, 1)
	f.mustDo(http.MethodPost, "/v1/jobs", file, nil)
	var c v1.Cron
	f.mustDo(http.MethodGet, webPath+"/cron?next=2", "", &c)
	if c.Timezone != "Asia/Tokyo" {
		t.Errorf(`Timezone = %q, want "Asia/Tokyo"`, c.Timezone)
	}
	if len(c.Next) != 2 {
		t.Fatalf("Next = %v, want 2 times", c.Next)
	}
	if got := c.Next[0].UTC().Format("01-02 15:04"); got != "01-01 03:00" {
		t.Errorf(`first time in UTC = %q, want "01-01 03:00"`, got)
	}
	if got, want := c.Next[1].Year(), c.Next[0].Year()+1; got != want {
		t.Errorf("year of the second time = %v, want %v", got, want)
	}
	if len(c.Runs) != 0 {
		t.Errorf("Runs = %+v, want none", c.Runs)
	}
	f.mustDo(http.MethodPost, webPath+"/cron/start", `{"reason": "test"}`, nil, "Dewar-By", "ada")
	var apiErr v1.Refusal
	for path, want := range map[string]int{"/cron/start": http.StatusConflict, "/cron/stop": http.StatusBadRequest, "/cron/resume": http.StatusConflict} {
		if code := f.do(http.MethodPost, webPath+path, `{}`, &apiErr); code != want {
			t.Errorf("%s: got %d %s, want status %d", path, code, apiErr.Error, want)
		}
	}
	f.setStatus(0, core.TaskFinished, "")
	f.mustDo(http.MethodGet, webPath+"/cron", "", &c)
	if r := c.Runs[0]; len(c.Runs) != 1 || r.Status != "ended" || r.Why != "started by ada: test" || r.Tasks["FINISHED"] != 1 {
		t.Errorf("unexpected runs: %+v", c.Runs)
	}
	for path, want := range map[string]int{webPath + "/cron?next=1001": http.StatusBadRequest, webPath + "x/cron": http.StatusNotFound} {
		if code := f.do(http.MethodGet, path, "", &apiErr); code != want {
			t.Errorf("%s: got %d %s, want status %d", path, code, apiErr.Error, want)
		}
	}
	f.mustDo(http.MethodPost, webPath+"/kill", `{}`, nil)
	f.mustDo(http.MethodPost, "/v1/jobs", jobFileText("web", 1), nil)
	if code := f.do(http.MethodGet, webPath+"/cron", "", &apiErr); code != http.StatusConflict {
		t.Errorf("job without a schedule: got %d %s, want 409", code, apiErr.Error)
	}
}

func TestCronStartReportsQueuedRun(t *testing.T) {
	f := newFixture(t, service.Config{})
	file := strings.Replace(jobFileText("web", 1), `"service": true`, `"cron_schedule": "0 12 1 1 *", "cron_collision_policy": "queue"`, 1)
	f.mustDo(http.MethodPost, "/v1/jobs", file, nil)
	for _, want := range []string{"started", "queued"} {
		var done v1.Done
		f.mustDo(http.MethodPost, webPath+"/cron/start", `{}`, &done)
		if !strings.HasPrefix(done.Said, want) {
			t.Errorf("got %q, want %s", done.Said, want)
		}
	}
}
