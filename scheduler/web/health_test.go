package web

import (
	"testing"

	"github.com/dewarhq/dewar/scheduler/fsm"
	"github.com/dewarhq/dewar/scheduler/service"
	"github.com/dewarhq/dewar/task/health"
)

func (f *fixture) reportHealth(instance int, summary health.Summary) {
	r := &fsm.Reported{Status: fsm.TaskRunning, Reason: "REASON_TASK_HEALTH_CHECK_STATUS_UPDATED", Health: &summary}
	f.Store.View(func(s *fsm.State) { r.Task = s.Instances[fsm.Slot{Job: "www/prod/web", Instance: instance}].Task })
	f.propose(fsm.Event{Reported: r})
}

func TestPagesShowHealth(t *testing.T) {
	f := newFixture(t, service.Loop{})
	f.populate(0, 1, 1)
	f.reportHealth(1, health.Summary{Listed: true, Reason: "ship is not running"})
	f.do("", "/", nil).expect(200, "Needs attention", "DEGRADED", `title="1: degraded"`, "3 running (2 ready, 3 serving)", "ship is not running")
	f.do("", "/?search=pending", nil).expect(200, "No matching jobs")

	f.reportHealth(2, health.Summary{Reason: "app is in a crash loop", CrashLoop: "app", Restarts: 17, Failures: 18,
		LastFailure: health.Failure{Process: "app", Exit: "exited with status 1", Output: "<b>no route"}.Handle()})
	const cause = `app exited with status 1: "<b>no route"`
	f.do("", "/", nil).expect(200, "FAILING", `title="2: crash loop"`, "crash loop: "+cause).expectAbsent("<b>no route")
	f.do("", webJob, nil).expect(200, cause, `id="instances"`, ">web/2<", "CRASH LOOP", ">17<", ">web/1<", "DEGRADED", ">web/0<", "RUNNING")
	f.do("", "/history", nil).expect(200, "CRASH LOOP", cause)
	f.do("", webJob+"/2", nil).expect(200, "<h1>", "CRASH LOOP", "</h1>", cause)

	f.reportHealth(1, health.Summary{Ready: true, Listed: true})
	f.do("", webJob+"/1", nil).expect(200, "<h1>", "RUNNING", "</h1>").expectAbsent("REASON_")
	f.do("", webJob, nil).expect(200).expectAbsent("REASON_")
}

func TestPagesShowRestartBudget(t *testing.T) {
	f := newFixture(t, service.Loop{})
	f.propose(fsm.Event{Killed: &fsm.Killed{Job: "www/prod/web"}})
	f.create("www/prod/web", "service: true, instances: 3, restart_budget: {max_unavailable: 1}")
	request := health.RestartRequest{ID: 1, State: health.RestartWaiting, Check: "db", Since: 1}
	for i := range 3 {
		f.reportHealth(i, health.Summary{Listed: true, Restart: request.Handle()})
	}
	f.propose(fsm.Event{RestartsReviewed: &fsm.RestartsReviewed{Job: "www/prod/web"}})
	request.State = health.RestartGranted
	f.reportHealth(0, health.Summary{Reason: "check db is failing", Restart: request.Handle()})

	const cause = "3 of 3 instances fail check db; a shared dependency is the likely cause"
	f.do("", webJob, nil).expect(200, cause, "1 of 1 in use by instance 0", "instances 1-2 waiting, the longest for", `id="instances"`, "DEGRADED", "waiting to restart since").
		expect(200, cause, "0 of 3 ready, 2 serving", "not ready: check db is failing", `class="panel`).expectCount("causes reasons", 1)
	f.do("", webJob+"/1", nil).expect(200, cause, "for permission to restart").expectCount("causes reasons", 1)
	f.do("", "/", nil).expect(200, ">3</b> instances running", ">3</b> instances not ready (2 still serving)", `title="1: degraded"`, "3 running (0 ready, 2 serving)", cause)
	f.do("", "/history?kind=restart", nil).expect(200, "instance 0 is restarting", cause)
}

func TestBannerHasProbeResult(t *testing.T) {
	f := newRunningFixture(t, service.Loop{})
	f.propose(fsm.Event{Reported: &fsm.Reported{
		Task: f.taskID(webKey, 0), Status: fsm.TaskRunning, Ready: new(false),
		Message: "Check p/db is failing: status 503", Health: &health.Summary{Reason: "check p/db is failing", Cause: health.CauseCheck},
	}})
	f.do("", webJob+"/0", nil).expect(200, "causes reasons", "check p/db is failing: status 503", "<h2>Log")
}
