package scheduler

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/dewarhq/dewar/scheduler/core"
	"github.com/dewarhq/dewar/task"
)

// A coordinator permits with a true value only. Without permission it is not asked, and it
// cannot send the scheduler elsewhere.
func TestCoordinator(t *testing.T) {
	asked, answer := 0, func(http.ResponseWriter, *http.Request) {}
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		asked++
		var q struct {
			Job       task.Job `json:"taskConfig"`
			Task      string
			Countdown int64 `json:"forceMaintenanceCountdownMs"`
		}
		if err := json.NewDecoder(r.Body).Decode(&q); err != nil || q.Task != "t1" || q.Job.Name != "web" || q.Countdown == 0 || r.URL.Query().Get("task") != "eu/www/prod/web/3" {
			t.Errorf("the question is %+v at %s: %v", q, r.URL, err)
		}
		answer(w, r)
	}))
	defer server.Close()
	host := strings.TrimPrefix(server.URL, "http://")
	says := func(text string) func(http.ResponseWriter, *http.Request) {
		return func(w http.ResponseWriter, _ *http.Request) { _, _ = w.Write([]byte(text)) }
	}
	for _, c := range []struct {
		name, key, allowed string
		answer             func(http.ResponseWriter, *http.Request)
		yes                bool
		failure            string
	}{
		{"yes", "", host, says(`{"drain": true}`), true, ""},
		{"yes in other words", "ok", host, says(`{"drain": false, "ok": true}`), true, ""},
		{"no", "", host, says(`{"drain": false}`), false, ""},
		{"a text", "", host, says(`{"drain": "true"}`), false, ""},
		{"nonsense", "", host, says(`yes`), false, "read its answer"},
		{"a failure", "", host, func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusTeapot) }, false, "418"},
		{"a redirect", "", host, func(w http.ResponseWriter, r *http.Request) { http.Redirect(w, r, server.URL, http.StatusFound) }, false, "it redirects"},
		{"a host that is not allowed", "", "other:1", says(`{"drain": true}`), false, "is not among the --coordinators"},
	} {
		asked, answer = 0, c.answer
		q := core.Question{
			Task:     &core.Task{ID: "t1", Job: "www/prod/web", Instance: 3},
			Config:   &core.Config{Job: task.Job{Role: "www", Environment: "prod", Name: "web", Cluster: "eu", SLA: &task.SLAPolicy{Coordinator: server.URL + "/may-go?x=1", StatusKey: c.key}}},
			Deadline: time.Now().Add(time.Hour),
		}
		loop := turns{Scheduler: &Scheduler{Config: Config{Coordinators: []string{c.allowed}}}}
		yes, err := loop.mayGo(t.Context(), q)
		if yes != c.yes || (err == nil) != (c.failure == "") || err != nil && !strings.Contains(err.Error(), c.failure) {
			t.Errorf("%s: %v, %v", c.name, yes, err)
		}
		if want := c.allowed == host; (asked == 1) != want {
			t.Errorf("%s: it was asked %d times", c.name, asked)
		}
	}
}
