package agent_test

import (
	"context"
	"errors"
	"os"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/mesos/mesos-go/api/v1/lib/executor"

	"github.com/dewarhq/dewar/local/minimesos/agent"
	"github.com/dewarhq/dewar/local/minimesos/cgroupmgr"
	"github.com/dewarhq/dewar/local/minimesos/link"
	"github.com/dewarhq/dewar/test/support/needs"
)

// With cgroups, even a process that has left the session and lost its parent is killed. The
// cgroups have the same paths as in Mesos.
func TestCgroupLauncher(t *testing.T) {
	needs.Root(t)
	own, err := cgroupmgr.Own()
	if err != nil {
		t.Fatal(err)
	}
	if own.IsZero() {
		t.Skip(needs.ReasonKernel + "a cgroup that can delegate cpu, memory and pids")
	}
	root := own.Child("dewar-agent-test-" + strconv.Itoa(os.Getpid()))
	parent := root.Child("agent")
	t.Cleanup(func() {
		ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
		defer cancel()
		if err := errors.Join(parent.Remove(ctx), root.RemoveRoot(ctx)); err != nil {
			t.Error(err)
		}
	})
	if err := errors.Join(root.CreateRoot(), parent.Create(cgroupmgr.Limits{})); err != nil {
		t.Fatal(err)
	}
	w := start(t, agent.Config{Cgroup: parent, ShutdownGrace: 100 * time.Millisecond})
	w.launch("a", `cat /proc/self/cgroup >groups
		setsid sh -c 'setsid sh -c "echo \$\$ >escaped; exec sleep 1000" &'
		while [ ! -s escaped ]; do sleep 0.01; done
		exec sleep 1000`)
	pid := w.pid("a", "escaped")
	container := w.subscribe("a", executor.Call_Subscribe{}).next(executor.Event_SUBSCRIBED).Subscribed.ContainerID.Value
	groups := w.file("a", "groups")
	for _, controller := range []string{"cpu", "cpuacct", "memory", "pids", "freezer"} {
		for line := range strings.Lines(groups) {
			if strings.Contains(line, ":"+controller+":") && parent.V1[controller] != "" && !strings.HasSuffix(strings.TrimSpace(line), "/"+container) {
				t.Errorf("the executor is in %s", line)
			}
		}
	}
	if !strings.Contains(groups, container) {
		t.Errorf("the executor does not have its own cgroup:\n%s", groups)
	}
	w.master.Send(link.ShutdownFramework{Framework: f0})
	next[link.ExecutorExited](w)
	if alive(pid) {
		t.Errorf("process %d is still running", pid)
	}
	for _, dir := range parent.V1 {
		if _, err := os.Stat(dir + "/" + container); err == nil {
			t.Errorf("%s/%s was not removed", dir, container)
		}
	}
}
