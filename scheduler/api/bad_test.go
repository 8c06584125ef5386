package api

import (
	"net/http"
	"strings"
	"testing"

	"github.com/dewarhq/dewar/scheduler/api/v1"
	"github.com/dewarhq/dewar/scheduler/core"
)

// Each invalid input gets a 4xx with a message that names the field, and changes nothing.
func TestBadInput(t *testing.T) {
	w := serve(t, Config{Cluster: "here", Instances: 10, Body: 20_000})
	w.must("POST", "/v1/jobs", aJob("web", 2), nil)
	cursor := w.store.View(func(*core.State) {})
	job := aJob("other", 1)
	change := func(old, new string) string {
		if !strings.Contains(job, old) {
			t.Fatalf("the job has no %s", old)
		}
		return strings.Replace(job, old, new, 1)
	}
	for _, bad := range []struct {
		method, path, body string
		code               int
		says               string
	}{
		{"POST", "/v1/jobs", "", 400, "nothing in this file"},
		{"POST", "/v1/jobs", "{", 400, "body:1"},
		{"POST", "/v1/jobs", `{"jobs": []}`, 400, "jobs"},
		{"POST", "/v1/jobs", `{"processes": [{"name": "p", "cmdline": "x"}]}`, 400, "jobs"},
		{"POST", "/v1/jobs", change(`"role": "www", `, ""), 400, "role"},
		{"POST", "/v1/jobs", change(`"role": "www"`, `"role": "w/w"`), 400, "role"},
		{"POST", "/v1/jobs", change(`"instances": 1`, `"instances": 0`), 400, "instances"},
		{"POST", "/v1/jobs", change(`"instances": 1`, `"instances": 11`), 400, "instances of www/prod/other is 11: a job may have 10 here"},
		{"POST", "/v1/jobs", change(`"instances": 1`, `"instnces": 1`), 400, `did you mean instances?`},
		{"POST", "/v1/jobs", change(`"here"`, `"there"`), 400, "cluster is there"},
		{"POST", "/v1/jobs", change(`serve`, `{{x}}`), 400, "{{x}} has no value"},
		{"POST", "/v1/jobs", change(`"cpu": 1`, `"cpu": -1`), 400, "cpu"},
		{"POST", "/v1/jobs", change(`"cpu": 1, `, ""), 400, "has no cpu or no ram"},
		{"POST", "/v1/jobs", change(`serve`, strings.Repeat("x", 20_000)), 413, "20000 bytes"},
		{"POST", "/v1/jobs", change(`"processes"`, `"image": "web:1", "processes"`), 400, "the image web:1 has no digest"},
		{"POST", "/v1/jobs", aJob("web", 1), 409, "www/prod/web"},
		{"POST", webPath + "/scale", "", 400, "empty"},
		{"POST", webPath + "/scale", "{}", 400, "instances of www/prod/web is 0"},
		{"POST", webPath + "/scale", `{"instances": "3"}`, 400, "instances is a string"},
		{"POST", webPath + "/scale", `{"instances": 3.5}`, 400, "instances"},
		{"POST", webPath + "/scale", `{"instance": 3}`, 400, "instance"},
		{"POST", webPath + "/scale", `{"instances": 3} {}`, 400, "more behind"},
		{"POST", webPath + "/scale", `{"instances": 1000000000000000000000}`, 400, "instances"},
		{"POST", webPath + "x/scale", `{"instances": 3}`, 404, "did you mean www/prod/web?"},
		{"POST", webPath + "/kill", `{"instances": [0, 7]}`, 404, "no instance 7"},
		{"POST", webPath + "/kill", `{"instances": [-1]}`, 404, "no instance -1"},
		{"POST", webPath + "/kill", `{"reason": "` + strings.Repeat("x", 1001) + `"}`, 400, "reason"},
		{"POST", webPath + "/restart", `{"at_once": -1}`, 400, "at_once"},
		{"POST", webPath + "/diff", aJob("other", 1), 400, "jobs[0] is www/prod/other"},
		{"POST", webPath + "/kill", `{"instances": []}`, 400, "empty list"},
		{"POST", webPath + "/restart", `{"instances": []}`, 400, "empty list"},
		{"POST", webPath + "/kill", "null", 400, "null"},
		{"POST", "/v1/jobs?check=true;", job, 400, "query"},
		{"POST", "/v1/jobs?check=true%", job, 400, "query"},
		{"POST", "/v1/jobs?check=false&check=true", job, 400, "is there 2 times"},
		{"GET", webPath + "/why?instance=7", "", 404, "no instance 7"},
		{"GET", webPath + "/why?instance=x", "", 400, "instance"},
		{"GET", webPath + "/why?instnace=1", "", 400, "did you mean instance?"},
		{"GET", "/v1/jobs?job=www", "", 400, "job"},
		{"GET", "/v1/jobs?job=a/b/[", "", 400, "job"},
		{"GET", "/v1/tasks?status=walking", "", 400, "status"},
		{"GET", "/v1/tasks?limit=-1", "", 400, "limit"},
		{"GET", "/v1/tasks/nobody", "", 404, "nobody"},
		{"GET", "/v1/events?after=x", "", 400, "after"},
		{"GET", "/v2/jobs", "", 404, "/v2/jobs"},
		{"PATCH", "/v1/jobs", "", 405, "GET and POST"},
		{"POST", "/v1/cluster/peers", "{}", 400, "address"},
		{"DELETE", "/v1/cluster/peers/nobody", "", 409, "nobody"},
		{"PUT", "/v1/cluster/backup", "{}", 400, ""},
	} {
		var said v1.Refusal
		if code := w.ask(bad.method, bad.path, bad.body, &said); code != bad.code || !strings.Contains(said.Error, bad.says) {
			t.Errorf("%s %s %.200s\n%d %q, want %d %q", bad.method, bad.path, bad.body, code, said.Error, bad.code, bad.says)
		}
	}
	w.ask("POST", webPath+"/scale", `{"instances": 3}`, nil, "Idempotency-Key", "two words")
	after := w.store.View(func(s *core.State) {
		if len(s.Jobs) != 1 || len(s.Tasks) != 2 {
			t.Errorf("there are %d jobs and %d tasks now", len(s.Jobs), len(s.Tasks))
		}
	})
	if after != cursor {
		t.Errorf("%d events came of it", after-cursor)
	}
}

// FuzzRequests checks that no request leads to a status of 500 or more, or to an invalid
// job.
func FuzzRequests(f *testing.F) {
	f.Add("POST", "/v1/jobs", aJob("web", 2), "k")
	f.Add("POST", webPath+"/scale", `{"instances": 3}`, "")
	f.Add("POST", webPath+"/kill", `{"instances": [0], "reason": "x"}`, "k")
	f.Add("POST", webPath+"/restart", `{"at_once": 2}`, "é")
	f.Add("POST", webPath+"/diff", aJob("web", 3), "")
	f.Add("GET", webPath+"/why?instance=1", "", "")
	f.Add("GET", "/v1/tasks?status=active&job=*/*/*&limit=3", "", "")
	f.Add("DELETE", "/v1/cluster/peers/x", "", "")
	w := serve(f, Config{Instances: 5})
	f.Fuzz(func(t *testing.T, method, path, body, key string) {
		r, err := http.NewRequest(method, w.url, strings.NewReader(body))
		if err != nil || method == "CONNECT" {
			return
		}
		if r.URL.Path, r.URL.RawQuery, _ = strings.Cut(path, "?"); !strings.HasPrefix(r.URL.Path, "/") || strings.HasPrefix(r.URL.Path, "/v1/events") {
			return
		}
		r.Header.Set("Idempotency-Key", key)
		answer, err := http.DefaultTransport.RoundTrip(r)
		if err != nil {
			return // the request could not be sent
		}
		answer.Body.Close()
		if answer.StatusCode >= 500 {
			t.Errorf("%s %s %q: %d", method, path, body, answer.StatusCode)
		}
		w.store.View(func(s *core.State) {
			for key, j := range s.Jobs {
				if j.Size < 1 || j.Size > 5 || strings.Count(string(key), "/") != 2 {
					t.Errorf("there is a job %q with %d instances", key, j.Size)
				}
			}
		})
	})
}
