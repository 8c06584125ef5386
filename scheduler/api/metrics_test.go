package api

import (
	"fmt"
	"io"
	"net/http"
	"regexp"
	"strings"
	"testing"

	v1 "github.com/dewarhq/dewar/scheduler/api/v1"
	"github.com/dewarhq/dewar/scheduler/fsm"
	"github.com/dewarhq/dewar/scheduler/service"
)

// metrics returns the page that Prometheus reads.
func (f *fixture) metrics() string {
	f.Helper()
	resp, err := http.Get(f.url + "/metrics")
	if err != nil {
		f.Fatal(err)
	}
	defer resp.Body.Close()
	text, err := io.ReadAll(resp.Body)
	if err != nil {
		f.Fatal(err)
	}
	return string(text)
}

// The metrics report the updates in progress, the result of the last update, and the result of
// each cron run.
func TestChangeMetrics(t *testing.T) {
	f := newFixture(t, service.Config{})
	const timestampPattern = ` 1\.\d+e\+09`
	f.mustDo(http.MethodPost, webPath+"/update", jobFileText("web", 1), nil)
	f.wantMetrics(`dewar_scheduler_updates{status="ROLLING_FORWARD"} 1`, `dewar_scheduler_updates{status="ROLLING_BACK"} 0`)
	f.mustDo(http.MethodPost, webPath+"/update/pause", `{}`, nil)
	f.wantMetrics(`dewar_scheduler_updates{status="ROLLING_FORWARD"} 0`, `dewar_scheduler_updates{status="ROLL_FORWARD_PAUSED"} 1`)
	f.mustDo(http.MethodPost, webPath+"/update/abort", `{}`, nil)
	f.wantMetrics(`dewar_scheduler_updates{status="ROLL_FORWARD_PAUSED"} 0`, `dewar_scheduler_update_end_timestamp_seconds{key="www/prod/web",status="ABORTED"}`+timestampPattern)

	f.mustDo(http.MethodPost, "/v1/jobs", strings.Replace(jobFileText("sum", 1), `"service": true`, `"cron_schedule": "0 12 1 1 *", "cron_collision_policy": "queue"`, 1), nil)
	const sum = "/v1/jobs/www/prod/sum"
	for _, status := range []fsm.Status{fsm.TaskFailed, fsm.TaskFinished, fsm.TaskFinished} {
		f.mustDo(http.MethodPost, sum+"/cron/start", `{}`, nil)
		var job v1.JobStatus
		f.mustDo(http.MethodGet, sum, "", &job)
		id := job.Each[0].Task.ID
		f.propose(fsm.Event{Assigned: &fsm.Assigned{Task: id, Agent: "A1"}})
		f.propose(fsm.Event{Reported: &fsm.Reported{Task: id, Status: status, Agent: "A1"}})
	}
	series := func(name, result string, count int) string {
		return fmt.Sprintf(`dewar_scheduler_cron_%s{key="www/prod/sum"%s} %d`, name, result, count)
	}
	f.wantMetrics(series("runs_total", `,result="failed"`, 1), series("runs_total", `,result="succeeded"`, 2), series("runs_total", `,result="skipped"`, 0), series("late_runs_total", "", 0),
		`dewar_scheduler_cron_last_begin_timestamp_seconds{key="www/prod/sum"}`+timestampPattern, `dewar_scheduler_cron_last_success_timestamp_seconds{key="www/prod/sum"}`+timestampPattern)
}

func (f *fixture) wantMetrics(patterns ...string) {
	f.Helper()
	text := f.metrics()
	for _, p := range patterns {
		if !regexp.MustCompile(`(?m)^` + p + `$`).MatchString(text) {
			f.Errorf("metrics do not contain %s", p)
		}
	}
}
