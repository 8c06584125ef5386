package scheduler

import (
	"errors"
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
	const quotation = "failed:\n  | worker: no queue\n  | web: GET\n"
	const failingCheck = "check: {shell: 'until test -e served; do sleep 0.1; done; false', " + strictCheck + "}"
	c.checkContains(submit(1, "run", "shop", "echo giving up; exit 1", ""), quotation)
	c.checkContains(submit(1, "run", "shop", "exec sleep 1000", failingCheck), "| worker: no queue\n")

	c.waitForOutput("worker keeps exiting with status 0", "job", "why", "launcher")
	if err := f.cluster.Process.Signal(os.Interrupt); err != nil {
		t.Fatal(err)
	}
	f.checkExited(0, groups)
}

// proxiedService has a backend without a check, and a proxy that logs a long shutdown.
const proxiedService = `
jobs:
  - role: www
    environment: test
    name: shop
    service: true
    update_config: {watch: "{{watch}}"}
    task:
      resources: {cpu: 0.1, ram: 64MB, disk: 64MB}
      processes:
        - name: proxy
          cmdline: |
            trap 'sleep 0.3; seq -f "stopping %g" 20; exit 0' TERM
            {{start}}; touch started
            sleep 1000 & wait
          check: {shell: 'until test -e started -a -e up; do sleep 0.1; done; test -e working', ` + strictCheck + `}
        - name: backend
          cmdline: "{{backend}}"
          restart: always
`

func TestUpdateAsksObserver(t *testing.T) {
	needs.AnyUser(t)
	needs.Time(t)
	groups := localCgroups(t)
	f := startLocal(t, "--agents", "1")
	f.waitFor("the scheduler", func() bool { _, err := f.ListJobs(t.Context(), ""); return err == nil })
	c := f.newCLIUser()
	file := filepath.Join(t.TempDir(), "job.yaml")
	if err := os.WriteFile(file, []byte(proxiedService), 0o600); err != nil {
		t.Fatal(err)
	}
	deploy := func(status int, watch, start, backend string) string {
		return c.dewar(status, "job", "run", file, "--bind", "watch="+watch, "--bind", "start="+start, "--bind", "backend="+backend)
	}
	const steady = "touch up; exec sleep 1000"
	deploy(0, "1s", "touch working", steady)

	output := deploy(1, "1s", "echo ERROR no key; echo serving anyway", steady)
	c.checkContains(output, "| proxy: ERROR no key\n  | proxy: serving anyway\n")
	if strings.Contains(output, "| proxy: stopping") {
		t.Errorf("got\n%swant no line of the shutdown", output)
	}
	c.checkContains(c.dewar(0, "job", "why", "shop"), "| proxy: ERROR no key\n  | proxy: serving anyway\n")
	// After a restart, the task that failed is neither the instance's current nor its previous one.
	c.dewar(0, "job", "restart", "--yes", "--wait", "www/test/shop")
	c.checkContains(c.dewar(0, "job", "why", "shop"), "| proxy: ERROR no key\n  | proxy: serving anyway\n")

	// A backend that only prints its usage is rolled back. On a busy host, its first runs can take a second.
	output = deploy(1, "10s", "touch working", "touch up; echo usage")
	c.checkContains(output, "backend exited with status 0 within a second")
	c.checkContains(output, "must set min_duration")
	if err := f.cluster.Process.Signal(os.Interrupt); err != nil {
		t.Fatal(err)
	}
	f.checkExited(0, groups)
}

// repeatingService logs its secret and the password in a URL before it exits, unless it works.
const repeatingService = `
jobs:
  - role: www
    environment: test
    name: shop
    service: true
    update_config: {watch: 1s}
    task:
      resources: {cpu: 0.1, ram: 64MB, disk: 64MB}
      env: {DB: "postgres://shop:plum@db7"}
      processes:
        - name: web
          cmdline: '{{works}} && exec sleep 1000; echo "using $DB as $PASSWORD"; echo "no such setting: $PASSWORD"; exit 1'
          secrets: {PASSWORD: password}
`

func TestFailedUpdateEndsWithRedactedCause(t *testing.T) {
	needs.AnyUser(t)
	needs.Time(t)
	secrets := t.TempDir()
	file := filepath.Join(t.TempDir(), "job.yaml")
	err := errors.Join(
		os.Mkdir(filepath.Join(secrets, "www"), 0o700),
		os.WriteFile(filepath.Join(secrets, "www/password"), []byte("kettle-4471\n"), 0o600),
		os.WriteFile(file, []byte(repeatingService), 0o600))
	if err != nil {
		t.Fatal(err)
	}
	t.Setenv("DEWAR_SECRETS", secrets)
	groups := localCgroups(t)
	f := startLocal(t, "--agents", "1")
	f.waitFor("the scheduler", func() bool { _, err := f.ListJobs(t.Context(), ""); return err == nil })
	c := f.newCLIUser()
	c.dewar(0, "job", "run", file, "--bind", "works=true")

	const cause = "no such setting: xxxxx"
	output := c.dewar(1, "job", "run", "--atomic", file, "--bind", "works=false")
	lines := strings.Split(strings.TrimSpace(output), "\n")
	if !strings.Contains(lines[len(lines)-1], cause) || strings.Count(output, cause) > 2 || strings.Contains(output, "undoing") {
		t.Errorf("got\n%swant the cause at the end, at most once more, and no undo beside the rollback", output)
	}
	reports := []string{output, c.dewar(0, "job", "why", "shop")}
	// The host no longer knows the value that the run has logged.
	if err := os.WriteFile(filepath.Join(secrets, "www/password"), []byte("another-5582\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, report := range append(reports, c.dewar(0, "job", "why", "shop")) {
		c.checkContains(report, cause, "| web: using postgres://xxxxx@db7 as xxxxx\n")
		if strings.Contains(report, "plum") || strings.Contains(report, "kettle") {
			t.Errorf("got\n%swant no password", report)
		}
	}
	if stored := c.dewar(0, "update", "status", "--json", "www/test/shop"); strings.Contains(stored, "kettle") {
		t.Errorf("the scheduler has the secret: %s", stored)
	}
	if err := f.cluster.Process.Signal(os.Interrupt); err != nil {
		t.Fatal(err)
	}
	f.checkExited(0, groups)
}
