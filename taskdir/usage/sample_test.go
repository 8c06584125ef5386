package usage

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"syscall"
	"testing"
	"time"

	"github.com/dewarhq/dewar/internal/proc"
	"github.com/dewarhq/dewar/sandbox"
	"github.com/dewarhq/dewar/sandbox/cgroup"
	"github.com/dewarhq/dewar/supervisor/machine"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/taskdir"
	"github.com/dewarhq/dewar/test/support/load"
	"github.com/dewarhq/dewar/test/support/needs"
)

// startBusyProcess starts a process that burns CPU and has a child that holds memory. Both are
// running when it returns.
func startBusyProcess(t *testing.T) (pid int, start uint64) {
	t.Helper()
	cmd := exec.Command("/bin/bash", "-c", "sleep 1000 & echo; "+load.BusyLoop)
	cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true}
	out, err := cmd.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		_ = syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL) // it may already have been killed with its cgroup
		_ = cmd.Wait()
	})
	if _, err := out.Read(make([]byte, 1)); err != nil {
		t.Fatal(err)
	}
	stat, err := proc.ReadStat(cmd.Process.Pid)
	if err != nil {
		t.Fatal(err)
	}
	return cmd.Process.Pid, stat.Start
}

// newView returns the View of a task with one process.
func newView(pid int, start uint64) *taskdir.View {
	run := machine.Run{State: machine.Running, Pid: pid, Start: int64(start)}
	return &taskdir.View{State: machine.State{Processes: []machine.ProcessState{{Name: "web", History: []machine.Run{run}}}}}
}

// readOnce samples a task without a meter.
func readOnce(v *taskdir.View) (Sample, error) { return read(v, newTableLoader(), readCgroupsOnce) }

// sampleUntilBusy takes samples until CPU usage is visible.
func sampleUntilBusy(t *testing.T, v *taskdir.View) (before, now Sample) {
	t.Helper()
	before, err := readOnce(v)
	if err != nil {
		t.Fatal(err)
	}
	for end := time.Now().Add(20 * time.Second); ; time.Sleep(20 * time.Millisecond) {
		if now, err = readOnce(v); err != nil {
			t.Fatal(err)
		}
		if now.Task.CPU > before.Task.CPU+50*time.Millisecond {
			return before, now
		}
		if time.Now().After(end) {
			t.Fatalf("timed out waiting for CPU usage: %+v, %+v", before, now)
		}
	}
}

func TestReadProcesses(t *testing.T) {
	before, now := sampleUntilBusy(t, newView(startBusyProcess(t)))
	if now.Source != SourceProcesses || len(now.Processes) != 1 || now.Processes[0].Name != "web" {
		t.Fatalf("got %+v; want only web, measured from processes", now)
	}
	rows := Rows(&before, now)
	if len(rows) != 2 {
		t.Fatalf("rows = %+v, want 2", rows)
	}
	if rows[0].CPU <= 0 {
		t.Errorf("rows[0].CPU = %v, want more than 0", rows[0].CPU)
	}
	if rows[1].CPU != rows[0].CPU {
		t.Errorf("rows[1].CPU = %v, want %v", rows[1].CPU, rows[0].CPU)
	}
	if rows[1].Pids != 2 {
		t.Errorf("rows[1].Pids = %v, want 2", rows[1].Pids)
	}
	if rows[1].Memory <= 0 {
		t.Errorf("rows[1].Memory = %v, want more than 0", rows[1].Memory)
	}
	if rows[0].MemoryLimit != -1 || rows[0].PressureCPU != -1 || rows[0].Throttled != -1 {
		t.Errorf("got %+v, want no limits or pressure without cgroups", rows[0])
	}
}

func TestThreadsAndSwap(t *testing.T) {
	if threads, swap := threadsAndSwap("VmPTE:\t      44 kB\nVmSwap:\t    2048 kB\nThreads:\t3\n"); threads != 3 || swap != 2<<20 {
		t.Errorf("got %d threads and %d bytes, want 3 and 2 MiB", threads, swap)
	}
}

func TestReadWithoutProcesses(t *testing.T) {
	s, err := readOnce(newView(1<<22+1, 5))
	if err != nil || len(s.Processes) != 1 || s.Task.Pids != -1 {
		t.Errorf("got %+v, %v; want one process and an unknown pid count", s, err)
	}
	if _, err := readOnce(&taskdir.View{}); err != nil {
		t.Error(err)
	}
}

// newCgroupTask returns a task with cgroups, limits, and one process running in its leaf.
func newCgroupTask(t *testing.T) (*taskdir.View, *cgroup.Tree) {
	t.Helper()
	needs.Root(t)
	host, err := cgroup.Detect()
	if err != nil {
		t.Fatal(err)
	}
	for _, controller := range []string{"memory", "pids"} {
		if fact := host.Controllers[controller]; !fact.Usable {
			t.Skip(needs.Prefix + "the " + controller + " controller: " + fact.Reason)
		}
	}
	place, err := host.Locate(t.TempDir())
	if err != nil {
		t.Skip(needs.Prefix + "control groups: " + err.Error())
	}
	tree := cgroup.Open(place)
	if err := tree.Create(); err != nil {
		t.Skip(needs.Prefix + "control groups of its own: " + err.Error())
	}
	pid, start := startBusyProcess(t)
	t.Cleanup(func() {
		ctx, cancel := context.WithTimeout(context.Background(), 10*time.Second)
		defer cancel()
		if err := errors.Join(tree.Task().Kill(ctx), tree.Remove(ctx)); err != nil {
			t.Error(err)
		}
	})
	leaf := tree.Process("web")
	if err := leaf.Create(); err != nil {
		t.Fatal(err)
	}
	if _, err := tree.Task().Limit(cgroup.Limits{RAM: 1 << 30, Pids: 77}); err != nil {
		t.Fatal(err)
	}
	unified, v1 := leaf.Entry()
	if unified != "" {
		v1 = append(v1, unified+"/cgroup.procs")
	}
	for _, file := range v1 {
		if err := os.WriteFile(file, []byte(strconv.Itoa(pid)), 0); err != nil {
			t.Fatal(err)
		}
	}
	v := newView(pid, start)
	v.Cgroups = &sandbox.Cgroups{Location: place}
	return v, tree
}

func TestReadCgroups(t *testing.T) {
	v, _ := newCgroupTask(t)
	before, now := sampleUntilBusy(t, v)
	rows := Rows(&before, now)
	if now.Source != SourceCgroups || len(rows) != 2 || rows[0].CPU <= 0 || rows[1].CPU <= 0 {
		t.Fatalf("got %+v, want two rows with CPU usage from cgroups", rows)
	}
	if rows[0].PidsLimit != 77 || rows[0].MemoryLimit != 1<<30 || rows[1].Pids < 1 {
		t.Errorf("unexpected result %+v", rows)
	}
}

// Another user's task has no values. Unless selected explicitly, it is omitted once its shim
// and supervisor have exited, because it has most likely finished.
func TestSamplerWithUnreadableTask(t *testing.T) {
	needs.User(t)
	root := t.TempDir()
	dir := task.Dir(filepath.Join(root, "secret"))
	if err := os.Mkdir(string(dir), 0o711); err != nil {
		t.Fatal(err)
	}
	for _, path := range []string{dir.TaskJSON(), dir.Journal()} {
		if err := os.WriteFile(path, nil, 0); err != nil {
			t.Fatal(err)
		}
	}
	named := &Sampler{Tasks: []task.Dir{dir}}
	for range 2 {
		all, err := named.Next()
		if err != nil || len(all) != 1 || len(all[0].Rows) != 0 || !errors.Is(all[0].Err, fs.ErrPermission) {
			t.Errorf("named: %+v, %v", all, err)
		}
	}
	if all, err := (&Sampler{Locations: taskdir.Locations{Root: root}}).Next(); err != nil || len(all) != 0 {
		t.Errorf("among others: %+v, %v", all, err)
	}
}
