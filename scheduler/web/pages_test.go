package web

import (
	"errors"
	"html"
	"net/url"
	"regexp"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/dewarhq/dewar/scheduler/fsm"
	"github.com/dewarhq/dewar/scheduler/place"
	"github.com/dewarhq/dewar/scheduler/service"
	"github.com/dewarhq/dewar/scheduler/store"
	"github.com/dewarhq/dewar/view/web"
)

const killWeb = "/change?do=kill&job=www/prod/web"

func TestPagesEnforceRoles(t *testing.T) {
	f := newFixture(t, service.Loop{}, "read", "deploy", "admin")
	f.populate(0, 1, 1)
	f.update("secret2")
	for _, path := range []string{"/", webJob, webJob + "/0", webJob + "/versions", "/cluster", "/history", "/events?page=/", "/signin", killWeb} {
		if got := f.do("unknown", path, nil).expect(401).expectAbsent("host0").Header.Get("WWW-Authenticate"); !strings.HasPrefix(got, "Basic") {
			t.Errorf("%s: got challenge %q, want Basic", path, got)
		}
	}
	f.do("admin", "/v1/jobs", nil).expect(401)
	for _, path := range []string{webJob, webJob + "/versions"} {
		f.do("deploy", path, nil).expect(200, "secret1", "secret2").expect(200, "do=pause").expectAbsent("do=resume", "do=restart")
		f.do("read", path, nil, "Accept", "*/*").expect(200).expectAbsent("secret", "/change") // must not get the deployer's cached page
	}
	f.do("read", webJob+"/0", nil).expect(200, "requires the deploy role")
	f.do("deploy", webJob+"/0", nil).expect(200, "Log access is not configured", "--logs-listen")
	f.do("read", "/logs/gone", nil).expect(403, "deploy role")
	f.do("deploy", "/logs/gone", nil).expect(404, "has expired")
	f.do("read", killWeb, f.do("deploy", killWeb, nil).form()).expect(403)
	f.do("deploy", "/cluster", nil).expect(200, "host0", "LAG").expectAbsent("/change")
	f.do("deploy", "/change?do=drain&host=host0", url.Values{}).expect(403)
}

func TestCrossSiteProtection(t *testing.T) {
	f := newFixture(t, service.Loop{})
	if got := f.do("", "/", nil, "Host", "s1.test:8081").expect(200).Header.Get("Content-Security-Policy"); !strings.Contains(got, "default-src 'none'") {
		t.Errorf("unexpected Content-Security-Policy %q", got)
	}
	f.do("", "/", nil, "Host", "other.test").expect(421)
	form := f.do("", killWeb, nil).form("by", "ann")
	f.do("", killWeb, form, "Origin", "http://127.0.0.1:1").expect(403)
	f.do("", killWeb, form, "Sec-Fetch-Site", "same-site", "Sec-Fetch-Mode", "navigate", "Sec-Fetch-Dest", "document").expect(403)
	f.do("", killWeb+"&"+form.Encode(), nil).expect(200)
	f.do("", "/history?kind=people", nil).expect(200, "create").expectAbsent("kill")
	for to, want := range map[string]string{"//other.test/x": "/x", "///other.test": "/other.test", `/\other.test`: "/%5Cother.test", "/?search=a": "/?search=a"} {
		if got := f.do("", buildURL("/signin", "to", to), nil).Header.Get("Location"); got != want {
			t.Errorf("sign-in with to=%q redirects to %q, want %q", to, got, want)
		}
	}
}

// Each change is made once, and is in the history with the name of the token.
func TestChangesAreAppliedOnce(t *testing.T) {
	f := newFixture(t, service.Loop{}, "admin")
	f.create("www/prod/cron", `cron_schedule: "0 4 * * *"`)
	f.populate(0, 1, 1)
	f.update("secret2")
	const web, cron = "&job=www/prod/web", "&job=www/prod/cron"
	for _, change := range [][2]string{
		{"pause" + web, "pause update: because"}, {"resume" + web, "resume update"},
		{"rollback" + web, "rollback update"}, {"abort" + web, "abort update"},
		{"scale" + web, "scale to 5 instances"}, {"restart" + web, "restart all instances: because"},
		{"kill&instance=1" + web, "kill instance 1: because"},
		{"pause-schedule" + cron, "pause schedule"}, {"resume-schedule" + cron, "resume schedule"}, {"run" + cron, "start schedule"},
		{"drain&host=host0", "drain: because"}, {"activate&host=host0", "activate"},
	} {
		path := "/change?do=" + change[0]
		form := f.do("admin", path, nil).expect(200).form("reason", "because", "size", "5", "by", "impostor")
		f.do("admin", path, form).expect(303)
		f.do("admin", path, form)
		history := f.do("admin", "/history?kind=people&search=admin-user", nil).expect(200).expectAbsent("impostor")
		if n := strings.Count(history.text, change[1]); n != 1 {
			t.Errorf("%q appears in the history %d times, want once", change[1], n)
		}
	}
}

func TestErrorPages(t *testing.T) {
	f := newFixture(t, service.Loop{})
	for _, path := range []string{"/nothing", "/jobs/a/b/c", webJob + "/3", webJob + "/-1", webJob + "/x", webJob + "/0?task=gone"} {
		f.do("", path, nil).expect(404, "<h1>")
	}
	f.do("", "/v1/nothing", nil).expect(404, `{"error"`)
	const scale = "/change?do=scale&job=www/prod/web"
	page := f.do("", scale, nil)
	f.do("", scale, page.form("size", "2")).expect(409, "Enter your name")
	f.do("", scale, page.form("size", "", "by", "ann")).expect(409, "invalid instance count")
	f.do("", killWeb+"&instance=x", page.form("by", "ann")).expect(409)
	f.do("", scale, page.form("size", "2", "by", "Ann Lee")).expect(303)
	f.do("", killWeb, page.form("by", "ann")).expect(409, "has changed since")
	f.do("", webJob, nil).expect(200, "2 pending", "Ann-Lee", "scale to 2")
}

// If jobs do not fit on a page, unhealthy ones come first.
func TestManyJobs(t *testing.T) {
	f := newFixture(t, service.Loop{})
	f.create("zzz/prod/last", "instances: 150")
	f.populate(120, 1, 130)
	f.report("zzz/prod/last", 149, fsm.TaskFailed)
	f.do("", "/", nil).expect(200, "Needs attention", `title="149: failed"`, "+126", "out of luck", "role0 / prod", "22 more jobs", "149 running, 0 pending, 1 failing")
	f.do("", "/?role=role9", nil).expect(200, "role9 / prod").expectAbsent("role0 / prod", "more jobs")
	f.do("", "/jobs/zzz/prod/last", nil).expect(200, `id="instances"`, ">last/149<", ">last/0<", "50 more")
	f.do("", "/cluster", nil).expect(200, "30 more")
	f.do("", "/history?kind=failures", nil).expect(200, "last/149").expectAbsent("RUNNING")
	older := regexp.MustCompile(`/history\?before=[^"]*`).FindString(f.do("", "/history", nil).expect(200, "FAILED").text)
	f.do("", html.UnescapeString(older), nil).expect(200, "RUNNING").expectAbsent("FAILED")
}

func TestClusterPage(t *testing.T) {
	var free []place.Free
	for _, host := range []string{"host0", "host1", "host2", "unused"} {
		free = append(free, place.Free{Agent: place.Agent{Host: host}, Resources: place.Resources{CPU: 2.99}, At: time.Now()})
	}
	f := newFixture(t, service.Loop{Free: func() []place.Free { return free }, Session: func() error { return errors.New("it is away") }})
	f.populate(0, 1, 3)
	f.report("www/prod/web", 2, fsm.TaskPartitioned)
	f.Store.SetStalenessSource(func() store.Staleness { return store.Staleness{Reason: "not connected to the Mesos master"} })
	f.do("", "/cluster", nil).expect(200, "not connected to the Mesos master", "2.02 of 10.99", "host2", "LOST", "host0", "1.01 of 4", `width="26"`, "unused", "IDLE")
	f.do("", "/cluster?host=host1", nil).expect(200, "www/prod/web/1").expectAbsent("web/0", "at least")

	// The last offer lacks what this task has freed, so its 2.99 CPUs are not the host's total.
	f.report("www/prod/web", 1, fsm.TaskFinished)
	f.do("", "/cluster?host=host1", nil).expect(200, "0 of at least 2.99")
	f.do("", "/cluster", nil).expect(200, "1.01 of at least 9.98", "1.01 of 4")
}

// Only pages that have changed are fetched again, and less often when that is expensive.
func TestRefreshRounds(t *testing.T) {
	f := newFixture(t, service.Loop{})
	now, stamps := time.Now().Add(time.Hour), map[string]string{} // in the future, so that requests do not start a round
	reader, err := f.svc.NewReader(service.Principal{Role: service.Read})
	f.must(err)
	changed := func(after time.Duration, want string) {
		t.Helper()
		now = now.Add(after)
		got := ""
		for i, page := range []string{"/", webJob, "/jobs/www/prod/other", webJob + "/0"} {
			if stamp := f.cache.version(reader, page, now); stamp != stamps[page] {
				stamps[page], got = stamp, got+string(rune('0'+i))
			}
		}
		if got != want {
			t.Errorf("after %v: got changed pages %q, want %q", after, got, want)
		}
	}
	changed(0, "0123")
	changed(time.Second, "3")
	f.populate(0, 1, 1)
	f.cache.recordCost(200*time.Millisecond, 0)
	changed(2*time.Second, "")
	changed(8*time.Second, "013")
	changed(maxPageAge, "0123")
	f.cache.recordCost(time.Minute, 0)
	changed(web.MaxRefreshDelay-time.Second, "")
	changed(time.Second, "0123")
	f.cache.recordCost(time.Second, 0)
	changed(19*time.Second, "")
	changed(time.Second, "0123")

	var browsers sync.WaitGroup
	for range 4 {
		browsers.Go(func() { f.do("", "/", nil, "Accept", "*/*").expect(200, "3 running") })
	}
	browsers.Wait()
	f.report("www/prod/web", 0, fsm.TaskFailed)
	f.do("", "/", nil, "Accept", "*/*").expect(200, "3 running")
	f.do("", "/", nil).expect(200, "2 running")
}

// Non-browser clients get the API's response for an unknown path, not a sign-in prompt.
func TestUnknownPathForAPIClients(t *testing.T) {
	f := newFixture(t, service.Loop{}, "read")
	for path, accept := range map[string]string{"/nothing": "*/*", "/jobs": "", "/": "application/json", webJob: "application/json, */*"} {
		f.do("", path, nil, "Accept", accept).expect(404, `{"error":"path `)
	}
	f.do("", webJob, url.Values{}, "Accept", "*/*").expect(404, `{"error"`)
}

// Searching for pending jobs finds one that also has a failing instance.
func TestSearchForPending(t *testing.T) {
	f := newFixture(t, service.Loop{})
	f.create("zzz/prod/last", "instances: 2")
	var id string
	f.Store.View(func(s *fsm.State) { id = s.Instances[fsm.Slot{Job: "zzz/prod/last"}].Task })
	f.propose(fsm.Event{Assigned: &fsm.Assigned{Task: id, Agent: "a", Host: "a"}})
	f.report("zzz/prod/last", 0, fsm.TaskFailed)
	f.do("", "/?search=pending", nil).expect(200, "zzz/prod/last", "FAILING", "www/prod/web")
}
