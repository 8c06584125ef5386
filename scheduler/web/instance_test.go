package web

import (
	"context"
	"html"
	"regexp"
	"slices"
	"strings"
	"testing"

	v1 "github.com/dewarhq/dewar/scheduler/api/v1"
	"github.com/dewarhq/dewar/scheduler/fsm"
	"github.com/dewarhq/dewar/scheduler/place"
	"github.com/dewarhq/dewar/scheduler/service"
	"github.com/dewarhq/dewar/task/health"
	"github.com/dewarhq/dewar/view/taskview"
)

const (
	shopKey  = "www/prod/shop"
	shopPage = "/jobs/" + shopKey + "/0"
)

// newShopFixture returns a fixture with a pending instance whose process web has two checks.
func newShopFixture(t *testing.T, loop service.Loop) *fixture {
	f := newFixture(t, loop, "read", "deploy")
	job := f.parseJob(`jobs: [{role: www, environment: prod, name: shop, cluster: c, service: true, task: {resources: {cpu: 1, ram: 1GB, disk: 1GB},
		processes: [{name: web, cmdline: serve, restart: always, checks: [{name: db, role: readiness, shell: ping}, {name: up, shell: ping}]}]}}]`)
	f.propose(fsm.Event{Upgraded: &fsm.Upgraded{Format: fsm.Format}}, fsm.Event{Created: &fsm.Created{Job: job}})
	return f
}

func (f *fixture) reportShop(r fsm.Reported) {
	r.Task = f.taskID(shopKey, 0)
	f.propose(fsm.Event{Reported: &r})
}

// failLaunch places the pending task on a host, where it ends without having run. It returns the task's ID.
func (f *fixture) failLaunch(host string, r fsm.Reported) string {
	id := f.taskID(shopKey, 0)
	f.propose(fsm.Event{Assigned: &fsm.Assigned{Task: id, Agent: host, Host: host, Ports: map[string]int{"http": 31000}}})
	f.reportShop(fsm.Reported{Status: fsm.TaskStarting})
	f.reportShop(r)
	return id
}

func (f *fixture) observe(o taskview.Overview) {
	f.overviews.source = overviewFunc(func(context.Context) (taskview.Overview, error) { return o, nil })
}

var (
	bannerHTML = regexp.MustCompile(`(?s)<section id="cause".*?</section>`)
	htmlTag    = regexp.MustCompile(`<[^>]*>`)
)

// expectBanner checks that the paragraphs of the banner begin with these texts, and that it has no others.
func (r response) expectBanner(want ...string) response {
	r.Helper()
	var got []string
	for _, paragraph := range strings.Split(bannerHTML.FindString(r.text), "<p>")[1:] {
		got = append(got, html.UnescapeString(htmlTag.ReplaceAllString(paragraph, "")))
	}
	if !slices.EqualFunc(got, want, strings.HasPrefix) {
		r.Errorf("%s: got the banner %q, want %q", r.Request.URL, got, want)
	}
	return r
}

func TestHealthyInstanceHasNoBanner(t *testing.T) {
	f := newShopFixture(t, service.Loop{})
	f.start(shopKey, 0, "a1")
	f.observe(taskview.Overview{Checks: []taskview.CheckOverview{{Name: "web/up", Verdict: "healthy", Outcome: "ok", Result: "ok in 1ms"}}})
	f.do("deploy", shopPage, nil).expectBanner().expect(200, "Host", ">a1<", "Revision", ">1<", "ok in 1ms").expectAbsent("Other tasks")
}

// Whatever ends a service's tasks is the cause of its crash loop, even if no process has failed.
func TestBannerLeadsWithEndOfPreviousTask(t *testing.T) {
	earlierFailure := &health.Summary{Failures: 1, LastFailure: health.Failure{Process: "web", Exit: "exited with status 3"}.Handle()}
	for want, report := range map[string]fsm.Reported{
		"Artifact https://xxxxx@repo/a.tgz failed: 404": {Status: fsm.TaskFailed, Message: "Artifact https://u:pw@repo/a.tgz failed: 404", Reason: "REASON_CONTAINER_LAUNCH_FAILED"},
		"Image shop:9 not found":                        {Status: fsm.TaskFailed, Message: "Image shop:9 not found"},
		"container launch failed":                       {Status: fsm.TaskFailed, Reason: "REASON_CONTAINER_LAUNCH_FAILED"},
		"Disk limit exceeded":                           {Status: fsm.TaskFailed, Message: "Disk limit exceeded", Health: earlierFailure},
		"the previous task finished: All done":          {Status: fsm.TaskFinished, Message: "All done"},
	} {
		t.Run(want, func(t *testing.T) {
			f := newShopFixture(t, service.Loop{})
			f.failLaunch("a1", report)
			id := f.failLaunch("a2", report)
			for _, role := range []string{"read", "deploy"} {
				page := f.do(role, shopPage, nil).expect(200, "CRASH LOOP", "Last host", ">a2<", "http=31000", `<section id="cause"`, want, "crash loop: 2").
					expectAbsent("REASON_", "u:pw")
				page.expectCount(">"+id, 1)
				if _, first, _ := strings.Cut(bannerHTML.FindString(page.text), "<p>"); !strings.HasPrefix(first, want) {
					t.Errorf("the banner begins with %q, want %q", first, want)
				}
				if report.Message != "" {
					page.expectCount(want[len(want)-8:], 1)
				}
			}
		})
	}
}

// A follower gets no explanation from the leader.
func TestBannerOnFollower(t *testing.T) {
	f := newShopFixture(t, service.Loop{})
	for _, host := range []string{"a1", "a2"} {
		f.failLaunch(host, fsm.Reported{Status: fsm.TaskFailed, Message: "Image shop:9 not found"})
	}
	p := &instancePage{}
	f.Store.View(func(s *fsm.State) { p.readState(s, s.Jobs[shopKey], 0) })
	want := []string{"Image shop:9 not found", "crash loop: 2 consecutive early failures"}
	if got := p.explain(v1.Why{}, taskview.Overview{}, false).sentences; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestBannerOfEarlierTask(t *testing.T) {
	f := newShopFixture(t, service.Loop{})
	id := f.failLaunch("a1", fsm.Reported{Status: fsm.TaskFailed, Message: `web exited with status 1; last line of stderr: "no route"`})
	f.start(shopKey, 0, "a2")
	f.do("read", shopPage, nil).expectBanner("the previous task failed on a1 at", `stderr: "no route"`).expectCount("no route", 1)
	f.do("read", shopPage+"?task="+id, nil).expectBanner("web exited with status 1", `stderr: "no route"`).
		expect(200, ">RUNNING<", ">a1<", "an earlier task", "reasons broken", "Other tasks", ">a2<").expectCount("no route", 1)
}

func TestBannerOfPendingInstance(t *testing.T) {
	f := newShopFixture(t, service.Loop{Vetoes: func(context.Context, *fsm.Task) (place.Vetoes, error) {
		return place.Vetoes{Agents: 2, Reasons: []place.Veto{{Agents: 2, Reason: "not enough memory"}}}, nil
	}})
	f.do("read", shopPage, nil).expectBanner("no agent fits", "2 agents: not enough memory").expect(200, "not placed", "Revision")
	f.start(shopKey, 0, "a1")
	f.propose(fsm.Event{Restarted: &fsm.Restarted{Job: shopKey, Instances: []int{0}, Reason: "it leaks"}})
	f.reportShop(fsm.Reported{Status: fsm.TaskKilled})
	f.do("read", shopPage, nil).expectBanner("no agent fits", "2 agents: not enough memory", "the previous task was killed: restarted").expectCount("it leaks", 1)
}

// While its replacement waits for a host, the old task is the one that should serve.
func TestBannerDuringOverlap(t *testing.T) {
	f := newShopFixture(t, service.Loop{})
	f.start(shopKey, 0, "a1")
	old := f.taskID(shopKey, 0)
	f.propose(fsm.Event{Updated: &fsm.Updated{Job: f.newJob(shopKey, "service: true, update_config: {overlap: true}", "new")}})
	f.do("read", shopPage, nil).expectBanner("waiting for an agent").expect(200, ">a1<", ">1<", "(newest task: 2)", old, ">RUNNING<")
	f.propose(fsm.Event{Reported: &fsm.Reported{Task: old, Status: fsm.TaskRunning, Health: &health.Summary{Reason: "web is not running"}}})
	f.do("read", shopPage, nil).expectBanner("waiting for an agent", "the old task is not ready: web is not running")
}

// From the first failed probe until the restarted process is ready, a hang is the first thing on the page.
func TestBannerFollowsHang(t *testing.T) {
	const timeout = "timed out"
	stopReason := "check web/up is unhealthy: 3 consecutive failures; last probe: " + timeout
	oldCrash := health.Failure{Process: "web", Exit: "exited with status 3"}
	stopping := fsm.Reported{Status: fsm.TaskRunning, Ready: new(false), Message: "Check web/up is failing: " + timeout,
		Health: &health.Summary{Reason: "web is being stopped", Cause: health.CauseLastFailure, Restarts: 1, LastFailure: oldCrash.Handle()}}
	restarted := func(reason string) fsm.Reported {
		return fsm.Reported{Status: fsm.TaskRunning, Health: &health.Summary{Reason: reason, Cause: health.CauseCheck, Restarts: 2,
			LastFailure: health.Failure{Process: "web", Exit: "exited with status 0: " + stopReason}.Handle()}}
	}
	unready := fsm.Reported{Status: fsm.TaskRunning, Ready: new(false), Health: &health.Summary{Reason: "check web/db is failing: 503", Cause: health.CauseCheck}}
	unhealthy := taskview.Overview{Checks: []taskview.CheckOverview{
		{Name: "web/db", Verdict: "unhealthy", Outcome: "fail", Brief: "fail in 1ms", Reason: "503", Broken: true},
		{Name: "web/up", Verdict: "unhealthy", Outcome: "fail", Brief: "fail in 1s (3 consecutive failures)", Reason: "headers: " + timeout, Broken: true},
	}}
	for _, c := range []struct {
		name     string
		reports  []fsm.Reported
		overview taskview.Overview
		deploy   []string
		read     []string // if it differs
		tables   []string
		absent   []string
	}{
		{
			name:     "first failed probe",
			overview: taskview.Overview{Checks: []taskview.CheckOverview{{Name: "web/up", Verdict: "healthy", Outcome: "fail", Brief: "fail in 1s", Reason: timeout}}},
			deploy:   []string{"check web/up failed its last probe: " + timeout},
			read:     []string{"check web/up failed its last probe"},
		},
		{
			name:    "stopping without an observer",
			reports: []fsm.Reported{stopping},
			deploy:  []string{"check web/up is failing: " + timeout, "web is being stopped", "last failure: web exited with status 3"},
		},
		{
			name:     "stopping after another check has failed",
			reports:  []fsm.Reported{unready, stopping},
			overview: unhealthy,
			deploy:   []string{"check web/up is failing: headers: " + timeout, "web is being stopped", "last failure"},
			read:     []string{"check web/up is failing", "web is being stopped", "last failure"},
			tables:   []string{"fail in 1ms: 503", "fail in 1s (3 consecutive failures);", "see the cause"},
		},
		{
			name:    "restarted without an observer",
			reports: []fsm.Reported{stopping, restarted("check web/up has not passed yet")},
			deploy:  []string{stopReason, "since the restart, check web/up has not passed yet"},
		},
		{
			name:    "restarted",
			reports: []fsm.Reported{stopping, restarted("check web/up is failing: connection refused")},
			overview: taskview.Overview{
				Processes: []taskview.ProcessOverview{{Name: "web", State: "RUNNING", Restarts: 2, LastExit: "exit status 0", ExitReason: stopReason, StoppedBy: health.StoppedByCheck}},
				Checks:    []taskview.CheckOverview{{Name: "web/up", Verdict: "starting", Outcome: "fail", Brief: "fail in 1ms", Reason: "connection refused"}},
			},
			deploy: []string{stopReason, "since the restart, check web/up is failing: connection refused"},
			tables: []string{"stopped by a failing check", "starting after a restart"},
			absent: []string{"status 0"},
		},
	} {
		t.Run(c.name, func(t *testing.T) {
			f := newShopFixture(t, service.Loop{})
			f.start(shopKey, 0, "a1")
			f.observe(c.overview)
			for _, r := range c.reports {
				f.reportShop(r)
			}
			f.do("deploy", shopPage, nil).expectBanner(c.deploy...).expect(200, c.tables...).expectAbsent(c.absent...).expectCount(timeout, 1)
			page := f.do("read", shopPage, nil)
			if c.read == nil {
				page.expectBanner(c.deploy...)
			} else {
				page.expectBanner(c.read...).expectCount(timeout, 0) // only the observer has it
			}
		})
	}
}

func TestBannerSaysWhyProcessIsStopped(t *testing.T) {
	f := newShopFixture(t, service.Loop{})
	f.start(shopKey, 0, "a1")
	f.observe(taskview.Overview{Processes: []taskview.ProcessOverview{
		{Name: "web", State: "RUNNING", Note: "healthy, stopping with TERM: max_runtime exceeded", StopReason: "max_runtime exceeded"},
	}})
	f.reportShop(fsm.Reported{Status: fsm.TaskRunning, Health: &health.Summary{Reason: "web is being stopped", Cause: health.CauseOther}})
	f.do("read", shopPage, nil).expectBanner("web is being stopped: max_runtime exceeded").expectCount("max_runtime", 1)
}

func TestBannerNamesCheckBehindReadyTimeout(t *testing.T) {
	f := newShopFixture(t, service.Loop{})
	f.start(shopKey, 0, "a1")
	f.observe(taskview.Overview{Checks: []taskview.CheckOverview{{Name: "web/db", Verdict: "unhealthy", Outcome: "fail", Brief: "fail in 1ms", Reason: "no route"}}})
	f.reportShop(fsm.Reported{Status: fsm.TaskRunning, Health: &health.Summary{
		Reason: "web is in a crash loop", Cause: health.CauseLastFailure, CrashLoop: "web", Restarts: 5,
		LastFailure: health.Failure{Process: "web", Exit: "was killed by SIGTERM: not healthy within 10m"}.Handle(),
	}})
	f.do("deploy", shopPage, nil).expectBanner("check web/db is failing: no route", "web was not healthy within 10m", "crash loop: 5 restarts").expectCount("no route", 1)
	f.do("read", shopPage, nil).expectBanner("check web/db is failing", "web was not healthy within 10m", "crash loop").expectCount("no route", 0)
}

// A check that fails long after a restart is the cause, and not the failure before that restart.
func TestBannerLeadsWithCurrentFailure(t *testing.T) {
	f := newShopFixture(t, service.Loop{})
	f.start(shopKey, 0, "a1")
	f.reportShop(fsm.Reported{Status: fsm.TaskRunning, Ready: new(false), Health: &health.Summary{
		Reason: "check web/db is failing: status 503", Cause: health.CauseCheck, Restarts: 1, LastFailure: health.Failure{Process: "web", Exit: "exited with status 3"}.Handle(),
	}})
	f.observe(taskview.Overview{Checks: []taskview.CheckOverview{{Name: "web/up", Verdict: "healthy", Outcome: "fail", Brief: "fail in 1ms", Reason: "status 5"}}})
	f.do("deploy", shopPage, nil).expectBanner("check web/db is failing: status 503", "last failure: web exited with status 3").expect(200, "fail in 1ms: status 5<")
}

func TestTimelineHasOneStatePerColor(t *testing.T) {
	f := newShopFixture(t, service.Loop{})
	f.start(shopKey, 0, "a1")
	f.reportShop(fsm.Reported{Status: fsm.TaskRunning, Health: &health.Summary{Reason: "web is not running"}})
	f.reportShop(fsm.Reported{Status: fsm.TaskLost})
	f.start(shopKey, 0, "a2")
	f.propose(fsm.Event{Restarted: &fsm.Restarted{Job: shopKey, Instances: []int{0}}})
	f.reportShop(fsm.Reported{Status: fsm.TaskKilled})
	f.failLaunch("a3", fsm.Reported{Status: fsm.TaskFailed})
	page := f.do("read", shopPage, nil).expect(200, "<title>failed ", "<title>killing ", "<title>lost ")
	legend := regexp.MustCompile(`class="legend">(.*?)</div>`).FindStringSubmatch(page.text)[1]
	if got, want := htmlTag.ReplaceAllString(legend, ""), "WAITING STARTING RUNNING NOT READY FAILED "; got != want {
		t.Errorf("got the legend %q, want %q", got, want)
	}
}
