package coordinator

import (
	"encoding/json"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/dewarhq/dewar/mesos/aurora/wire"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/test/support/rejecting"
)

// exchange sends r to a coordinator that responds with response, and returns the request's body.
func exchange(t *testing.T, r Request, response string) (body string, allowed bool, err error) {
	bodies := make(chan []byte, 1)
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		data, _ := io.ReadAll(r.Body)
		bodies <- data
		io.WriteString(w, response)
	}))
	defer server.Close()
	r.Job = &task.Job{Cluster: "c", Role: "www", Environment: "prod", Name: "web", SLA: &task.SLAPolicy{Coordinator: server.URL}}
	allowed, err = MayStop(t.Context(), []string{server.Listener.Addr().String()}, r)
	return string(<-bodies), allowed, err
}

func TestRequestBody(t *testing.T) {
	scheduled := &wire.ScheduledTask{Status: wire.StatusOf("RUNNING"), AssignedTask: wire.AssignedTask{
		TaskID: "web-3", SlaveID: "a1", SlaveHost: "h1", InstanceID: 3, AssignedPorts: map[string]int{"http": 31000},
		Task: wire.TaskConfig{Resources: wire.Resources{{NumCPUs: new(0.5)}, {RAMMB: new(int64(64))}, {DiskMB: new(int64(8))}}},
	}}
	past := time.Now().Add(-time.Hour)
	for _, c := range []struct {
		request Request
		want    []string
	}{
		{Request{Instance: 3, Deadline: past, Aurora: scheduled}, []string{
			`"forceMaintenanceCountdownMs":"0"`, `"task":"c/www/prod/web/3"`, `"status":2`, `"taskId":"web-3"`, `[{"numCpus":0.5},{"ramMb":64},{"diskMb":8}]`,
			`"taskConfig":{"assignedTask":{"assignedPorts":{"http":31000},"instanceId":3,"slaveHost":"h1","slaveId":"a1"`,
		}},
		{Request{Instance: 3, Aurora: scheduled}, []string{`{"task":"c/www/prod/web/3"`}}, // no countdown
		{Request{TaskID: "web-3", Deadline: past}, []string{`"forceMaintenanceCountdownMs":0`, `"task":"web-3"`, `"taskConfig":{"name":"web"`}},
	} {
		body, _, err := exchange(t, c.request, "{}")
		for _, want := range c.want {
			if err != nil || !json.Valid([]byte(body)) || !strings.Contains(body, want) {
				t.Errorf("got %s, %v; want it to contain %s", body, err, want)
			}
		}
	}
}

func TestResponses(t *testing.T) {
	for response, want := range map[string]struct{ aurora, dewar bool }{
		`{"drain": true}`:  {true, true},
		`{"drain": True}`:  {true, false},
		`{'drain': True}`:  {true, false},
		`{drain: "TRUE"}`:  {true, false},
		`{"drain": False}`: {},
		`{"drain": null}`:  {},
		`True`:             {},

		`{"why": "\"drain\": True", "drain": false}`: {},
	} {
		if _, got, _ := exchange(t, Request{Aurora: &wire.ScheduledTask{}}, response); got != want.aurora {
			t.Errorf("%s for an Aurora job: got %t, want %t", response, got, want.aurora)
		}
		if _, got, _ := exchange(t, Request{}, response); got != want.dewar {
			t.Errorf("%s: got %t, want %t", response, got, want.dewar)
		}
	}
}

func TestRejectedRequestIsNotRepeated(t *testing.T) {
	server := rejecting.Start(t)
	r := Request{Job: &task.Job{SLA: &task.SLAPolicy{Coordinator: server.URL}}, Transport: server.Client().Transport}
	_, err := MayStop(t.Context(), []string{server.Listener.Addr().String()}, r)
	if n := server.Requests.Load(); err == nil || n != 1 {
		t.Errorf("got %v after %d requests, want an error after one", err, n)
	}
}
