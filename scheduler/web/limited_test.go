package web

import (
	"net/http"
	"net/url"
	"strings"
	"testing"

	"github.com/dewarhq/dewar/scheduler/fsm"
	"github.com/dewarhq/dewar/scheduler/service"
)

// No observer is configured, so a page that may show logs explains how to set them up.
func TestEveryPageWithLimitedTokens(t *testing.T) {
	f := newFixture(t, service.Loop{}, "deploy:www", "deploy:api")
	f.update("secret2")
	var taskID string
	before := f.Store.View(func(s *fsm.State) { taskID = s.Instances[fsm.Slot{Job: "www/prod/web"}].Task })

	type expectation struct {
		status int
		text   string
		absent []string
	}
	ok := expectation{status: http.StatusOK}
	denied := expectation{status: http.StatusForbidden, text: "limited to the jobs of api"}
	forDeployers := expectation{status: http.StatusOK, text: "requires the deploy role for this job"}
	redirected := expectation{status: http.StatusSeeOther}
	const job = "GET /jobs/{role}/{environment}/{name}"
	want := map[string]struct{ other, own expectation }{ // by pattern, for a token of another role and of the job's role
		"GET /{$}":          {ok, expectation{status: http.StatusOK, text: "(deploy for www)"}},
		job:                 {expectation{status: http.StatusOK, absent: []string{"/change"}}, expectation{status: http.StatusOK, text: "/change"}},
		job + "/versions":   {ok, expectation{status: http.StatusOK, text: "secret2"}},
		job + "/{instance}": {forDeployers, expectation{status: http.StatusOK, absent: []string{"requires the deploy role"}}},
		job + "/logs":       {forDeployers, expectation{status: http.StatusOK, text: "is not configured"}},
		"GET /logs/{task}":  {denied, redirected},
		"GET /cluster":      {ok, ok},
		"GET /history":      {ok, ok},
		"GET /change":       {denied, ok},
		"POST /change":      {denied, expectation{status: http.StatusConflict, text: "has changed since"}},
		"GET /signin":       {redirected, redirected},
	}
	paths := strings.NewReplacer("{$}", "", "{role}", "www", "{environment}", "prod", "{name}", "web", "{instance}", "0", "{task}", taskID, "/change", "/change?do=kill&job=www/prod/web")
	for pattern := range pageRoutes() {
		if pattern == "/" || pattern == "GET /events" { // an error page, and a stream of version numbers
			continue
		}
		w, listed := want[pattern]
		if !listed {
			t.Errorf("%s is missing from this test", pattern)
			continue
		}
		method, path, _ := strings.Cut(paths.Replace(pattern), " ")
		var form url.Values
		if method == http.MethodPost {
			form = url.Values{}
		}
		f.do("deploy:www", path, form).expect(w.own.status, w.own.text).expectAbsent(w.own.absent...)
		f.do("deploy:api", path, form).expect(w.other.status, w.other.text).expectAbsent(w.other.absent...).expectAbsent("secret1", "secret2")
	}
	if after := f.Store.View(func(*fsm.State) {}); after != before {
		t.Errorf("the requests caused %d events, want none", after-before)
	}

	const kill = "/change?do=kill&job=www/prod/web"
	form := f.do("deploy:www", kill, nil).form()
	f.do("deploy:api", kill, form).expect(http.StatusForbidden)
	f.do("deploy:www", kill, form).expect(http.StatusSeeOther)
}
