package scheduler

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/dewarhq/dewar/scheduler/fsm"
	"github.com/dewarhq/dewar/scheduler/leader"
	"github.com/dewarhq/dewar/task"
)

// Only a true value grants permission. A coordinator that is not in the allowlist is not
// contacted, and redirects are not followed.
func TestCoordinator(t *testing.T) {
	requests, respond := 0, func(http.ResponseWriter, *http.Request) {}
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		requests++
		var q struct {
			Job       task.Job `json:"taskConfig"`
			Task      string
			Countdown int64 `json:"forceMaintenanceCountdownMs"`
		}
		if err := json.NewDecoder(r.Body).Decode(&q); err != nil {
			t.Errorf("decode the request: %v", err)
		}
		if q.Task != "t1" {
			t.Errorf(`Task = %q, want "t1"`, q.Task)
		}
		if q.Job.Name != "web" {
			t.Errorf(`Job.Name = %q, want "web"`, q.Job.Name)
		}
		if q.Countdown == 0 {
			t.Error("Countdown = 0, want a duration")
		}
		if got := r.URL.Query().Get("task"); got != "eu/www/prod/web/3" {
			t.Errorf(`query parameter task = %q, want "eu/www/prod/web/3"`, got)
		}
		respond(w, r)
	}))
	defer server.Close()
	host := strings.TrimPrefix(server.URL, "http://")
	respondWith := func(text string) func(http.ResponseWriter, *http.Request) {
		return func(w http.ResponseWriter, _ *http.Request) { _, _ = w.Write([]byte(text)) }
	}
	for _, c := range []struct {
		name, key, allowed string
		respond            func(http.ResponseWriter, *http.Request)
		want               bool
		failure            string
	}{
		{"yes", "", host, respondWith(`{"drain": true}`), true, ""},
		{"custom status key", "ok", host, respondWith(`{"drain": false, "ok": true}`), true, ""},
		{"no", "", host, respondWith(`{"drain": false}`), false, ""},
		{"string instead of bool", "", host, respondWith(`{"drain": "true"}`), false, ""},
		{"invalid JSON", "", host, respondWith(`yes`), false, "read the response"},
		{"error status", "", host, func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusTeapot) }, false, "418"},
		{"redirect", "", host, func(w http.ResponseWriter, r *http.Request) { http.Redirect(w, r, server.URL, http.StatusFound) }, false, "redirects are not followed"},
		{"host not in allowlist", "", "other:1", respondWith(`{"drain": true}`), false, "is not listed in the --coordinators"},
	} {
		requests, respond = 0, c.respond
		q := leader.CoordinatorRequest{
			Task:     &fsm.Task{ID: "t1", Job: "www/prod/web", Instance: 3},
			Config:   &fsm.Config{Job: task.Job{Role: "www", Environment: "prod", Name: "web", Cluster: "eu", SLA: &task.SLAPolicy{Coordinator: server.URL + "/may-go?x=1", StatusKey: c.key}}},
			Deadline: time.Now().Add(time.Hour),
		}
		loop := leaderLoop{Scheduler: &Scheduler{Config: Config{Coordinators: []string{c.allowed}}}}
		got, err := loop.queryCoordinator(t.Context(), q)
		if got != c.want || (err == nil) != (c.failure == "") || err != nil && !strings.Contains(err.Error(), c.failure) {
			t.Errorf("%s: got %v, %v; want %v, %q", c.name, got, err, c.want, c.failure)
		}
		if want := c.allowed == host; (requests == 1) != want {
			t.Errorf("%s: got %d requests", c.name, requests)
		}
	}
}
