package executor

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"testing"
	"time"

	mesos "github.com/mesos/mesos-go/api/v1/lib"

	"github.com/dewarhq/dewar/sandbox/cgroup"
	"github.com/dewarhq/dewar/supervisor/control"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/test/support/needs"
	"github.com/dewarhq/dewar/test/support/programs"
)

// startLimited starts the container in cgroups of its own, with the limits that an agent
// sets.
func (f *fixture) startLimited(l cgroup.Limits) {
	f.Helper()
	needs.CgroupV1(f, "memory")
	host, err := cgroup.Detect()
	if err != nil {
		f.Fatal(err)
	}
	place, err := host.Locate(string(f.dir))
	if err != nil {
		f.Fatal(err)
	}
	tree := cgroup.Open(place)
	f.Cleanup(func() {
		ctx, cancel := context.WithTimeout(context.Background(), testTimeout)
		defer cancel()
		if err := tree.All().Kill(ctx); err != nil {
			f.Error(err)
		}
		if err := tree.Remove(ctx); err != nil {
			f.Error(err)
		}
	})
	group := tree.Task()
	if err := tree.Create(); err != nil {
		f.Fatal(err)
	}
	if _, err := group.Limit(l); err != nil {
		f.Fatal(err)
	}
	unified, v1 := group.Entry()
	if unified != "" {
		v1 = append(v1, unified+"/cgroup.procs")
	}
	line := fmt.Sprintf(`for f in %s; do echo 0 >$f || exit 1; done; exec "$0" "$@"`, strings.Join(v1, " "))
	f.startIn(exec.Command("/bin/sh", "-c", line, programs.Path(f, "dewar-shim"), string(f.dir), "--", os.Args[0]))
}

// withTaskResources changes a launch so that it has a Dewar task instead of a command.
func withTaskResources(t testing.TB, r task.Resources) func(*mesos.TaskInfo) {
	p := task.DefaultProcess()
	p.Name, p.Cmdline = "a", "sleep 1000"
	a := task.Assignment{Task: task.DefaultTask()}
	a.Task.Processes, a.Task.Resources = []task.Process{p}, &r
	data, err := a.Encode()
	if err != nil {
		t.Fatal(err)
	}
	return func(i *mesos.TaskInfo) { i.Command, i.Data = nil, data }
}

// A limit above that of the container is not reported as in force, because the agent kills the
// whole container at its own limit.
func TestLimitAboveContainerLimit(t *testing.T) {
	container := cgroup.Limits{RAM: 256 << 20, CPUHard: 2, Pids: 1000}
	for name, c := range map[string]struct {
		requested task.Resources
		want      string
	}{
		"ram":  {task.Resources{RAM: 512 << 20}, "Ram (512MB) exceeds the limit of the task's Mesos container (/"},
		"cpu":  {task.Resources{CPUHard: 2.5}, ", which is 2: request less"},
		"pids": {task.Resources{Pids: 1001}, "Pids (1001) exceeds the limit of the task's Mesos container (/"},
	} {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t)
			f.startLimited(container)
			f.waitForSubscriptions(1)
			f.launch("t1", "", withTaskResources(t, c.requested))
			last := f.waitForState("t1", mesos.TASK_FAILED)
			if got := last.GetReason(); got != mesos.REASON_CONTAINER_LAUNCH_FAILED {
				t.Errorf("reason = %v, want %v", got, mesos.REASON_CONTAINER_LAUNCH_FAILED)
			}
			if got := last.GetMessage(); !strings.Contains(got, c.want) {
				t.Errorf("message = %q, want it to contain %q", got, c.want)
			}
			f.waitForExit()
		})
	}

	f := newFixture(t)
	f.startLimited(container)
	f.waitForSubscriptions(1)
	f.launch("t1", "", withTaskResources(t, task.Resources{RAM: 256 << 20}))
	f.waitForState("t1", mesos.TASK_RUNNING)
	if err := f.resize(`{"ram":"257MB"}`); err == nil || !strings.Contains(err.Error(), "which is 256MB") {
		t.Errorf("resize above the container's limit: got %v, want an error", err)
	}
	if err := f.resize(`{"ram":"128MB","pids":1000}`); err != nil {
		t.Error(err)
	}
	f.kill("t1", time.Second)
	f.waitForState("t1", mesos.TASK_KILLED)
	f.waitForExit()
}

// The disk limit cannot be raised above the disk that Mesos allocated to the task and its executor.
func TestResizeDiskAboveAllocation(t *testing.T) {
	disk := []mesos.Resource{{Name: "disk", Type: mesos.SCALAR.Enum(), Scalar: &mesos.Value_Scalar{Value: 32}}}
	f := newFixture(t)
	f.start()
	f.waitForSubscriptions(1)
	f.launch("t1", "", withTaskResources(t, task.Resources{Disk: 32 << 20}), func(i *mesos.TaskInfo) {
		i.Resources = disk
		i.Executor = &mesos.ExecutorInfo{ExecutorID: mesos.ExecutorID{Value: "e"}, Resources: disk}
	})
	f.waitForState("t1", mesos.TASK_RUNNING)
	if err := f.resize(`{"disk":"2GB"}`); err == nil || !strings.Contains(err.Error(), "which is 64MB") {
		t.Errorf("resize above the container's disk: got %v, want an error", err)
	}
	if err := f.resize(`{"disk":"64MB"}`); err != nil {
		t.Error(err)
	}
	f.kill("t1", time.Second)
	f.waitForState("t1", mesos.TASK_KILLED)
	f.waitForExit()
}

// resize requests new limits, given as JSON, for the task.
func (f *fixture) resize(limits string) error {
	ctx, cancel := context.WithTimeout(f.Context(), testTimeout)
	defer cancel()
	return control.Do(ctx, f.dir, "/v1/resize", json.RawMessage(`{"limits":`+limits+`}`), new(json.RawMessage))
}
