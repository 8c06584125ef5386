package scheduler

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/dewarhq/dewar/test/support/needs"
)

// busyService has a worker, and a server that logs many requests after the worker has started.
const busyService = `
jobs:
  - role: www
    environment: test
    name: "{{service}}"
    service: true
    update_config: {watch: 0s}
    task:
      resources: {cpu: 0.1, ram: 64MB, disk: 64MB}
      processes:
        - name: web
          cmdline: until test -e started; do sleep 0.1; done; yes GET | head -n 20; touch served; exec sleep 1000
          check: {role: readiness, interval: 500ms, timeout: 1m, shell: test -e working}
        - name: worker
          cmdline: "echo no queue; touch started; until test -e served; do sleep 0.1; done; {{work}}"
`

func TestReportsOfJobs(t *testing.T) {
	needs.AnyUser(t)
	needs.Time(t)
	groups := localCgroups(t)
	f := startLocal(t, "--agents", "1")
	f.waitFor("the scheduler", func() bool { _, err := f.ListJobs(t.Context(), ""); return err == nil })
	c := f.newCLIUser()
	submit := func(status int, verb, name, work, fields string) string {
		file := filepath.Join(t.TempDir(), "job.yaml")
		if err := os.WriteFile(file, []byte(busyService+"          "+fields), 0o600); err != nil {
			t.Fatal(err)
		}
		return c.dewar(status, "job", verb, file, "--bind", "service="+name, "--bind", "work="+work)
	}
	submit(0, "create", "launcher", "touch working; sleep 1000 & sleep 1", "restart: always")
	if output := submit(0, "run", "shop", "touch working; exec sleep 1000", ""); strings.Contains(output, "no queue") {
		t.Errorf("got\n%swant no line of a healthy service's log", output)
	}

	// A worker that has failed is quoted first. If only its check has failed, it is still quoted.
	const quotation = "\"\n  | worker: no queue\n  | web: GET\n"
	const failingCheck = "check: {shell: 'until test -e served; do sleep 0.1; done; false', " + strictCheck + "}"
	c.checkContains(submit(1, "run", "shop", "exit 1", ""), quotation)
	c.checkContains(submit(1, "run", "shop", "exec sleep 1000", failingCheck), "| worker: no queue\n")

	c.waitForOutput("worker keeps exiting with status 0", "job", "why", "launcher")
	if err := f.cluster.Process.Signal(os.Interrupt); err != nil {
		t.Fatal(err)
	}
	f.checkExited(0, groups)
}
