package web

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	v1 "github.com/dewarhq/dewar/scheduler/api/v1"
	"github.com/dewarhq/dewar/scheduler/fsm"
	"github.com/dewarhq/dewar/scheduler/leader"
	"github.com/dewarhq/dewar/scheduler/place"
	"github.com/dewarhq/dewar/scheduler/service"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/task/health"
)

const webKey = "www/prod/web"

// newRunningFixture returns a fixture whose job runs on the hosts host0 to host2.
func newRunningFixture(t *testing.T, loop service.Loop, roles ...string) *fixture {
	f := newFixture(t, loop, roles...)
	f.propose(fsm.Event{Upgraded: &fsm.Upgraded{Format: fsm.Format}})
	f.populate(0, 1, 3)
	return f
}

func (f *fixture) taskID(key fsm.Key, instance int) (id string) {
	f.Store.View(func(s *fsm.State) { id = s.Instances[fsm.Slot{Job: key, Instance: instance}].Task })
	return id
}

// start takes the pending task of an instance through all steps of a start.
func (f *fixture) start(key fsm.Key, instance int, host string) {
	id := f.taskID(key, instance)
	f.propose(fsm.Event{Assigned: &fsm.Assigned{Task: id, Agent: "id-of-" + host, Host: host}},
		fsm.Event{Reported: &fsm.Reported{Task: id, Status: fsm.TaskStarting}},
		fsm.Event{Reported: &fsm.Reported{Task: id, Status: fsm.TaskRunning, Health: &health.Summary{Reason: "p is starting"}}},
		fsm.Event{Reported: &fsm.Reported{Task: id, Status: fsm.TaskRunning, Health: &health.Summary{Ready: true, Listed: true}}})
}

// expectCount checks how often a text appears.
func (r response) expectCount(text string, want int) response {
	r.Helper()
	if got := strings.Count(r.text, text); got != want {
		r.Errorf("%s: %q appears %d times, want %d:\n%s", r.Request.URL, text, got, want, r.text)
	}
	return r
}

func TestHomeAnnouncesAgents(t *testing.T) {
	f := newRunningFixture(t, service.Loop{})
	f.do("", "/", nil).expect(200).expectAbsent("notice")
	f.report(webKey, 2, fsm.TaskPartitioned)
	f.propose(fsm.Event{Drained: &fsm.Drained{Hosts: []string{"host0"}, Reason: "new disks", Timeout: task.Duration(time.Hour)}})
	f.do("", "/", nil).expect(200, "notice broken", ">host2<", ">LOST<", "notice warning", ">host0<", ">DRAINING<", "new disks", `id="jobs"`).expectCount("notice", 2)
	f.do("", "/cluster", nil).expect(200, `<li class="broken">`, ">host2<", ">host0<", ">host1<")

	// A host that has run a task since is back, even if this node has seen no offer from it.
	f.start(webKey, 2, "host2")
	f.report(webKey, 2, fsm.TaskFinished)
	f.do("", "/", nil).expect(200, ">DRAINING<").expectCount("notice", 1)
	f.propose(fsm.Event{Drained: &fsm.Drained{Hosts: strings.Fields("a b c d e"), Timeout: task.Duration(time.Hour)}})
	f.do("", "/", nil).expect(200, "2 more agents unavailable").expectCount("notice", 4)
}

func TestHomeAnnouncesLostIdleAgent(t *testing.T) {
	agent := func(host string, lost time.Time) leader.KnownAgent {
		return leader.KnownAgent{Offer: place.Offer{Agent: place.Agent{Host: host}}, Lost: lost}
	}
	agents := []leader.KnownAgent{agent("idle", time.Now()), agent("back", time.Now()), agent("back", time.Time{})}
	f := newRunningFixture(t, service.Loop{Agents: func() []leader.KnownAgent { return agents }})
	f.do("", "/", nil).expect(200, "notice broken", ">idle<", ">LOST<").expectAbsent(">back<").expectCount("notice", 1)
}

func TestBrokenJobsAreRedAndFirst(t *testing.T) {
	f := newRunningFixture(t, service.Loop{})
	f.create("aaa/prod/pending", "service: true")
	f.propose(fsm.Event{Reported: &fsm.Reported{Task: f.taskID(webKey, 2), Status: fsm.TaskRunning, Ready: new(false), Health: &health.Summary{Reason: "check p/ready is failing"}}})
	f.do("", "/", nil).expect(200, `<li class="broken">`, webKey, ">FAILING<", "check p/ready is failing", "aaa/prod/pending").expectCount(`<li class="broken">`, 1)
	f.do("", webJob, nil).expect(200, "reasons broken", "check p/ready is failing", `class="panel`, `<tr class="broken">`, ">web/2<", ">UNHEALTHY<", ">web/0<")
	f.do("", "/jobs/aaa/prod/pending", nil).expect(200, "reasons warning").expectAbsent("broken")

	// A service without a ready instance is down, not degraded.
	id := f.taskID("aaa/prod/pending", 0)
	f.propose(fsm.Event{Assigned: &fsm.Assigned{Task: id, Agent: "a", Host: "a"}},
		fsm.Event{Reported: &fsm.Reported{Task: id, Status: fsm.TaskRunning, Health: &health.Summary{Reason: "p is starting"}}})
	f.do("", "/?search=aaa", nil).expect(200, `<li class="broken">`, ">UNAVAILABLE<")
}

func TestJobPageShowsDefinition(t *testing.T) {
	f := newFixture(t, service.Loop{}, "read")
	j := f.parseJob(`jobs: [{role: a, environment: prod, name: b, cluster: c, task: {image: "registry.example/shop:1.4", resources: {cpu: 1, ram: 1GB, disk: 1GB}, processes: [
		{name: api, cmdline: "serve {{thermos.ports[http]}} --db postgres://app:hunter2@db", checks: [
			{name: ready, role: readiness, interval: 7s, http: {port: http, endpoint: "/ready?key=hunter2"}}, {name: live, tcp: {port: http}}]},
		{name: ship, argv: [ship, "two words"], check: {shell: test -e alive}}]}}]`)
	f.propose(fsm.Event{Upgraded: &fsm.Upgraded{Format: fsm.Format}}, fsm.Event{Created: &fsm.Created{Job: j}})
	f.do("read", "/jobs/a/prod/b", nil).expect(200, "Image", "registry.example/shop:1.4", "Command", "api:", "serve {{", "ship 'two words'",
		"Check", "readiness of api, every 7s", "HTTP GET /ready", "on localhost:http", "TCP localhost:http", "test -e alive").
		expectAbsent("hunter2")
}

func TestCauseComesFirstAndOnce(t *testing.T) {
	f := newRunningFixture(t, service.Loop{})
	const message = "p exited with status 1: the database is locked"
	f.create("a/prod/b", "max_task_failures: 3")
	for range 2 {
		id := f.taskID("a/prod/b", 0)
		f.start("a/prod/b", 0, "h")
		f.propose(fsm.Event{Reported: &fsm.Reported{Task: id, Status: fsm.TaskFailed, Message: message, Reason: "REASON_CONTAINER_LIMITATION_MEMORY"}})
	}
	f.do("", "/jobs/a/prod/b", nil).expect(200, "reasons", `id="instances"`, ">b/0<", "Recent failures", message, "same as above").
		expectAbsent("previous task a-", "id-of-h", "REASON_")
	f.do("", "/jobs/a/prod/b/0", nil).expect(200, "reasons", "Status changes", "container limitation memory").
		expectAbsent("REASON_", "previous task a-")

	// Instances with the same cause share one explanation, which starts with the cause.
	for i := range 2 {
		f.reportHealth(i, health.Summary{Reason: "p is not running"})
	}
	f.do("", webJob, nil).expect(200, "<p>not ready: p is not running <small", "instances www/prod/web/0-1", `class="panel`).expectCount("causes reasons", 1)
}

func TestPausedUpdateWithCanary(t *testing.T) {
	f := newRunningFixture(t, service.Loop{})
	f.propose(fsm.Event{Updated: &fsm.Updated{Job: f.newJob(webKey, "service: true, instances: 3, update_config: {canary: 1, watch: 0}", "new")}})
	f.report(webKey, 0, fsm.TaskKilled)
	f.start(webKey, 0, "host0")
	f.do("", "/?search=paused", nil).expect(200, "Needs attention", ">RUNNING<", ">UPDATE PAUSED<", `class="is-running canary"`, "1 canary", "1 of 3 updated").
		expectAbsent(">PAUSED<")
	f.do("", webJob, nil).expect(200, "<h1>", ">RUNNING<", "</h1>", ">UPDATE PAUSED<", ">Promote canaries…<", `>web/0</a> <span class="tag">canary<`, ">web/1<").
		expectAbsent(">Resume…<").
		expectCount(` canary"`, 1).expectCount(">canary<", 1)
	f.do("", webJob+"/0", nil).expect(200, "<h1>", ">canary<", "</h1>")
	for _, path := range []string{"/", webJob, webJob + "/versions", "/history"} {
		f.do("", path, nil).expect(200).expectAbsent("ROLL_", "ROLLING_")
	}

	f.propose(fsm.Event{UpdateControlled: &fsm.UpdateControlled{Job: webKey, Action: fsm.Resume}})
	f.do("", webJob, nil).expect(200, "<h1>", ">UPDATING<", "</h1>").expectAbsent(` canary"`, ">canary<")
	f.propose(fsm.Event{UpdateControlled: &fsm.UpdateControlled{Job: webKey, Action: fsm.Pause}})
	f.do("", webJob, nil).expect(200, ">Resume…<").expectAbsent("Promote")
}

func TestScriptsAreDiffedByLine(t *testing.T) {
	f := newFixture(t, service.Loop{}, "read")
	const job = `jobs: [{role: www, environment: prod, name: web, cluster: c, service: true, instances: 3, task: {resources: {cpu: 1, ram: 1GB, disk: 1GB},
		processes: [{name: p, cmdline: "cd /srv\nserve\nping db://app:hunter2@db"}]}}]`
	f.propose(fsm.Event{Updated: &fsm.Updated{Job: f.parseJob(job)}})
	f.do("read", webJob, nil).expect(200, "<ins>+ cd /srv</ins><span>  serve</span><ins>+ ping db://").expectAbsent("hunter2")
}

func TestJobPageShowsEndpoints(t *testing.T) {
	f := newFixture(t, service.Loop{})
	f.propose(fsm.Event{Upgraded: &fsm.Upgraded{Format: fsm.Format}})
	for i, status := range []fsm.Status{fsm.TaskRunning, fsm.TaskStarting} {
		id := f.taskID(webKey, i)
		f.propose(fsm.Event{Assigned: &fsm.Assigned{Task: id, Agent: "a", Host: "h", Ports: map[string]int{"http": 31000 + i}}},
			fsm.Event{Reported: &fsm.Reported{Task: id, Status: status}})
	}
	f.do("", webJob, nil).expect(200, "DNS name", "web.prod.www.test", "Endpoints (http)", "<dd>h:31000</dd>")
}

func TestCronRunsInEvents(t *testing.T) {
	f := newRunningFixture(t, service.Loop{})
	const key = "a/prod/report"
	f.create(key, `cron_schedule: "* * * * *", instances: 2`)
	run := func(first fsm.Status) {
		f.propose(fsm.Event{CronControlled: &fsm.CronControlled{Job: key, Action: fsm.CronStart}})
		for i, status := range []fsm.Status{first, fsm.TaskFinished} {
			f.start(key, i, "h")
			f.report(key, i, status)
		}
	}
	for range 4 {
		run(fsm.TaskFinished)
	}
	run(fsm.TaskFailed)
	f.do("", "/", nil).expect(200, "Recent events", ">"+key+"<", ">FAILED<", ">www/prod/web/").expectCount(">"+key, 1+maxNoisyRows)
	run(fsm.TaskFinished)
	f.do("", "/history?kind=run", nil).expect(200, ">FINISHED<", ">FAILED<", ">FINISHED<").expectCount(">FAILED<", 1)
}

func TestStartIsOneRow(t *testing.T) {
	f := newFixture(t, service.Loop{})
	f.propose(fsm.Event{Upgraded: &fsm.Upgraded{Format: fsm.Format}})
	f.start(webKey, 0, "host0")
	for _, path := range []string{"/", "/history"} {
		f.do("", path, nil).expectCount(">www/prod/web/0<", 1).expect(200, ">www/prod/web/0<", ">RUNNING<").
			expectAbsent(">ASSIGNED<", ">STARTING<", ">NOT READY<")
	}
	f.do("", "/history", nil).expect(200, ">www/prod/web/1<", ">PENDING<")
	page := f.do("", webJob+"/0", nil).expect(200, "Task history", `class="legend"`, ">WAITING<", ">STARTING<", ">RUNNING<", "Status changes").
		expectAbsent(">NOT READY<")
	_, page.text, _ = strings.Cut(page.text, "Status changes")
	page.expect(200, ">RUNNING<", "after the task was created").expectAbsent(">PENDING<", ">ASSIGNED<", ">STARTING<", ">NOT READY<")

	// What happens after the start keeps its own rows.
	f.reportHealth(0, health.Summary{Reason: "p is not running"})
	f.reportHealth(0, health.Summary{Ready: true, Listed: true})
	f.do("", "/history", nil).expectCount(">www/prod/web/0<", 3)
	f.do("", webJob+"/0", nil).expect(200, "Status changes", ">RUNNING<", ">NOT READY<", ">RUNNING<")
}

// The list explains as many pending jobs as "dewar job list", also if they do not wait for capacity.
func TestJobsPageExplainsHeldJobs(t *testing.T) {
	var f *fixture
	f = newFixture(t, service.Loop{WaitCauses: func(key fsm.Key) (map[string]v1.Cause, error) {
		causes := map[string]v1.Cause{}
		f.Store.View(func(s *fsm.State) {
			for _, pending := range s.TasksOf(key) {
				causes[pending.ID] = v1.Cause{Code: v1.CauseVolumeHostLost, Message: "the host of its volume is down"}
			}
		})
		return causes, nil
	}})
	for i := range 9 {
		f.create(fsm.Key(fmt.Sprint("db/prod/shard", i)), "service: true")
	}
	f.do("", "/", nil).expectCount("the host of its volume is down", 10)
}

func TestOffersAndPendingJobs(t *testing.T) {
	f := newFixture(t, service.Loop{
		Offers: func(context.Context) ([]place.Offer, error) {
			return []place.Offer{{ID: "7c9636ef-O49", Agent: place.Agent{Host: "small"}}}, nil
		},
		Vetoes: func(context.Context, *fsm.Task) (place.Vetoes, error) {
			return place.Vetoes{Agents: 1, Reasons: []place.Veto{{Agents: 1, Reason: "not enough memory"}}}, nil
		},
	})
	f.do("", "/cluster", nil).expect(200, "Offers", ">small<").expectAbsent("7c9636ef")
	f.do("", "/", nil).expect(200, ">PENDING<", "no agent fits: not enough memory")
}
