package api

import (
	"log/slog"
	"net/http"
	"strings"
	"testing"

	v1 "github.com/dewarhq/dewar/scheduler/api/v1"
	"github.com/dewarhq/dewar/scheduler/fsm"
	"github.com/dewarhq/dewar/scheduler/service"
	"github.com/dewarhq/dewar/scheduler/store"
)

// Each invalid input gets a 4xx with a message that names the field, and changes nothing.
func TestInvalidInput(t *testing.T) {
	f := newFixtureWith(t, service.Config{Cluster: "here", MaxInstances: 10}, Config{MaxBodySize: 20_000})
	f.mustDo(http.MethodPost, "/v1/jobs", jobFileText("web", 2), nil)
	cursor := f.store.View(func(*fsm.State) {})
	job := jobFileText("other", 1)
	change := func(old, new string) string {
		if !strings.Contains(job, old) {
			t.Fatalf("the job has no %s", old)
		}
		return strings.Replace(job, old, new, 1)
	}
	for _, tc := range []struct {
		method, path, body string
		code               int
		wantErr            string
	}{
		{http.MethodPost, "/v1/jobs", "", 400, "the file is empty"},
		{http.MethodPost, "/v1/jobs", "{", 400, "body:1"},
		{http.MethodPost, "/v1/jobs", `{"jobs": []}`, 400, "jobs"},
		{http.MethodPost, "/v1/jobs", `{"processes": [{"name": "p", "cmdline": "x"}]}`, 400, "jobs"},
		{http.MethodPost, "/v1/jobs", change(`"role": "www", `, ""), 400, "role"},
		{http.MethodPost, "/v1/jobs", change(`"role": "www"`, `"role": "w/w"`), 400, "role"},
		{http.MethodPost, "/v1/jobs", change(`"instances": 1`, `"instances": 0`), 400, "instances"},
		{http.MethodPost, "/v1/jobs", change(`"instances": 1`, `"instances": 11`), 400, "too many instances for www/prod/other: 11 (limit 10)"},
		{http.MethodPost, "/v1/jobs", change(`"instances": 1`, `"instnces": 1`), 400, `did you mean instances?`},
		{http.MethodPost, "/v1/jobs", change(`"here"`, `"there"`), 400, "the job is for cluster there"},
		{http.MethodPost, "/v1/jobs", change(`serve`, `{{x}}`), 400, "{{x}} is not bound"},
		{http.MethodPost, "/v1/jobs", change(`"cpu": 1`, `"cpu": -1`), 400, "cpu"},
		{http.MethodPost, "/v1/jobs", change(`"cpu": 1, `, ""), 400, "must set resources.cpu and resources.ram"},
		{http.MethodPost, "/v1/jobs", change(`serve`, strings.Repeat("x", 20_000)), 413, "20000 bytes"},
		{http.MethodPost, "/v1/jobs", change(`"processes"`, `"image": "web:1", "processes"`), 400, "image web:1 has no digest"},
		{http.MethodPost, "/v1/jobs", jobFileText("web", 1), 409, "www/prod/web"},
		{http.MethodPost, webPath + "/scale", "", 400, "empty"},
		{http.MethodPost, webPath + "/scale", "{}", 400, "instances is required"},
		{http.MethodPost, webPath + "/scale", `{"instances": "3"}`, 400, "invalid instances: expected int, but found string"},
		{http.MethodPost, webPath + "/scale", `{"instances": 3.5}`, 400, "instances"},
		{http.MethodPost, webPath + "/scale", `{"instance": 3}`, 400, "instance"},
		{http.MethodPost, webPath + "/scale", `{"instances": 3} {}`, 400, "unexpected data after"},
		{http.MethodPost, webPath + "/scale", `{"instances": 1000000000000000000000}`, 400, "instances"},
		{http.MethodPost, webPath + "x/scale", `{"instances": 3}`, 404, "did you mean www/prod/web?"},
		{http.MethodPost, webPath + "/kill", `{"instances": [0, 7]}`, 404, "no instance 7"},
		{http.MethodPost, webPath + "/kill", `{"instances": [-1]}`, 404, "no instance -1"},
		{http.MethodPost, webPath + "/kill", `{"reason": "` + strings.Repeat("x", 1001) + `"}`, 400, "reason"},
		{http.MethodPost, webPath + "/restart", `{"at_once": -1}`, 400, "at_once"},
		{http.MethodPost, webPath + "/diff", jobFileText("other", 1), 400, "jobs[0] is www/prod/other"},
		{http.MethodPost, webPath + "/kill", `{"instances": []}`, 400, "empty list"},
		{http.MethodPost, webPath + "/restart", `{"instances": []}`, 400, "empty list"},
		{http.MethodPost, webPath + "/kill", "null", 400, "null"},
		{http.MethodPost, "/v1/jobs?check=true;", job, 400, "query"},
		{http.MethodPost, "/v1/jobs?check=true%", job, 400, "query"},
		{http.MethodPost, "/v1/jobs?check=false&check=true", job, 400, "is specified 2 times"},
		{http.MethodGet, webPath + "/why?instance=7", "", 404, "no instance 7"},
		{http.MethodGet, webPath + "/why?instance=x", "", 400, "instance"},
		{http.MethodGet, webPath + "/why?instnace=1", "", 400, "did you mean instance?"},
		{http.MethodGet, "/v1/jobs?job=www", "", 400, "job"},
		{http.MethodGet, "/v1/jobs?job=a/b/[", "", 400, "job"},
		{http.MethodGet, "/v1/tasks?status=walking", "", 400, "status"},
		{http.MethodGet, "/v1/tasks?limit=-1", "", 400, "limit"},
		{http.MethodGet, "/v1/tasks/nobody", "", 404, "nobody"},
		{http.MethodGet, "/v1/events?after=x", "", 400, "after"},
		{http.MethodGet, "/v2/jobs", "", 404, "/v2/jobs"},
		{http.MethodPatch, "/v1/jobs", "", 405, "allowed: GET, POST"},
		{http.MethodPost, "/v1/cluster/peers", "{}", 400, "address"},
		{http.MethodDelete, "/v1/cluster/peers/nobody", "", 409, "nobody"},
		{http.MethodPut, "/v1/cluster/backup", "{}", 400, ""},
	} {
		var apiErr v1.Refusal
		if code := f.do(tc.method, tc.path, tc.body, &apiErr); code != tc.code || !strings.Contains(apiErr.Error, tc.wantErr) {
			t.Errorf("%s %s %.200s\n%d %q, want %d %q", tc.method, tc.path, tc.body, code, apiErr.Error, tc.code, tc.wantErr)
		}
	}
	f.do(http.MethodPost, webPath+"/scale", `{"instances": 3}`, nil, "Idempotency-Key", "two words")
	after := f.store.View(func(s *fsm.State) {
		if len(s.Jobs) != 1 || len(s.Tasks) != 2 {
			t.Errorf("got %d jobs and %d tasks, want 1 and 2", len(s.Jobs), len(s.Tasks))
		}
	})
	if after != cursor {
		t.Errorf("invalid requests caused %d events, want none", after-cursor)
	}
}

// FuzzRequests checks that no request leads to a status of 500 or more, or to an invalid
// job.
func FuzzRequests(f *testing.F) {
	f.Add(http.MethodPost, "/v1/jobs", jobFileText("web", 2), "k")
	f.Add(http.MethodPost, webPath+"/scale", `{"instances": 3}`, "")
	f.Add(http.MethodPost, webPath+"/kill", `{"instances": [0], "reason": "x"}`, "k")
	f.Add(http.MethodPost, webPath+"/restart", `{"at_once": 2}`, "é")
	f.Add(http.MethodPost, webPath+"/diff", jobFileText("web", 3), "")
	f.Add(http.MethodGet, webPath+"/why?instance=1", "", "")
	f.Add(http.MethodGet, "/v1/tasks?status=active&job=*/*/*&limit=3", "", "")
	f.Add(http.MethodDelete, "/v1/cluster/peers/x", "", "")
	silent := openStore(f, store.Config{Log: slog.New(slog.DiscardHandler)}) // f.Logf panics while a target runs
	server := newFixture(f, service.Config{Store: silent, MaxInstances: 5})
	f.Fuzz(func(t *testing.T, method, path, body, key string) {
		r, err := http.NewRequest(method, server.url, strings.NewReader(body))
		if err != nil || method == "CONNECT" {
			return
		}
		r.URL.Path, r.URL.RawQuery, _ = strings.Cut(path, "?")
		if !strings.HasPrefix(r.URL.Path, "/") || strings.HasPrefix(r.URL.Path, "/v1/events") {
			return
		}
		r.Header.Set("Idempotency-Key", key)
		resp, err := http.DefaultTransport.RoundTrip(r)
		if err != nil {
			return // the request could not be sent
		}
		resp.Body.Close()
		if resp.StatusCode >= 500 {
			t.Errorf("%s %s %q: got %d, want a status below 500", method, path, body, resp.StatusCode)
		}
		server.store.View(func(s *fsm.State) {
			for key, j := range s.Jobs {
				if j.Size < 1 || j.Size > 5 || strings.Count(string(key), "/") != 2 {
					t.Errorf("invalid job %q with %d instances was stored", key, j.Size)
				}
			}
		})
	})
}
