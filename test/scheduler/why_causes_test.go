package scheduler

import (
	"fmt"
	"net"
	"net/http"
	"os"
	"os/exec"
	"os/user"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/mesos/mesos-go/api/v1/lib/resources"

	"github.com/dewarhq/dewar/sandbox/cgroup"
	"github.com/dewarhq/dewar/taskdir"
	"github.com/dewarhq/dewar/test/support/load"
	"github.com/dewarhq/dewar/test/support/needs"
	"github.com/dewarhq/dewar/test/support/ports"
	"github.com/dewarhq/dewar/test/support/unkillable"
)

// stagedFailure is a job that fails in one way.
type stagedFailure struct {
	name    string
	process string   // the fields of the process "app", optionally followed by further processes
	task    string   // further fields of the task
	job     string   // further fields of the job
	onHost  []string // a command for the running task, without its ID
	cause   string   // a pattern that both explanations must match

	// damage is called for the running task before each attempt to match, so it must be idempotent.
	damage func(*taskdir.View) error
}

// Fields of the staged processes and tasks.
const (
	idleServer  = "cmdline: 'exec sleep 900 # {{ports.http}}'"
	noStore     = "shell: echo no store; exit 2, interval: 5s, timeout: 5s"
	unready     = ", check: {role: readiness, initial_interval: 0, max_consecutive_failures: 0, shell: 'false', interval: 5s, timeout: 5s}"
	strictCheck = "initial_interval: 0, max_consecutive_failures: 0, interval: 2s, timeout: 1m"
	withStorage = "storage: [{name: data, size: 1MB}],"
)

// reportedFailures returns the failures that status updates explain.
func reportedFailures(t *testing.T, blockedFile string) []stagedFailure {
	// Instance 1 uses up the budget. Only after its restart does instance 0 become unhealthy.
	budgeted := fmt.Sprintf(`cmdline: 'mkdir started || touch %[1]s; exec sleep 900', restart: always, min_duration: 1s, check: {shell: 'test {{mesos.instance}} = 0 -a ! -e %[1]s', %[2]s}`, t.TempDir()+"/restarted", strictCheck)
	return []stagedFailure{
		{name: "exit", process: "cmdline: echo db is locked >&2; exit 5", cause: `app exited with status 5.*db is locked`},
		{name: "signal", process: "cmdline: kill -USR1 $$", cause: `app was killed by .*USR1`},
		{name: "start", process: "argv: [/no/such/program]", cause: `app .*/no/such/program`},
		{name: "crash-loop", process: "cmdline: echo expired; exit 3, restart: always, min_duration: 1s", cause: `status 3.*expired.*crash loop`},
		{name: "max-runtime", process: idleServer + ", max_runtime: 1s", cause: `app .*max_runtime`},
		{name: "ready-timeout", process: idleServer + ", ready_timeout: 1s, check: {role: readiness, " + noStore + "}}, {name: next, cmdline: 'true', after: [{process: app, when: healthy}]", cause: `app .*healthy within 1s`},
		{name: "memory", process: "cmdline: " + load.MemoryHog + ", resources: {ram: 16MB}", cause: `app .*out of memory`},
		{name: "disk", process: "cmdline: head -c 20000000 /dev/zero >big; exec sleep 900", cause: `[Dd]isk limit`},
		{name: "blocked", process: "cmdline: exit 4}, {name: next, " + idleServer + ", after: [app]", task: "max_failures: 0,", cause: `app exited with status 4.*next`},
		{name: "readiness", process: idleServer + ", check: {role: readiness, " + noStore + "}", cause: `app/readiness .*exit status 2 \(output: no store\)`},
		{name: "refused", process: idleServer + ", check: {role: readiness, http: {port: http, path: /}}", cause: `app/readiness .*connection refused`},
		{name: "startup", process: idleServer + ", checks: [{role: liveness, shell: 'true'}, {role: startup, initial_interval: 10m, " + noStore + "}]", cause: `app/startup .*no store`},
		{name: "liveness", process: idleServer + ", check: {initial_interval: 0, max_consecutive_failures: 0, " + noStore + "}", cause: `app/liveness is unhealthy`},
		{name: "misconfigured", process: idleServer + ", check: {argv: [/no/such/check]}", cause: `app/liveness .*/no/such/check`},
		{name: "paused", process: idleServer, onHost: []string{"pause"}, cause: `paused`},
		{name: "held", process: idleServer, onHost: []string{"stop", "app"}, cause: `app was stopped by`},
		{name: "killed", process: idleServer, onHost: []string{"kill", "--reason", "maintenance"}, cause: `[Kk]illed by .*maintenance`},
		{name: "unkillable", process: "cmdline: exec cat " + blockedFile, cause: `process \d+ \(cat.* blocked in the kernel`},
		{name: "budget", process: budgeted, job: "service: true, instances: 2, restart_budget: {max_unavailable: 1},", cause: `waiting.* for permission to restart`},
		{name: "storage-wait", process: idleServer + ", restart: always", task: withStorage, damage: removeVolume, cause: `storage data .*not mounted`},
		{name: "storage-detached", process: "cmdline: 'until mkdir data; do rm data; done; touch data/new; exec sleep 900'", task: withStorage, cause: `[Ss]torage data is detached`},
	}
}

// inspectedFailures returns the failures whose cause the scheduler has to fetch from the host.
func inspectedFailures(t *testing.T) []stagedFailure {
	const retried = ", restart: always, min_duration: 1s"
	address := ports.Address(t)
	listen := fmt.Sprintf(`argv: [perl, -MIO::Socket::INET, -e, '$s = IO::Socket::INET->new(LocalAddr => "%s", Listen => 1) or die $!; kill STOP, $$']`, address)
	occupied, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { occupied.Close() })
	hungCheck := fmt.Sprintf(", check: {role: readiness, http: {port: %d, path: /}, interval: 2s, timeout: 1s, initial_interval: 0}", occupied.Addr().(*net.TCPAddr).Port)
	failures := []stagedFailure{
		{name: "port", process: strings.Replace(listen, address, occupied.Addr().String(), 1) + hungCheck, cause: fmt.Sprintf(`is in use by process %d `, os.Getpid())},
		{name: "suspended", process: listen, cause: `app is suspended.*kill -CONT`},
		{name: "peer", process: "cmdline: 'until exec 3<>/dev/tcp/" + strings.Replace(address, ":", "/", 1) + "; do sleep 1; done; exec sleep 900'" + unready, cause: `uses: +port \d+ of task \S+ app is suspended`},
		{name: "lock", process: "cmdline: exec sleep 900 3>>data" + unready + "}, {name: holder, argv: [perl, -e, 'open L, q(>>data); flock L, 2; sleep 900']", cause: `data is locked by process .* of holder`},
		{name: "recurring", process: "cmdline: yes invalid key | head -n 3; exec sleep 900", cause: `app, 3 lines like: invalid key`},
		{name: "throttled", process: "cmdline: '" + load.BusyLoop + "', resources: {cpu: 0.01, cpu_hard: 0.01}" + hungCheck, cause: `app is throttled at`},
		{name: "certificate", process: "cmdline: echo TLS handshake failed; exit 1", task: fmt.Sprintf("files: [{path: cert.pem, content: %q}],", expiredCertificate(t)), cause: `certificate cert.pem .* expired`},
		{name: "missing-file", process: "cmdline: cat etc/app.conf", cause: `stderr: +"?cat: etc/app.conf: No such file`},
		{name: "not-executable", process: "cmdline: ./start", task: "files: [{path: start, content: exit}],", cause: `start has mode 0644`},
		{name: "first-failure", process: "cmdline: mkdir lock || exit 1; echo bad page; exit 7" + retried, cause: `the failures began .*status 7.*bad page`},
		{name: "background", process: "cmdline: 'sleep 900 & # {{ports.http}}'" + retried, cause: `app may be going into the background`},
		{name: "descriptors", process: "argv: [perl, -e, '1 while open $f[$n++], q(/dev/null); sleep 900'], rlimits: {nofile: 20}", cause: `app has run out of file descriptors`},
		{name: "descriptors-exit", process: "argv: [perl, -e, '1 while open $f[$n++], q(/dev/null); die $!'], rlimits: {nofile: 20}", cause: `stderr: +"?Too many open files`},
		{name: "pids", process: "argv: [perl, -e, 'fork or last for 1..100; sleep 900'], resources: {pids: 8}", cause: `app cannot fork: it has 8 of 8`},
		{name: "failed-fork", process: "argv: [perl, -e, '$pid = fork or last for 1..100; exit if defined $pid; warn qq(fork: $!); 1 while wait > 0; sleep 900'], resources: {pids: 8}" + unready, cause: `app reached a limit on processes`},
		{name: "child-memory", process: "cmdline: " + load.MemoryHog + "; exec sleep 900, resources: {ram: 16MB}", task: "oom: process,", cause: `a child process of app was killed`},
		{name: "low-memory", process: "cmdline: dd if=/dev/zero bs=87M iflag=fullblock | sleep 900, resources: {ram: 96MB}", cause: `app is almost out of memory`},
		{name: "full-disk", process: "cmdline: dd if=/dev/zero bs=2M count=1 status=none of=" + mountDisk(t, "1m") + "/big", cause: `the disk that contains \S+ is full.*dewar top --disk`},
		{name: "snoozed", process: idleServer + ", check: {shell: 'true', interval: 5s, timeout: 5s}", onHost: []string{"snooze", "--for", "1h", "--reason", "maintenance"}, cause: `snoozed: .*maintenance`},
		{name: "pre-stop", process: idleServer + ", max_runtime: 1s, pre_stop: {cmdline: exit 9}", cause: `pre_stop failed`},
		{name: "quarantine", process: idleServer, damage: corruptJournal, cause: `quarantined: .*can only be killed`},
		{name: "supervisor", process: idleServer, damage: crashSupervisor, cause: `supervisor crash loop .*killed by signal 9`},
	}
	if first, _ := os.ReadFile("/proc/sys/net/ipv4/ip_unprivileged_port_start"); string(first) == "1024\n" { // Docker sets 0
		failures = append(failures, stagedFailure{
			name:    "privileged-port",
			process: `argv: [perl, -MIO::Socket::INET, -e, 'IO::Socket::INET->new(LocalAddr => "127.0.0.1:81") or die qq(bind: $!)']`,
			task:    "isolation: {users: private},",
			cause:   `even root cannot listen on host ports below 1024`,
		})
	}
	return failures
}

// agentFailures returns the failures that affect other tasks, or that a new task would repair.
// Each lasts while the next is staged.
func agentFailures(c cliUser) []stagedFailure {
	stopAgent := sync.OnceValue(func() error { return c.StopAgent(0) })
	return []stagedFailure{
		{name: "orphan", process: `cmdline: '(trap "" TERM; >forked; exec sleep 900) & wait', stop_timeout: 10m`, damage: c.orphanTask, cause: `orphaned: the shim and the supervisor are dead`},
		{name: "disconnected", process: idleServer, damage: func(*taskdir.View) error { return stopAgent() }, cause: `the Mesos agent has been disconnected`},
		{name: "agent-disk", process: idleServer, damage: fillDisk, cause: `the disk is full, so no process can start`},
	}
}

// For each kind of failure, job why gives the cause that dewar why gives on the host.
func TestJobWhyMatchesHost(t *testing.T) {
	needs.FullCheck(t)
	needs.Root(t)
	needs.Time(t)
	needs.Program(t, "perl")
	if host, err := cgroup.Detect(); err != nil || !host.Controllers["memory"].Usable || !host.Controllers["pids"].Usable || !host.Controllers["cpu"].Usable {
		t.Skip(needs.ReasonKernel + "cpu, memory and pids cgroups")
	}
	t.Run("task", func(t *testing.T) {
		fs := unkillable.Mount(t)
		defer fs.Close(t) // before the cluster stops
		reported := reportedFailures(t, fs.Dir+"/file")
		inspected := inspectedFailures(t)
		c := startInspectedCluster(t, t.TempDir())
		c.compareExplanations(reported, inspected, fs)
		c.waitForOutput("survives SIGKILL.*reboot the host", "job", "why")
	})
	t.Run("agent", func(t *testing.T) {
		c := startInspectedCluster(t, mountDisk(t, "64m"))
		c.compareExplanations(nil, agentFailures(c), unkillable.FS{})
	})
}

// startInspectedCluster starts a large agent in dir, and a scheduler that can inspect its tasks.
func startInspectedCluster(t *testing.T, dir string) cliUser {
	const maxTasks = 64
	if err := os.Chmod(filepath.Dir(dir), 0o755); err != nil { // for private users
		t.Fatal(err)
	}
	config := healthClusterConfig(t)
	config.Dir = dir
	config.Agent.Resources[0] = resources.NewCPUs(maxTasks).Resource
	config.Agent.Resources[1] = resources.NewMemory(512 * maxTasks).Resource
	cluster := newClusterOf(t, config, false)
	cluster.node = cluster.newNode()
	cluster.options = append(cluster.options, "--role", "dewar", "--observers", "local", "--mesos-root", cluster.WorkDir(0))
	cluster.startNode(cluster.node)
	c := cluster.newCLIUser()
	c.env = append(c.env, "DEWAR_ROOT="+t.TempDir(), "DEWAR_MESOS_ROOT="+c.WorkDir(0))
	return c
}

// compareExplanations stages failures, and waits until both commands give the cause of each. fs
// blocks the failure named "unkillable".
func (c cliUser) compareExplanations(reported, inspected []stagedFailure, fs unkillable.FS) {
	t := c.T
	me, err := user.Current()
	if err != nil {
		t.Fatal(err)
	}
	failures := slices.Concat(reported, inspected)
	keyOf := func(i int) string { return fmt.Sprintf("%s/test/case%d", me.Username, i) } // a name could match its cause
	taskIDs := make([]string, len(failures))
	for i, f := range failures {
		const job = "jobs: [{role: %s, environment: test, name: case%d, %s task: {%s resources: {cpu: 0.2, ram: 128MB, disk: 16MB}, processes: [{name: app, %s}]}}]"
		c.mustDo(http.MethodPost, "/v1/jobs", fmt.Appendf(nil, job, me.Username, i, f.job, f.task, f.process), nil)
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
		case f.damage != nil:
			c.waitFor(f.name+" to run", func() bool { return len(c.running("/v1/jobs/"+keyOf(i))) == 1 })
		case f.name == "unkillable":
			fs.WaitForRequest(t)
			c.dewar(0, "job", "kill", "--now", keyOf(i))
		}
	}
	for i, f := range failures {
		explain := func(args ...string) string {
			if f.damage != nil {
				c.damageTask(taskIDs[i], f.damage)
			}
			return c.output(args...)
		}
		target := keyOf(i) + "/0"
		if i >= len(reported) {
			target = keyOf(i) // the instance may be ready, and then only its host knows
		}
		c.waitForMatch(f.cause, func() string {
			output := explain("job", "why", target)
			if i < len(reported) { // these must not depend on an observer
				output, _, _ = strings.Cut(output, `"dewar why"`)
			}
			return output
		})
		c.waitForMatch(f.cause, func() string { return explain("why", taskIDs[i]) })
		switch f.name {
		case "child-memory":
			c.waitForMatch("Last OOM kill", func() string { return fetch(nil, c.url+"/jobs/"+keyOf(i)+"/0") })
		case "exit":
			_, command, _ := strings.Cut(explain("job", "why", target), " dewar job logs ")
			command, _, _ = strings.Cut(command, "\n")
			c.waitForOutput("db is locked", strings.Fields("job logs "+command)...)
		}
	}
}

// output returns what a command prints, whatever its exit status.
func (c cliUser) output(args ...string) string {
	cmd := exec.Command(c.program, args...)
	cmd.Env = c.env
	output, _ := cmd.CombinedOutput() // the caller checks the text
	return string(output)
}

// waitForOutput repeats a command until its output matches a pattern.
func (c cliUser) waitForOutput(pattern string, args ...string) {
	c.Helper()
	c.waitForMatch(pattern, func() string { return c.output(args...) })
}

// waitForMatch calls read until its result matches a pattern, in which "." matches newlines.
func (c cliUser) waitForMatch(pattern string, read func() string) {
	c.Helper()
	output := ""
	matched := false
	defer func() {
		if !matched {
			c.Logf("the last output was:\n%s", output)
		}
	}()
	c.waitFor(pattern, func() bool {
		output = read()
		matched = regexp.MustCompile("(?s)" + pattern).MatchString(output)
		return matched
	})
}
