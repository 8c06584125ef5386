package scheduler

import (
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"github.com/dewarhq/dewar/local/minimesos"
	"github.com/dewarhq/dewar/sandbox/container"
	"github.com/dewarhq/dewar/test/support/mesostest"
	"github.com/dewarhq/dewar/test/support/needs"
	"github.com/dewarhq/dewar/test/support/programs"
	"github.com/dewarhq/dewar/test/support/registry"
	"github.com/dewarhq/dewar/test/support/wait"
	"github.com/dewarhq/dewar/view/taskview"
)

// isolatedAgent is a cluster with one agent, whose containers have a memory limit, a CPU quota and a
// PID namespace. Its commands run on that agent's host.
type isolatedAgent struct {
	cliUser
	leaf bool // Clusterd's layout for cgroup v2, in which Dewar has no cgroups
}

func newIsolatedAgent(t *testing.T, leaf bool) isolatedAgent {
	programs.Container(t)
	own := mesostest.OwnCgroup(t)
	if !leaf {
		needs.CgroupV1(t, "cpu", "memory")
	} else if own.Unified == "" {
		t.Skip(needs.ReasonKernel + "a writable cgroup in the unified hierarchy")
	}
	if len(own.V1) > 0 {
		t.Parallel()
	}
	images := t.TempDir() + "/images"
	var c minimesos.Config
	c.Agent.Cgroup = mesostest.NewAgentCgroup(t, own)
	c.Agent.LeafCgroups = leaf
	c.Agent.Isolators = true
	c.Agent.Environment = map[string]string{"DEWAR_IMAGES": images}
	f := newClusterOf(t, c, false)
	f.node = f.newNode()
	f.options = append(f.options, "--role", "dewar")
	f.startNode(f.node)
	a := isolatedAgent{cliUser: f.newCLIUser(), leaf: leaf}
	a.env = append(a.env, "DEWAR_MESOS_ROOT="+f.WorkDir(0), "DEWAR_ROOT="+t.TempDir(), "DEWAR_IMAGES="+images)
	t.Cleanup(a.logTaskIfFailed)
	return a
}

func (a isolatedAgent) logTaskIfFailed() {
	if a.Failed() {
		cmd := exec.Command("sh", "-c", `for task in db plain; do "$0" status $task && "$0" logs --events -t $task; done`, a.program)
		cmd.Env = a.env
		output, _ := cmd.CombinedOutput() // the task may not exist
		a.Logf("%s", output)
	}
}

// containedJob has a server that fills half of its container with shared memory. Files in the
// volume record what ran, and make the check misbehave.
const containedJob = `jobs:
- name: db
  role: root
  environment: test
  service: true
  task:
    name: db
    image: %s/db@%s
    resources: {cpu: 0.8, ram: 96MB, disk: 16MB}
    storage: [{name: data, size: 1MB, path: /data}]
    processes:
    - {name: migrate, cmdline: 'mkfifo /tmp/idle && dd if=/dev/zero of=/dev/shm/cache bs=1M count=64'}
    - name: server
      after: [migrate]
      restart: always
      cmdline: |
        trap '>/data/reloaded' HUP
        trap '>/data/signaled' USR1
        echo serving
        >/data/run-$DEWAR_RUN
        while :; do read line <>/tmp/idle; done
      pre_stop: {cmdline: '>/data/drained-$DEWAR_RUN', timeout: 20s}
      checks:
      - name: probe
        action: none
        shell: |
          if [ -e /data/drain ] && [ ! -e /data/draining ]; then
            >/data/draining
            echo small >/dev/shm/cache
            until dd if=/dev/zero of=/dev/null count=1 bs=80M; do sleep 1; done
            >/data/got-freed-memory
          fi
          size=$(cat /data/allocate) || exit 0
          dd if=/dev/zero of=/dev/null count=1 bs=$size && >/data/got-$size
        capture: '>/data/captured'
        interval: 2s
        timeout: 30s
`

// plainJob has no isolation of its own. Its check uses up the CPU quota while the file busy exists,
// and the memory once greedy does.
const plainJob = `jobs:
- name: plain
  role: root
  environment: test
  service: true
  task:
    name: plain
    resources: {cpu: %v, ram: 32MB, disk: 16MB}
    processes:
    - name: server
      cmdline: exec sleep 1000
      check:
        action: none
        shell: 'ulimit -t 120; while [ -e busy ]; do :; done; [ ! -e greedy ] || dd if=/dev/zero of=/dev/null bs=100M count=1'
        interval: 4s
        timeout: 4s
`

// deployContainedJob returns the job's task once that is ready.
func (a isolatedAgent) deployContainedJob() taskview.Status {
	r := registry.Start(a.T)
	a.requireOK(a.Do(a.Context(), http.MethodPost, "/v1/jobs", fmt.Appendf(nil, containedJob, r.Host, r.Push("db:1", registry.Config{})), nil))
	task := a.waitForTask("db", "")
	a.waitInVolume("run-0")
	return task
}

// waitForTask waits until a job has a ready task other than previous.
func (a isolatedAgent) waitForTask(name, previous string) (s taskview.Status) {
	a.Helper()
	var id string
	a.waitFor("a task of "+name, func() bool {
		id = a.running("/v1/jobs/root/test/" + name)[0].ID
		return id != "" && id != previous
	})
	a.dewar(0, "wait", "--ready", "--timeout", waitTimeout.String(), id)
	a.requireOK(json.Unmarshal([]byte(a.dewar(0, "status", "--json", id)), &s))
	a.Cleanup(func() { a.requireOK(container.Clear(s.Directory)) })
	return s
}

func (a isolatedAgent) requireOK(err error) {
	a.Helper()
	if err != nil {
		a.Fatal(err)
	}
}

// inVolume returns the host's path of a file in the only volume.
func (a isolatedAgent) inVolume(name string) string {
	a.Helper()
	volumes, _ := filepath.Glob(a.WorkDir(0) + "/volumes/roles/dewar/[^.]*") // the pattern is valid
	if len(volumes) != 1 {
		a.Fatalf("got the volumes %q", volumes)
	}
	return filepath.Join(volumes[0], name)
}

func (a isolatedAgent) waitInVolume(name string) {
	a.Helper()
	a.waitFor(name+" in the volume", func() bool { return pathExists(a.inVolume(name)) })
}

func pathExists(path string) bool {
	_, err := os.Lstat(path)
	return err == nil
}

// waitForMatch repeats a command until its output matches, and returns the submatches.
func (a isolatedAgent) waitForMatch(pattern string, args ...string) (match []string) {
	a.Helper()
	var output string
	matches := func() bool {
		output = a.dewar(0, args...)
		match = regexp.MustCompile(pattern).FindStringSubmatch(output)
		return match != nil
	}
	if !wait.Poll(waitTimeout, matches) {
		a.Fatalf("dewar %q does not print %s:\n%s", args, pattern, output)
	}
	return match
}

// serverPID returns the PID that "dewar status" shows for a task's server, and checks that it is
// valid on the host.
func (a isolatedAgent) serverPID(task taskview.Status) int {
	a.Helper()
	shown := a.waitForMatch(`(?m)^server +RUNNING +\d+ +\d+ +(\d+)`, "status", task.ID)[1]
	status, err := os.ReadFile("/proc/" + shown + "/status")
	if !strings.Contains(string(status), fmt.Sprintf("\nPPid:\t%d\n", task.Shim)) {
		a.Fatalf("process %s is not a child of shim %d: %s%v", shown, task.Shim, status, err)
	}
	pid, err := strconv.Atoi(shown)
	a.requireOK(err)
	return pid
}

// gcInNamespaces runs "dewar gc" where no other process is visible, and the given directory is empty.
func (a isolatedAgent) gcInNamespaces(hidden string) {
	a.Helper()
	cmd := exec.Command(needs.Program(a.T, "unshare"), "--pid", "--fork", "--mount-proc", "sh", "-ec",
		// Without the registrations in /run, the command does not look for orphans.
		`mount -t tmpfs none /run; mount -t tmpfs none "$1"; "$0" gc`, a.program, hidden)
	cmd.Env = a.env
	if output, err := cmd.CombinedOutput(); err != nil {
		a.Fatalf("gc without %s: %v\n%s", hidden, err, output)
	}
}
