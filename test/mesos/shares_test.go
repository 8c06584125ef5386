package mesos

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	mesos "github.com/mesos/mesos-go/api/v1/lib"

	"github.com/dewarhq/dewar/local/minimesos"
	"github.com/dewarhq/dewar/local/minimesos/cgroupmgr"
	"github.com/dewarhq/dewar/sandbox"
	"github.com/dewarhq/dewar/sandbox/cgroup"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/test/support/cpuload"
	"github.com/dewarhq/dewar/test/support/needs"
	"github.com/dewarhq/dewar/test/support/programs"
	"github.com/dewarhq/dewar/test/support/wait"
)

// busyTask returns a task with the given CPUs that runs a busy loop, and other processes.
func (f *fixture) busyTask(loops *cpuload.Loops, id string, cpus float64, others ...task.Process) mesos.TaskInfo {
	info := f.task(id, append(others, process("loop", loops.Cmdline(id)))...)
	info.Resources[0] = scalar("cpus", cpus)
	return info
}

// killAll kills tasks and waits until they have finished.
func (f *fixture) killAll(ids ...string) {
	f.t.Helper()
	for _, id := range ids {
		f.kill(id, 0)
		f.waitForState(id, mesos.TASK_KILLED, wait.DefaultTimeout)
	}
}

// The tasks of an agent that creates no cgroups divide a CPU in proportion to their CPUs.
func TestSystemdTasksShareCPU(t *testing.T) {
	needs.FullCheck(t)
	needs.Systemd(t)
	needs.Root(t)
	loops := cpuload.New(t)
	f := newFixture(t)
	f.launch(f.busyTask(loops, "small", 0.25), f.busyTask(loops, "large", 2))
	// An executor that is still starting uses its task's share.
	f.waitForState("small", mesos.TASK_RUNNING, 3*time.Minute)
	f.waitForState("large", mesos.TASK_RUNNING, 3*time.Minute)
	loops.CheckRatio("large", "small", 8)
	f.killAll("small", "large")
}

// Where the agent creates a cgroup for each container, that cgroup decides the share, so a resize
// of cpu only warns.
func TestContainerKeepsItsShare(t *testing.T) {
	needs.Root(t)
	own := cgroupmgr.Group{V1: map[string]string{"cpu": needs.CgroupV1(t, "cpu")[0]}}
	root := own.Child(fmt.Sprint("dewar-shares-test-", os.Getpid()))
	if err := root.Create(cgroupmgr.Limits{}); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { wait.RemoveCgroup(t, root.V1["cpu"]) })
	loops := cpuload.New(t)
	f := newFixture(t, func(c *minimesos.Config) { c.Agent.Cgroup = root })
	f.launch(f.busyTask(loops, "small", 0.1), f.busyTask(loops, "large", 0.7))
	loops.CheckRatio("large", "small", 4) // each executor adds 0.1

	dir, err := os.Readlink(fmt.Sprintf("/proc/%d/cwd", f.shims()[0]))
	if err != nil {
		t.Fatal(err)
	}
	out, err := exec.Command(programs.Path(t, "dewar"), "resize", dir, "--cpu", "0.4").CombinedOutput()
	if err != nil || !strings.Contains(string(out), "warning: not applied: cpu: the task's share is set by the task's Mesos container") {
		t.Errorf("dewar resize: %v: %s", err, out)
	}
	loops.CheckRatio("large", "small", 4)
	f.killAll("small", "large")
}

func TestSmallTaskOnSaturatedCPU(t *testing.T) {
	needs.Root(t)
	needs.CgroupV1(t, "cpu")
	checkSmallTask(t, 0.9) // the CPU is fully allocated
}

func TestSystemdSmallTaskOnSaturatedCPU(t *testing.T) {
	needs.FullCheck(t)
	needs.Systemd(t)
	needs.Root(t)
	checkSmallTask(t, 0.1) // half of an emulated CPU is slower than a tenth of a real one
}

// shareWeight makes the shim and the supervisor of the only task share its CPU weight on cgroup v1,
// as they do on v2. Only v1 runs at native speed on a hybrid host.
func (f *fixture) shareWeight() {
	f.t.Helper()
	dir, err := os.Readlink(fmt.Sprintf("/proc/%d/cwd", f.shims()[0]))
	if err != nil {
		f.t.Fatal(err)
	}
	groups, _, err := sandbox.ReadCgroups(task.Dir(dir))
	if err != nil {
		f.t.Fatal(err)
	}
	if groups.Location.Mode == cgroup.V2 {
		return
	}
	if err := cgroup.Open(groups.Location).MoveToCtl(append(f.shims(), f.supervisors()...)...); err != nil {
		f.t.Fatal(err)
	}
	f.t.Cleanup(func() {
		f.waitForExecutors()
		wait.Until(f.t, "the shim to finish exiting", func() bool {
			populated, err := cgroup.Open(groups.Location).All().Populated()
			return err == nil && !populated
		})
		ctx, cancel := context.WithTimeout(context.Background(), wait.DefaultTimeout)
		defer cancel()
		if err := cgroup.Open(groups.Location).Remove(ctx); err != nil {
			f.t.Error(err)
		}
	})
}

// checkSmallTask runs the smallest possible task, with its shim and supervisor, on the same CPU as
// a busy task with otherCPUs. Its checks run, it survives a restart of the agent, and it stops
// within its grace period.
func checkSmallTask(t *testing.T, otherCPUs float64) {
	loops := cpuload.New(t)
	f := newFixture(t, func(c *minimesos.Config) { c.Agent.ReregistrationTimeout = 3 * reregistrationTimeout })
	dir := t.TempDir()
	probes := func() int {
		data, _ := os.ReadFile(filepath.Join(dir, "probes")) // missing until the first probe
		return len(data)
	}
	server := process("server", f.recordRun("small", "server")+"trap 'echo >"+dir+"/stopped; exit' TERM; sleep 1000 & wait")
	check := task.DefaultCheck()
	check.Shell = "echo >>" + dir + "/probes"
	check.Interval = task.Duration(time.Second)
	check.Timeout = task.Duration(30 * time.Second)
	server.Checks = []task.Check{check}
	small := f.busyTask(loops, "small", 0.01, server)
	pinned := fmt.Sprintf("exec taskset -c %d %s -- %s", loops.CPU, programs.Path(t, "dewar-shim"), programs.Path(t, "dewar-executor"))
	small.Executor.Command = &mesos.CommandInfo{Value: &pinned}
	f.launch(small)
	f.waitForState("small", mesos.TASK_RUNNING, 3*time.Minute)
	f.shareWeight()
	f.launch(f.busyTask(loops, "large", otherCPUs))
	loops.Run("small", "large")

	before := probes()
	wait.Until(t, "the check to run", func() bool { return probes() >= before+2 })

	if err := f.cluster.StartAgent(0); err != nil {
		t.Fatalf("restart the agent: %v", err)
	}
	const grace = 20 * time.Second
	wait.UntilWithin(t, 3*time.Minute, "the kill to arrive", func() bool {
		f.kill("small", grace) // a KILL is lost until the executor has resubscribed
		return wait.Poll(200*time.Millisecond, func() bool { return slices.ContainsFunc(f.states("small"), isTerminal) })
	})
	status := f.waitForState("small", mesos.TASK_KILLED, 0)
	if _, err := os.Stat(filepath.Join(dir, "stopped")); err != nil || status.GetSource() != mesos.SOURCE_EXECUTOR {
		t.Errorf("the task did not stop gracefully: %v; %s: %s", err, status.GetSource(), status.GetMessage())
	}
	if runs := f.ledger("small", "server"); len(runs) != 1 {
		t.Errorf("the server ran %d times, want once", len(runs))
	}
	f.killAll("large")
}
