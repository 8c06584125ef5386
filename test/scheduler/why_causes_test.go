package scheduler

import (
	"fmt"
	"net/http"
	"os/exec"
	"os/user"
	"regexp"
	"testing"

	"github.com/dewarhq/dewar/sandbox/cgroup"
	"github.com/dewarhq/dewar/test/needs"
	"github.com/dewarhq/dewar/test/unkillable"
)

// stagedFailure is a job that fails in one way.
type stagedFailure struct {
	name    string
	process string   // the fields of the process "app", optionally followed by further processes
	task    string   // further fields of the task
	onHost  []string // a command for the running task, without its ID
	cause   string   // a pattern that both explanations must match
}

func stagedFailures(blockedFile string) []stagedFailure {
	const (
		serve   = "cmdline: 'exec sleep 900 # {{ports.http}}'"
		noStore = "shell: echo no store; exit 2, interval: 5s, timeout: 5s"
	)
	return []stagedFailure{
		{name: "exit", process: "cmdline: echo db is locked >&2; exit 5", cause: `app exited with status 5.*db is locked`},
		{name: "signal", process: "cmdline: kill -USR1 $$", cause: `app was killed by .*USR1`},
		{name: "start", process: "argv: [/no/such/program]", cause: `app .*/no/such/program`},
		{name: "crash-loop", process: "cmdline: echo expired; exit 3, restart: always, min_duration: 1s", cause: `status 3.*expired.*crash loop`},
		{name: "max-runtime", process: serve + ", max_runtime: 1s", cause: `app .*max_runtime`},
		{name: "ready-timeout", process: serve + ", ready_timeout: 1s, check: {role: readiness, " + noStore + "}}, {name: next, cmdline: 'true', after: [{process: app, when: healthy}]", cause: `app .*healthy within 1s`},
		{name: "memory", process: "cmdline: tail /dev/zero, resources: {ram: 16MB}", cause: `app .*out of memory`},
		{name: "disk", process: "cmdline: head -c 20000000 /dev/zero >big; exec sleep 900", cause: `[Dd]isk limit`},
		{name: "blocked", process: "cmdline: exit 4}, {name: next, " + serve + ", after: [app]", task: "max_failures: 0,", cause: `app exited with status 4.*next`},
		{name: "readiness", process: serve + ", check: {role: readiness, " + noStore + "}", cause: `app/readiness .*exit status 2 \(output: no store\)`},
		{name: "refused", process: serve + ", check: {role: readiness, http: {port: http, path: /}}", cause: `app/readiness .*connection refused`},
		{name: "startup", process: serve + ", checks: [{role: liveness, shell: 'true'}, {role: startup, initial_interval: 10m, " + noStore + "}]", cause: `app/startup .*no store`},
		{name: "liveness", process: serve + ", check: {initial_interval: 0, max_consecutive_failures: 0, " + noStore + "}", cause: `app/liveness is unhealthy`},
		{name: "misconfigured", process: serve + ", check: {argv: [/no/such/check]}", cause: `app/liveness .*/no/such/check`},
		{name: "paused", process: serve, onHost: []string{"pause"}, cause: `paused`},
		{name: "held", process: serve, onHost: []string{"stop", "app"}, cause: `app was stopped by`},
		{name: "killed", process: serve, onHost: []string{"kill", "--reason", "maintenance"}, cause: `[Kk]illed by .*maintenance`},
		{name: "unkillable", process: "cmdline: exec cat " + blockedFile, cause: `process \d+ \(cat.* blocked in the kernel`},
	}
}

// For each kind of failure, job why gives the cause that dewar why gives on the host.
func TestJobWhyMatchesHost(t *testing.T) {
	needs.Root(t)
	needs.Time(t)
	if host, err := cgroup.Detect(); err != nil || !host.Controllers["memory"].Usable {
		t.Skip(needs.ReasonKernel + "a memory cgroup")
	}
	me, err := user.Current()
	if err != nil {
		t.Fatal(err)
	}
	fs := unkillable.Mount(t)
	defer fs.Close(t) // before the cluster stops
	c := newClusterOf(t, healthClusterConfig(t), false).withScheduler().newCLIUser()
	c.env = append(c.env, "DEWAR_ROOT="+t.TempDir(), "DEWAR_MESOS_ROOT="+c.WorkDir(0))
	keyOf := func(i int) string { return fmt.Sprintf("%s/test/case%d", me.Username, i) } // a name could match its cause
	failures := stagedFailures(fs.Dir + "/file")
	taskIDs := make([]string, len(failures))
	for i, f := range failures {
		const job = "jobs: [{role: %s, environment: test, name: case%d, task: {%s resources: {cpu: 0.2, ram: 64MB, disk: 16MB}, processes: [{name: app, %s}]}}]"
		c.mustDo(http.MethodPost, "/v1/jobs", fmt.Appendf(nil, job, me.Username, i, f.task, f.process), nil)
		status, err := c.JobStatus(t.Context(), keyOf(i))
		if err != nil {
			t.Fatal(err)
		}
		taskIDs[i] = status.Each[0].Task.ID
	}
	for i, f := range failures {
		switch {
		case f.onHost != nil:
			c.waitFor(f.name+" to run", func() bool { return len(c.running("/v1/jobs/"+keyOf(i))) == 1 })
			c.waitFor("dewar "+f.onHost[0]+" to succeed", func() bool { // pause gives up after two seconds
				cmd := exec.Command(c.program, append([]string{f.onHost[0], taskIDs[i]}, f.onHost[1:]...)...)
				cmd.Env = c.env
				cmd.Stderr = t.Output()
				return cmd.Run() == nil
			})
		case f.name == "unkillable":
			fs.WaitForRequest(t)
			c.dewar(0, "job", "kill", "--now", keyOf(i))
		}
	}
	for i, f := range failures {
		c.waitForOutput(f.cause, "job", "why", keyOf(i)+"/0")
		c.waitForOutput(f.cause, "why", taskIDs[i])
	}
	c.waitForOutput("survives SIGKILL.*reboot the host", "job", "why")
}

// waitForOutput repeats a command until its output matches a pattern, in which "." matches newlines.
func (c cliUser) waitForOutput(pattern string, args ...string) {
	c.Helper()
	var output []byte
	matched := false
	defer func() {
		if !matched {
			c.Logf("dewar %q printed:\n%s", args, output)
		}
	}()
	c.waitFor(pattern, func() bool {
		cmd := exec.Command(c.program, args...)
		cmd.Env = c.env
		output, _ = cmd.CombinedOutput() // the pattern decides
		matched = regexp.MustCompile("(?s)" + pattern).Match(output)
		return matched
	})
}
