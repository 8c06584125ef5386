package api

import (
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	v1 "github.com/dewarhq/dewar/scheduler/api/v1"
	"github.com/dewarhq/dewar/scheduler/client"
	"github.com/dewarhq/dewar/scheduler/fsm"
	"github.com/dewarhq/dewar/scheduler/service"
	"github.com/dewarhq/dewar/task"
)

// Messages of tasks and reasons of users can quote URLs, and a stored job can have an image
// name that is no longer accepted.
func TestReadRoleSeesNoCredentialsInMessages(t *testing.T) {
	const url = "postgres://app:hunter2@db/shop?password=hunter2"
	tokens := filepath.Join(t.TempDir(), "tokens")
	reader, readerLine := client.NewToken("reader", "read")
	admin, adminLine := client.NewToken("admin", "admin")
	if err := os.WriteFile(tokens, []byte(readerLine+"\n"+adminLine+"\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	f := newFixture(t, service.Config{Tokens: tokens})
	f.token = admin
	job := task.DefaultJob()
	job.Role, job.Environment, job.Name, job.Cluster = "www", "prod", "web", "here"
	process := task.DefaultProcess()
	process.Name, process.Argv = "p", []string{"serve", url}
	job.Task.Image, job.Task.Processes = "app:hunter2@registry.example/web@sha256:1", []task.Process{process}
	f.propose(fsm.Event{Created: &fsm.Created{Job: job}})
	var status v1.JobStatus
	f.mustDo(http.MethodGet, webPath, "", &status)
	id := status.Each[0].Task.ID
	f.propose(fsm.Event{Assigned: &fsm.Assigned{Task: id, Agent: "a", Host: "h"}})
	f.propose(fsm.Event{Reported: &fsm.Reported{Task: id, Status: fsm.TaskFailed, Message: "cannot connect to " + url}})
	f.mustDo(http.MethodPost, "/v1/cluster/drain", `{"hosts": ["h"], "reason": "see `+url+`"}`, nil)

	for _, path := range []string{webPath, webPath + "/config", webPath + "/history", webPath + "/why", "/v1/tasks/" + id, "/v1/events?after=0", "/v1/cluster/drains"} {
		if body := f.fetchBody(http.MethodGet, path, "", reader); strings.Contains(body, "hunter2") || !strings.Contains(body, "postgres://xxxxx@db/shop?password=xxxxx") {
			t.Errorf("GET %s with the role read: %s", path, body)
		}
		if body := f.fetchBody(http.MethodGet, path, "", admin); !strings.Contains(body, url) {
			t.Errorf("GET %s with the role admin: %s", path, body)
		}
	}
}

func TestValidationErrorsHideCredentials(t *testing.T) {
	f := newFixture(t, service.Config{})
	for old, invalid := range map[string]string{
		`"service"`:   `"sla_policy": {"coordinator_url": "ftp://u:hunter2@h/hunter2"}, "service"`,
		`"resources"`: `"image": "u:hunter2@h/web@sha256:1", "resources"`,
		`"cmdline"`:   `"checks": [{"http": {"port": 80, "host": "u:hunter2@h", "endpoint": "health?key=hunter2"}}], "cmdline"`,
	} {
		var apiErr v1.Refusal
		f.do(http.MethodPost, "/v1/jobs", strings.Replace(jobFileText("web", 1), old, invalid, 1), &apiErr)
		if strings.Contains(apiErr.Error, "hunter2") || !strings.Contains(apiErr.Error, "xxxxx") {
			t.Errorf("%s: error %q", invalid, apiErr.Error)
		}
	}
}
