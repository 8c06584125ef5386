package api

import (
	"net/http"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	v1 "github.com/dewarhq/dewar/scheduler/api/v1"
	"github.com/dewarhq/dewar/scheduler/fsm"
	"github.com/dewarhq/dewar/scheduler/service"
	"github.com/dewarhq/dewar/task/health"
	"github.com/dewarhq/dewar/view/jobs"
)

var (
	readySummary = health.Summary{Ready: true, Listed: true}
	appFailure   = health.Failure{Process: "app", Exit: "exited with status 1", Output: "cannot read /etc/app.toml"}
)

const appFailureText = `app exited with status 1: "cannot read /etc/app.toml"`

// reportHealth sends a status update with a summary for the newest task of an instance of www/prod/web.
func (f *fixture) reportHealth(instance int, status fsm.Status, summary health.Summary) {
	f.Helper()
	task := f.jobStatus().Each[instance].Task
	if task.Status == "PENDING" {
		f.propose(fsm.Event{Assigned: &fsm.Assigned{Task: task.ID, Agent: "A1", Host: "host1", Ports: map[string]int{"http": 31000 + instance}}})
	}
	r := &fsm.Reported{Task: task.ID, Status: status, Agent: "A1", Health: &summary}
	if status == fsm.TaskRunning {
		r.Reason = "REASON_TASK_HEALTH_CHECK_STATUS_UPDATED"
	}
	f.propose(fsm.Event{Reported: r})
}

func (f *fixture) jobStatus() (job v1.JobStatus) {
	f.Helper()
	f.mustDo(http.MethodGet, webPath, "", &job)
	return job
}

// causes returns the causes that why reports, by instance.
func (f *fixture) causes(query string) map[int][]string {
	f.Helper()
	var why v1.Why
	f.mustDo(http.MethodGet, webPath+"/why"+query, "", &why)
	causes := map[int][]string{}
	for _, i := range why.Instances {
		causes[i.Instance] = i.Causes
	}
	return causes
}

// newMixedService has a ready, a degraded and a dead instance, all of them RUNNING.
func newMixedService(t *testing.T) *fixture {
	f := newFixture(t, service.Config{})
	f.mustDo(http.MethodPost, "/v1/jobs", jobFileText("web", 3), nil)
	for i := range 3 {
		f.reportHealth(i, fsm.TaskRunning, readySummary)
	}
	f.reportHealth(1, fsm.TaskRunning, health.Summary{Listed: true, Reason: "ship is not running"})
	f.reportHealth(2, fsm.TaskRunning, health.Summary{Reason: "app is in a crash loop", CrashLoop: "app", Restarts: 4, Failures: 5, LastFailure: appFailure.Handle()})
	return f
}

func TestEndpointsAreListedInstances(t *testing.T) {
	var list v1.Endpoints
	newMixedService(t).mustDo(http.MethodGet, "/v1/endpoints", "", &list)
	var got []int
	for _, e := range list.Endpoints {
		got = append(got, e.Instance)
	}
	if !slices.Equal(got, []int{0, 1}) {
		t.Errorf("endpoint instances = %v, want [0 1] (ready and degraded)", got)
	}
}

func TestHealthOfRunningInstances(t *testing.T) {
	f := newMixedService(t)
	if diff := cmp.Diff(&v1.JobHealth{Ready: 1, Degraded: 1, CrashLooping: 1, Restarts: 4}, f.jobStatus().Health); diff != "" {
		t.Errorf("mismatch (-want +got):\n%s", diff)
	}
	causes := f.causes("")
	if len(causes) != 2 || !strings.Contains(causes[1][0], "ship is not running") || causes[2][0] != appFailureText || causes[2][1] != "crash loop: 4 restarts so far" {
		t.Errorf("unexpected causes: %v", causes)
	}
	const key = `\{key="www/prod/web"\} `
	f.wantMetrics("dewar_scheduler_job_wanted_instances"+key+"3", "dewar_scheduler_job_ready_instances"+key+"1", "dewar_scheduler_job_degraded_instances"+key+"1",
		"dewar_scheduler_job_crash_looping_instances"+key+"1", "dewar_scheduler_job_restarts"+key+"4")
}

// The failure of a task that exited stays visible while its replacement waits.
func TestHealthOfReplacedTasks(t *testing.T) {
	f := newFixture(t, service.Config{})
	f.mustDo(http.MethodPost, "/v1/jobs", jobFileText("web", 1), nil)
	failed := health.Summary{Restarts: 2, Failures: 3, LastFailure: appFailure.Handle()}
	f.reportHealth(0, fsm.TaskFailed, failed)
	if h, causes := f.jobStatus().Health, f.causes("")[0]; *h != (v1.JobHealth{Restarts: 3}) || causes[0] != appFailureText {
		t.Errorf("after one failure: got %+v, %q; want 3 restarts and the failure", h, causes)
	}
	f.reportHealth(0, fsm.TaskFailed, failed)
	if h, causes := f.jobStatus().Health, f.causes("")[0]; *h != (v1.JobHealth{CrashLooping: 1, Restarts: 6}) || causes[0] != appFailureText {
		t.Errorf("after two failures: got %+v, %q; want a crash loop, 6 restarts and the failure", h, causes)
	}
	f.wantMetrics(`dewar_scheduler_job_crash_looping_instances\{key="www/prod/web"\} 1`)

	f.mustDo(http.MethodPost, webPath+"/restart", "{}", nil)
	step := &fsm.RestartAdvanced{Job: "www/prod/web", Stop: []fsm.Replaced{{Instance: 0, Was: fsm.WasFailing}}}
	f.store.View(func(s *fsm.State) { step.Began = s.Jobs[step.Job].Rolling.Began })
	f.propose(fsm.Event{RestartAdvanced: step}) // as the leader would
	if h := f.jobStatus().Each[0].Health; *h != (v1.InstanceHealth{}) {
		t.Errorf("health after job restart = %+v, want the zero value", h)
	}
}

func TestWhyIgnoresOldFailure(t *testing.T) {
	f := newFixture(t, service.Config{})
	f.mustDo(http.MethodPost, "/v1/jobs", jobFileText("web", 1), nil)
	f.reportHealth(0, fsm.TaskRunning, health.Summary{Reason: "check app/readiness is failing", Restarts: 1, Failures: 1, LastFailure: appFailure.Handle()})
	causes := f.causes("")[0]
	if len(causes) != 2 || !strings.Contains(causes[0], "check app/readiness is failing") || causes[1] != "last failure: "+appFailureText+"; 1 restart so far" {
		t.Errorf("unexpected causes: %q", causes)
	}
}

// A server that keeps exiting with status 0 is in a crash loop, although none of its restarts is counted.
func TestWhyOmitsUncountedRestarts(t *testing.T) {
	f := newFixture(t, service.Config{})
	f.mustDo(http.MethodPost, "/v1/jobs", jobFileText("web", 1), nil)
	exit := health.Failure{Process: "app", Exit: "exited with status 0 within a second"}
	f.reportHealth(0, fsm.TaskRunning, health.Summary{Reason: "app is in a crash loop", CrashLoop: "app", LastFailure: exit.Handle()})
	if causes := f.causes("")[0]; !slices.Contains(causes, "crash loop") {
		t.Errorf("got the causes %q, want a crash loop without a number of restarts", causes)
	}
}

func TestWhyReportsCurrentReason(t *testing.T) {
	f := newFixture(t, service.Config{})
	f.mustDo(http.MethodPost, "/v1/jobs", jobFileText("web", 1), nil)
	f.reportHealth(0, fsm.TaskRunning, health.Summary{Reason: "db is starting"})
	f.reportHealth(0, fsm.TaskRunning, health.Summary{Reason: "the task is paused"})
	if diff := cmp.Diff([]string{"RUNNING on host1: not ready: the task is paused"}, f.causes("")[0]); diff != "" {
		t.Errorf("mismatch (-want +got):\n%s", diff)
	}
}

func TestWhyListsInstancesWithoutTask(t *testing.T) {
	f := newFixture(t, service.Config{})
	f.mustDo(http.MethodPost, webPath+"/update", jobFileText("web", 3), nil)
	f.reportHealth(0, fsm.TaskRunning, readySummary)
	waiting := []string{"not started yet: waiting for the update to revision 1 (ROLLING_FORWARD)"}
	if diff := cmp.Diff(map[int][]string{1: waiting, 2: waiting}, f.causes("")); diff != "" {
		t.Errorf("mismatch (-want +got):\n%s", diff)
	}
	f.mustDo(http.MethodPost, webPath+"/update/pause", "{}", nil)
	if diff := cmp.Diff(map[int][]string{2: {"not started yet: waiting for the update to revision 1 (ROLL_FORWARD_PAUSED)"}}, f.causes("?instance=2")); diff != "" {
		t.Errorf("mismatch (-want +got):\n%s", diff)
	}
}

func TestBatchFailureMetric(t *testing.T) {
	const series = `dewar_scheduler_job_failure_timestamp_seconds{key="www/prod/web"}`
	f := newFixture(t, service.Config{})
	f.mustDo(http.MethodPost, "/v1/jobs", strings.Replace(jobFileText("web", 2), `"service": true`, `"max_task_failures": 2`, 1), nil)
	f.reportHealth(0, fsm.TaskFinished, health.Summary{})
	f.reportHealth(1, fsm.TaskFailed, health.Summary{})
	if strings.Contains(f.metrics(), series) {
		t.Error("the job counts as failed although it has a retry left")
	}
	f.reportHealth(1, fsm.TaskFailed, health.Summary{})
	f.wantMetrics(regexp.QuoteMeta(series) + ` 1\.\d+e\+09`)
	if h := f.jobStatus().Health; h.CrashLooping != 0 {
		t.Errorf("a job that has ended is in a crash loop: %+v", h)
	}
}

// A change of readiness moves since, but not the time for which "job status" shows the task as RUNNING.
func TestStatusSinceIgnoresReadiness(t *testing.T) {
	f := newFixture(t, service.Config{})
	f.mustDo(http.MethodPost, "/v1/jobs", jobFileText("web", 1), nil)
	f.reportHealth(0, fsm.TaskRunning, readySummary)
	started := f.jobStatus().Each[0].Task.Since
	f.reportHealth(0, fsm.TaskRunning, health.Summary{Reason: "app is not running"})
	f.reportHealth(0, fsm.TaskRunning, readySummary)
	status := f.jobStatus()
	task := status.Each[0].Task
	if !task.StatusSince.Equal(started) || !task.Since.After(started) {
		t.Errorf("status_since = %v and since = %v for a task that started at %v", task.StatusSince, task.Since, started)
	}
	task.Since = started.Add(time.Minute)
	if text := jobs.Status(&status, started.Add(90*time.Second)); !regexp.MustCompile(`RUNNING +1m30s `).MatchString(text) {
		t.Errorf("the task is not shown as RUNNING for 1m30s:\n%s", text)
	}
}

func TestWhyFollowsCauseNotWording(t *testing.T) {
	f := newFixture(t, service.Config{})
	f.mustDo(http.MethodPost, "/v1/jobs", jobFileText("web", 1), nil)
	for _, c := range []struct {
		reason       string
		cause        health.Cause
		failureFirst bool
	}{
		{"any wording", health.CauseLastFailure, true},
		{"storage app is in use", health.CauseOther, false},
	} {
		f.reportHealth(0, fsm.TaskRunning, health.Summary{Reason: c.reason, Cause: c.cause, Failures: 1, LastFailure: appFailure.Handle()})
		if causes := f.causes("")[0]; (causes[0] == appFailureText) != c.failureFirst {
			t.Errorf("%s: unexpected causes: %q", c.reason, causes)
		}
	}
}
