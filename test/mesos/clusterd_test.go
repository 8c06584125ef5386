package mesos

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	mesos "github.com/mesos/mesos-go/api/v1/lib"

	"github.com/dewarhq/dewar/local/minimesos"
	"github.com/dewarhq/dewar/local/minimesos/cgroupmgr"
	"github.com/dewarhq/dewar/sandbox"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/test/support/mesostest"
	"github.com/dewarhq/dewar/test/support/needs"
	"github.com/dewarhq/dewar/test/support/wait"
)

// agentRootCgroup returns a new cgroup in the unified hierarchy for an agent's containers.
func agentRootCgroup(t *testing.T) cgroupmgr.Group {
	t.Helper()
	own := mesostest.OwnCgroup(t)
	if own.Unified == "" {
		t.Skip(needs.ReasonKernel + "a writable cgroup in the unified hierarchy")
	}
	return mesostest.NewAgentCgroup(t, cgroupmgr.Group{Unified: own.Unified})
}

// Under an agent with Clusterd's cgroup v2 layout, the task stays in the container's leaf: the
// agent can restart, and a process that exceeds its own limit does not kill the container.
func TestLeafCgroupLayout(t *testing.T) {
	needs.Repeat(t, needs.InV2Guest)
	root := agentRootCgroup(t)
	f := newFixture(t, func(c *minimesos.Config) {
		c.Agent.Cgroup, c.Agent.LeafCgroups = root, true
		c.Agent.ReregistrationTimeout = reregistrationTimeout
	})
	hog := process("hog", `x=$(head -c 6000000 /dev/zero | tr '\0' x)`)
	hog.Resources = &task.Resources{RAM: 4 << 20}
	server := process("server", f.recordRun("web", "server")+"exec sleep 1000")
	server.After = after("hog")
	f.launch(f.task("web", hog, server))
	f.waitForState("web", mesos.TASK_RUNNING, wait.DefaultTimeout)
	f.waitForRun("web", "server")
	pid := f.ledger("web", "server")[0].pid

	if err := f.cluster.StartAgent(0); err != nil {
		t.Fatalf("restart the agent: %v", err)
	}
	if groups, err := os.ReadFile(fmt.Sprintf("/proc/%d/cgroup", pid)); !strings.HasSuffix(string(groups), "/leaf\n") {
		t.Errorf("the server is not in the container's leaf: %s, %v", groups, err)
	}
	path, err := os.Readlink(fmt.Sprintf("/proc/%d/cwd", f.shims()[0]))
	if err != nil {
		t.Fatal(err)
	}
	if groups, _, err := sandbox.ReadCgroups(task.Dir(path)); groups.Used() || !strings.Contains(groups.Reason, "only the limits of the whole container") {
		t.Errorf("the task's cgroups are %+v, %v; want none, with the reason", groups, err)
	}
	if log, err := os.ReadFile(filepath.Join(path, "brain.log")); !strings.Contains(string(log), "the limits of process hog are not enforced") {
		t.Errorf("the executor's log does not name the process: %s, %v", log, err)
	}
	wait.Until(t, "the task to be killed", func() bool {
		f.kill("web", time.Second) // a KILL is lost until the executor has resubscribed
		return wait.Poll(200*time.Millisecond, func() bool { return len(f.liveProcesses()) == 0 })
	})
	f.waitForState("web", mesos.TASK_KILLED, wait.DefaultTimeout)
}
