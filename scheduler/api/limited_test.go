package api

import (
	"bufio"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/dewarhq/dewar/scheduler/client"
	"github.com/dewarhq/dewar/scheduler/fsm"
	"github.com/dewarhq/dewar/scheduler/service"
)

const secretJobFile = `jobs: [{role: www, environment: prod, cluster: c, name: web, service: true,
  task: {resources: {cpu: 1, ram: 64MB}, processes: [{name: p, cmdline: serve, env: {KEY: hunter2}}]}}]`

// newLimitedFixture starts a server with the job in secretJobFile, whose task has failed with a
// secret in its message. It returns the task's ID, and limited tokens by job role.
func newLimitedFixture(t *testing.T) (f *fixture, taskID string, tokens map[string]string) {
	path, lines := filepath.Join(t.TempDir(), "tokens"), ""
	tokens = map[string]string{}
	for _, role := range []string{"www", "api"} {
		token, line, err := client.NewLimitedToken(role+"-ci", []string{role})
		if err != nil {
			t.Fatal(err)
		}
		tokens[role] = token
		lines += line + "\n"
	}
	if err := os.WriteFile(path, []byte(lines), 0o600); err != nil {
		t.Fatal(err)
	}
	f = newFixture(t, service.Config{Tokens: path})
	f.token = tokens["www"]
	f.mustDo(http.MethodPost, "/v1/jobs", secretJobFile, nil)
	f.store.View(func(s *fsm.State) { taskID = s.Instances[fsm.Slot{Job: "www/prod/web"}].Task })
	f.propose(fsm.Event{Assigned: &fsm.Assigned{Task: taskID, Agent: "a1", Host: "a1"}})
	f.propose(fsm.Event{Reported: &fsm.Reported{Task: taskID, Status: fsm.TaskFailed, Message: "postgres://u:hunter2@db is down"}})
	f.propose(fsm.Event{VolumeSeen: &fsm.VolumeSeen{Job: "www/prod/web", Volume: fsm.Volume{ID: "volume1", Job: "www/prod/web", Name: "data"}}})
	return f, taskID, tokens
}

// requestRoute sends a request for the job of newLimitedFixture. An event stream is read up to the
// failure of the task.
func (f *fixture) requestRoute(r *route, taskID, token string) (status int, text string) {
	f.Helper()
	path := strings.NewReplacer("{role}", "www", "{environment}", "prod", "{name}", "web", "{id}", taskID, "{instance}", "0", "{action}", "pause").Replace(r.path)
	body := ""
	switch {
	case r.path == "/v1/events":
		path += "?after=0"
	case strings.HasPrefix(r.path, "/v1/volumes/{id}"):
		path = strings.Replace(r.path, "{id}", "volume1", 1)
	case r.path == "/v1/volumes/confirm":
		body = `{"job": "www/prod/web"}`
	case r.path == "/v1/deployments/changes":
		body = `{"jobs": ["www/prod/web"]}`
	case r.path == "/v1/deployments/finish":
		body = `{"jobs": [{"job": "www/prod/web", "revision": 1}]}`
	case r.in == (jobFile{}):
		body = secretJobFile
	}
	req, err := http.NewRequestWithContext(f.Context(), r.method, f.url+path, strings.NewReader(body))
	if err != nil {
		f.Fatal(err)
	}
	req.Header.Set("Authorization", "Bearer "+token)
	resp, err := http.DefaultTransport.RoundTrip(req)
	if err != nil {
		f.Fatal(err)
	}
	defer resp.Body.Close()
	lines := bufio.NewReader(resp.Body)
	for err == nil && !strings.Contains(text, `"kind":"reported"`) {
		var line string
		line, err = lines.ReadString('\n')
		text += line
	}
	return resp.StatusCode, text
}

func TestEveryRouteWithTokenOfAnotherRole(t *testing.T) {
	f, taskID, tokens := newLimitedFixture(t)
	before := f.store.View(func(*fsm.State) {})
	for _, r := range routes {
		status, text := f.requestRoute(&r, taskID, tokens["api"])
		denied := status == http.StatusForbidden
		if denied != (r.minRole > service.Read) || status == http.StatusUnauthorized || strings.Contains(text, "hunter2") {
			t.Errorf("%s %s, which requires the %s role: %d %s", r.method, r.path, r.minRole, status, text)
		}
	}
	if after := f.store.View(func(*fsm.State) {}); after != before {
		t.Errorf("the requests caused %d events, want none", after-before)
	}
}

func TestEveryRouteWithTokenOfTheJobsRole(t *testing.T) {
	f, taskID, tokens := newLimitedFixture(t)
	showsSecret := map[string]bool{jobPattern + "/config": true, jobPattern + "/history": true, "/v1/tasks": true, "/v1/tasks/{id}": true, "/v1/events": true}
	for _, r := range routes {
		status, text := f.requestRoute(&r, taskID, tokens["www"])
		denied := status == http.StatusForbidden
		if denied != (r.minRole > service.Deploy) || r.method == http.MethodGet && showsSecret[r.path] && !strings.Contains(text, "hunter2") {
			t.Errorf("%s %s, which requires the %s role: %d %s", r.method, r.path, r.minRole, status, text)
		}
	}
}
