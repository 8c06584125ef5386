package api

import (
	"net/http"
	"regexp"
	"strings"
	"testing"
	"time"

	v1 "github.com/dewarhq/dewar/scheduler/api/v1"
	"github.com/dewarhq/dewar/scheduler/fsm"
	"github.com/dewarhq/dewar/scheduler/service"
	"github.com/dewarhq/dewar/task/health"
	"github.com/dewarhq/dewar/view/jobs"
)

// Five of six instances fail one check, and one of them restarts.
func TestRestartBudgetViews(t *testing.T) {
	f := newFixture(t, service.Config{})
	const file = `jobs: [{role: www, environment: prod, cluster: c, name: web, service: true, instances: 6, restart_budget: {max_unavailable: 25%},
  task: {resources: {cpu: 1, ram: 64MB}, processes: [{name: app, cmdline: serve, check: {name: db, shell: ping}}]}}]`
	f.mustDo(http.MethodPost, "/v1/jobs", file, nil)
	request := health.RestartRequest{ID: 1, State: health.RestartWaiting, Process: "app", Check: "db", Since: 1}
	for i := range 5 {
		f.reportHealth(i, fsm.TaskRunning, health.Summary{Listed: true, Restart: request.Handle()})
	}
	f.reportHealth(5, fsm.TaskRunning, readySummary)
	f.propose(fsm.Event{RestartsReviewed: &fsm.RestartsReviewed{Job: "www/prod/web"}})
	request.State = health.RestartGranted
	f.reportHealth(0, fsm.TaskRunning, health.Summary{Reason: "check app/db is failing", Restart: request.Handle()})

	status := f.jobStatus()
	var why, whyOne v1.Why
	f.mustDo(http.MethodGet, webPath+"/why", "", &why)
	f.mustDo(http.MethodGet, webPath+"/why?instance=2", "", &whyOne)
	const (
		shared = "5 of 6 instances fail check db; a shared dependency is the likely cause"
		use    = `1 of 1 in use by instance 0 for \S+; instances 1-4 waiting, the longest for \S+`
	)
	for output, patterns := range map[string][]string{
		jobs.Status(&status, time.Now()): {shared, use, `(?m)^0 .* holding the restart budget for \S+: check db failed`, `(?m)^4 .* waiting to restart for \S+: check db failed`},
		jobs.Why(&why):                   {"^job www/prod/web: " + shared, use, "web/0: restarted because check db failed", "web/1-4: check db fails; waiting for permission .* still listed"},
		jobs.Why(&whyOne):                {shared, `web/2: check db fails; waiting for \S+ for permission`},
	} {
		for _, pattern := range patterns {
			if !regexp.MustCompile(pattern).MatchString(output) {
				t.Errorf("no match for %q in:\n%s", pattern, output)
			}
		}
	}
	var list v1.Endpoints
	if f.mustDo(http.MethodGet, "/v1/endpoints", "", &list); len(list.Endpoints) != 5 {
		t.Errorf("got %d endpoints, want all but the restarting instance", len(list.Endpoints))
	}
	const key = `\{key="www/prod/web"\} `
	f.wantMetrics("dewar_scheduler_job_restart_waiting_instances"+key+"4", "dewar_scheduler_job_restart_holding_instances"+key+"1", "dewar_scheduler_job_restart_held_timestamp_seconds"+key+`1\.\d+e\+09`)

	var done v1.Done
	f.mustDo(http.MethodPost, webPath+"/update", strings.Replace(file, "25%", "50%", 1), &done)
	if b := f.jobStatus().RestartBudget; b.MaxUnavailable != 3 || len(b.Waiting) != 4 || !strings.HasPrefix(done.Said, "settings changed") {
		t.Errorf("after raising max_unavailable: %q, %+v", done.Said, b)
	}
}

func TestJobWithoutBudgetShowsNone(t *testing.T) {
	status := newMixedService(t).jobStatus()
	if output := jobs.Status(&status, time.Now()); status.RestartBudget != nil || strings.Contains(output, "budget") {
		t.Errorf("RestartBudget = %+v, want nil:\n%s", status.RestartBudget, output)
	}
}
