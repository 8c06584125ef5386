package scheduler

import (
	"fmt"
	"net/http"
	"os"
	"os/user"
	"path/filepath"
	"slices"
	"testing"

	v1 "github.com/dewarhq/dewar/scheduler/api/v1"
	"github.com/dewarhq/dewar/scheduler/client"
	"github.com/dewarhq/dewar/test/support/needs"
)

// writeService writes a job file with one service, and returns its path and the job's key. fields
// and process are YAML fields of the job and of its only process.
func (f *fixture) writeService(fields, process string) (path, key string) {
	f.Helper()
	me, err := user.Current()
	if err != nil {
		f.Fatal(err)
	}
	path = filepath.Join(f.TempDir(), "job.yaml")
	text := fmt.Appendf(nil, `jobs: [{name: web, role: %s, environment: test, cluster: here, service: true, %s,
  task: {resources: {cpu: 0.1, ram: 64MB, disk: 64MB}, processes: [{name: app, %s}]}}]`, me.Username, fields, process)
	if err := os.WriteFile(path, text, 0o600); err != nil {
		f.Fatal(err)
	}
	return path, me.Username + "/test/web"
}

// newGate returns a shell command that blocks until open is called.
func (f *fixture) newGate() (wait string, open func()) {
	path := filepath.Join(f.TempDir(), "gate")
	return fmt.Sprintf("until test -e %s; do sleep 0.05; done", path), func() {
		f.Helper()
		if err := os.WriteFile(path, nil, 0o644); err != nil {
			f.Fatal(err)
		}
	}
}

// A task that is stopped on its host leaves the endpoints at once, and is replaced after its exit.
func TestKillingTaskIsNoEndpoint(t *testing.T) {
	needs.AnyUser(t)
	t.Parallel()
	for name, stop := range map[string]func(*fixture, v1.Task){
		"DRAIN_AGENT": func(f *fixture, task v1.Task) {
			f.callOperatorAPI(fmt.Sprintf(`{"type": "DRAIN_AGENT", "drain_agent": {"agent_id": {"value": %q}}}`, task.Agent))
		},
		"dewar kill": func(f *fixture, task v1.Task) {
			f.newCLIUser().dewar(0, "kill", "--no-wait", "--mesos-root", f.WorkDir(0), task.ID)
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			f := newFixture(t, 1, false)
			wait, exit := f.newGate()
			defer exit()
			trapped := filepath.Join(t.TempDir(), "trapped")
			file, key := f.writeService("sla_policy: {count: 1}", fmt.Sprintf(
				`stop_timeout: 1m, cmdline: "trap '' TERM; echo {{thermos.ports[http]}} >%s; %s"`, trapped, wait))
			f.newCLIUser().dewar(0, "job", "create", "--wait", file)
			job := client.JobPath(key)
			first := f.running(job)[0]
			listed := func() bool {
				var all v1.Endpoints
				f.mustDo(http.MethodGet, "/v1/endpoints", nil, &all)
				return slices.ContainsFunc(all.Endpoints, func(e v1.Endpoint) bool { return e.Task == first.ID })
			}
			f.waitFor("an endpoint that ignores SIGTERM", func() bool {
				_, err := os.Stat(trapped)
				return err == nil && listed()
			})

			stop(f, first)
			f.waitFor("the state KILLING", func() bool { return f.tasks(job, "KILLING")[0].ID == first.ID })
			if listed() {
				t.Error("a KILLING task is an endpoint")
			}
			exit()
			f.waitFor("a replacement", func() bool {
				var status v1.JobStatus
				f.mustDo(http.MethodGet, job, nil, &status)
				return status.Each[0].Task.ID != first.ID
			})
		})
	}
}
