package api

import (
	"net/http"
	"strings"
	"testing"

	v1 "github.com/dewarhq/dewar/scheduler/api/v1"
	"github.com/dewarhq/dewar/scheduler/fsm"
	"github.com/dewarhq/dewar/scheduler/service"
)

// newCronFixture returns a fixture in which the job web runs at noon in Tokyo on each January 1.
func newCronFixture(t *testing.T, collisionPolicy string) *fixture {
	f := newFixture(t, service.Config{})
	schedule := `"cron_schedule": "0 12 1 1 *", "cron_timezone": "Asia/Tokyo", "cron_collision_policy": "` + collisionPolicy + `"`
	f.mustDo(http.MethodPost, "/v1/jobs", strings.Replace(jobFileText("web", 1), `"service": true`, schedule, 1), nil)
	return f
}

func TestCronListsNextTimes(t *testing.T) {
	f := newCronFixture(t, "CANCEL_NEW")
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
}

func TestCronListsFinishedRun(t *testing.T) {
	f := newCronFixture(t, "CANCEL_NEW")
	f.mustDo(http.MethodPost, webPath+"/cron/start", `{"reason": "test"}`, nil, "Dewar-By", "ada")
	f.setStatus(0, fsm.TaskFinished, "")
	var c v1.Cron
	f.mustDo(http.MethodGet, webPath+"/cron", "", &c)
	if len(c.Runs) != 1 {
		t.Fatalf("Runs = %+v, want one", c.Runs)
	}
	if r := c.Runs[0]; r.Status != "ended" || r.Why != "started by ada: test" || r.Tasks["FINISHED"] != 1 {
		t.Errorf(`run = %+v, want it ended, "started by ada: test", with one FINISHED task`, r)
	}
}

func TestCronRejectsRequests(t *testing.T) {
	f := newCronFixture(t, "CANCEL_NEW")
	f.mustDo(http.MethodPost, webPath+"/cron/start", `{}`, nil)
	for _, c := range []struct {
		name, method, path, body string
		want                     int
	}{
		{"start during a run", http.MethodPost, webPath + "/cron/start", `{}`, http.StatusConflict},
		{"unknown action", http.MethodPost, webPath + "/cron/stop", `{}`, http.StatusBadRequest},
		{"resume without a pause", http.MethodPost, webPath + "/cron/resume", `{}`, http.StatusConflict},
		{"too many times", http.MethodGet, webPath + "/cron?next=1001", "", http.StatusBadRequest},
		{"unknown job", http.MethodGet, webPath + "x/cron", "", http.StatusNotFound},
	} {
		var apiErr v1.Refusal
		if code := f.do(c.method, c.path, c.body, &apiErr); code != c.want {
			t.Errorf("%s: got %d %s, want status %d", c.name, code, apiErr.Error, c.want)
		}
	}
	var c v1.Cron
	f.mustDo(http.MethodGet, webPath+"/cron", "", &c)
	if len(c.Runs) != 1 {
		t.Errorf("Runs = %+v, want only the one from before the rejected requests", c.Runs)
	}
}

func TestCronJobReplacedByService(t *testing.T) {
	f := newCronFixture(t, "CANCEL_NEW")
	f.mustDo(http.MethodPost, webPath+"/cron/start", `{}`, nil)
	f.setStatus(0, fsm.TaskFinished, "")
	f.mustDo(http.MethodPost, webPath+"/kill", `{}`, nil)
	f.mustDo(http.MethodPost, "/v1/jobs", jobFileText("web", 1), nil)
	var apiErr v1.Refusal
	if code := f.do(http.MethodGet, webPath+"/cron", "", &apiErr); code != http.StatusConflict {
		t.Errorf("job without a schedule: got %d %s, want 409", code, apiErr.Error)
	}
}

func TestCronStartReportsQueuedRun(t *testing.T) {
	f := newCronFixture(t, "queue")
	for _, want := range []string{"started", "queued"} {
		var done v1.Done
		f.mustDo(http.MethodPost, webPath+"/cron/start", `{}`, &done)
		if !strings.HasPrefix(done.Said, want) {
			t.Errorf("got %q, want %s", done.Said, want)
		}
	}
}
