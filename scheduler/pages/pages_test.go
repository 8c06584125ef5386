package pages

import (
	"errors"
	"html"
	"net/url"
	"regexp"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/dewarhq/dewar/scheduler/core"
	"github.com/dewarhq/dewar/scheduler/place"
)

const killWeb = "/change?do=kill&job=www/prod/web"

func TestRoles(t *testing.T) {
	w := newWorld(t, Config{}, "read", "deploy", "admin")
	w.fill(0, 1, 1)
	w.update("secret2")
	for _, path := range []string{"/", webJob, webJob + "/0", webJob + "/versions", "/cluster", "/history", "/events?page=/", "/signin", killWeb} {
		if got := w.ask("unknown", path, nil).has(401, "!host0").Header.Get("WWW-Authenticate"); !strings.HasPrefix(got, "Basic") {
			t.Errorf("%s asks for %q", path, got)
		}
	}
	w.ask("admin", "/v1/jobs", nil).has(401)
	for _, path := range []string{webJob, webJob + "/versions"} {
		w.ask("deploy", path, nil).has(200, "secret1", "secret2").has(200, "do=pause", "!do=resume", "!do=restart")
		w.ask("read", path, nil, "Accept", "*/*").has(200, "!secret", "!/change") // not the page that was just made
	}
	w.ask("read", webJob+"/0", nil).has(200, "take a token with the role deploy")
	w.ask("deploy", webJob+"/0", nil).has(200, "Logs are not set up", "--logs-listen")
	w.ask("read", "/logs/gone", nil).has(403, "role deploy")
	w.ask("deploy", "/logs/gone", nil).has(404, "not remembered")
	w.ask("read", killWeb, w.ask("deploy", killWeb, nil).form()).has(403)
	w.ask("deploy", "/cluster", nil).has(200, "host0", "!/change")
	w.ask("deploy", "/change?do=drain&host=host0", url.Values{}).has(403)
}

func TestOtherSites(t *testing.T) {
	w := newWorld(t, Config{URL: "http://s1.test:8081"})
	if got := w.ask("", "/", nil, "Host", "s1.test:8081").has(200).Header.Get("Content-Security-Policy"); !strings.Contains(got, "default-src 'none'") {
		t.Errorf("the policy is %q", got)
	}
	w.ask("", "/", nil, "Host", "other.test").has(421)
	form := w.ask("", killWeb, nil).form("by", "ann")
	w.ask("", killWeb, form, "Origin", "http://127.0.0.1:1").has(403)
	w.ask("", killWeb, form, "Sec-Fetch-Site", "same-site", "Sec-Fetch-Mode", "navigate", "Sec-Fetch-Dest", "document").has(403)
	w.ask("", killWeb+"&"+form.Encode(), nil).has(200)
	w.ask("", "/history?kind=people", nil).has(200, "create", "!kill")
	for to, want := range map[string]string{"//other.test/x": "/x", "///other.test": "/other.test", `/\other.test`: "/%5Cother.test", "/?search=a": "/?search=a"} {
		if got := w.ask("", address("/signin", "to", to), nil).Header.Get("Location"); got != want {
			t.Errorf("signing in for %q leads to %q", to, got)
		}
	}
}

// Each change is made once, and is in the history with the name of the token.
func TestChanges(t *testing.T) {
	w := newWorld(t, Config{}, "admin")
	w.create("www/prod/cron", `cron_schedule: "0 4 * * *"`)
	w.fill(0, 1, 1)
	w.update("secret2")
	const web, cron = "&job=www/prod/web", "&job=www/prod/cron"
	for _, change := range [][2]string{
		{"pause" + web, "pause of the update: because"}, {"resume" + web, "resume of the update"},
		{"rollback" + web, "rollback of the update"}, {"abort" + web, "abort of the update"},
		{"scale" + web, "scale to 5 instances"}, {"restart" + web, "restart all instances: because"},
		{"kill&instance=1" + web, "kill instance 1: because"},
		{"pause-schedule" + cron, "pause of the schedule"}, {"resume-schedule" + cron, "resume of the schedule"}, {"run" + cron, "start of the schedule"},
		{"drain&host=host0", "drain: because"}, {"activate&host=host0", "activate"},
	} {
		path := "/change?do=" + change[0]
		form := w.ask("admin", path, nil).has(200).form("reason", "because", "size", "5", "by", "impostor")
		w.ask("admin", path, form).has(303)
		w.ask("admin", path, form)
		history := w.ask("admin", "/history?kind=people&search=admin-user", nil).has(200, "!impostor")
		if n := strings.Count(history.text, change[1]); n != 1 {
			t.Errorf("%q is in the history %d times", change[1], n)
		}
	}
}

func TestRefusals(t *testing.T) {
	w := newWorld(t, Config{})
	for _, path := range []string{"/nothing", "/jobs/a/b/c", webJob + "/3", webJob + "/-1", webJob + "/x", webJob + "/0?task=gone"} {
		w.ask("", path, nil).has(404, "<h1>")
	}
	w.ask("", "/v1/nothing", nil).has(404, `{"error"`)
	const scale = "/change?do=scale&job=www/prod/web"
	asked := w.ask("", scale, nil)
	w.ask("", scale, asked.form("size", "2")).has(409, "Write your name")
	w.ask("", scale, asked.form("size", "0", "by", "ann")).has(409, "must be positive")
	w.ask("", killWeb+"&instance=x", asked.form("by", "ann")).has(409)
	w.ask("", scale, asked.form("size", "2", "by", "Ann Lee")).has(303)
	w.ask("", killWeb, asked.form("by", "ann")).has(409, "has changed since")
	w.ask("", webJob, nil).has(200, "2 pending", "Ann-Lee", "scale to 2")
}

// Of more than fits on a page, what is not well comes first.
func TestManyJobs(t *testing.T) {
	w := newWorld(t, Config{})
	w.create("zzz/prod/last", "instances: 150")
	w.fill(120, 1, 130)
	w.report("zzz/prod/last", 149, core.TaskFailed)
	w.ask("", "/", nil).has(200, "Needs attention", `title="149: failed"`, "+126", "out of luck", "role0 / prod", "22 more jobs", "149 running, 0 pending, 1 failing")
	w.ask("", "/?role=role9", nil).has(200, "role9 / prod", "!role0 / prod", "!more jobs")
	w.ask("", "/jobs/zzz/prod/last", nil).has(200, `id="instances"`, ">last/149<", ">last/0<", "50 more")
	w.ask("", "/cluster", nil).has(200, "30 more")
	w.ask("", "/history?kind=failures", nil).has(200, "last/149", "!RUNNING")
	older := regexp.MustCompile(`/history\?before=[^"]*`).FindString(w.ask("", "/history", nil).has(200, "FAILED").text)
	w.ask("", html.UnescapeString(older), nil).has(200, "RUNNING", "!FAILED")
}

func TestAgents(t *testing.T) {
	var free []place.Free
	for _, host := range []string{"host0", "host1", "host2", "unused"} {
		free = append(free, place.Free{Agent: place.Agent{Host: host}, Room: place.Room{CPU: 2.99}, At: time.Now()})
	}
	w := newWorld(t, Config{Free: func() []place.Free { return free }, Session: func() error { return errors.New("it is away") }})
	w.fill(0, 1, 3)
	w.report("www/prod/web", 2, core.TaskPartitioned)
	w.ask("", "/cluster", nil).has(200, "no session with the Mesos master", "2.02 of 10.99", "host2", "LOST", "host0", "1.01 of 4", `width="26"`, "unused", "IDLE")
	w.ask("", "/cluster?host=host1", nil).has(200, "www/prod/web/1", "!web/0")
}

// Only pages that have changed are fetched again, and less often when that is expensive.
func TestRounds(t *testing.T) {
	w := newWorld(t, Config{})
	now, stamps := time.Now().Add(time.Hour), map[string]string{} // requests begin no round
	changed := func(after time.Duration, want string) {
		t.Helper()
		now = now.Add(after)
		got := ""
		for i, page := range []string{"/", webJob, "/jobs/www/prod/other", webJob + "/0"} {
			if stamp := w.rounds.stamp(page, now); stamp != stamps[page] {
				stamps[page], got = stamp, got+string(rune('0'+i))
			}
		}
		if got != want {
			t.Errorf("after %v the pages %q have changed, not %q", after, got, want)
		}
	}
	changed(0, "0123")
	changed(time.Second, "3")
	w.fill(0, 1, 1)
	w.rounds.charge(200*time.Millisecond, 0)
	changed(2*time.Second, "")
	changed(8*time.Second, "013")
	changed(oldest, "0123")
	w.rounds.charge(time.Minute, 0)
	changed(longestRound-time.Second, "")
	changed(time.Second, "0123")
	w.rounds.charge(time.Second, 0)
	changed(19*time.Second, "")
	changed(time.Second, "0123")

	var browsers sync.WaitGroup
	for range 4 {
		browsers.Go(func() { w.ask("", "/", nil, "Accept", "*/*").has(200, "3 running") })
	}
	browsers.Wait()
	w.report("www/prod/web", 0, core.TaskFailed)
	w.ask("", "/", nil, "Accept", "*/*").has(200, "3 running")
	w.ask("", "/", nil).has(200, "2 running")
}

// Programs that ask for a wrong path get the API's answer, and are not told to sign in.
func TestWrongPathsOfPrograms(t *testing.T) {
	w := newWorld(t, Config{}, "read")
	for path, accept := range map[string]string{"/nothing": "*/*", "/jobs": "", "/": "application/json", webJob: "application/json, */*"} {
		w.ask("", path, nil, "Accept", accept).has(404, `{"error":"there is nothing at`)
	}
	w.ask("", webJob, url.Values{}, "Accept", "*/*").has(404, `{"error"`)
}

// A job with an instance that waits is found by that, also if another one fails.
func TestSearchForPending(t *testing.T) {
	w := newWorld(t, Config{})
	w.create("zzz/prod/last", "instances: 2")
	var id string
	w.Store.View(func(s *core.State) { id = s.Instances[core.Slot{Job: "zzz/prod/last"}].Task })
	w.propose(core.Event{Assigned: &core.Assigned{Task: id, Agent: "a", Host: "a"}})
	w.report("zzz/prod/last", 0, core.TaskFailed)
	w.ask("", "/?search=pending", nil).has(200, "zzz/prod/last", "FAILING", "www/prod/web")
}
