package supervisor

import (
	"errors"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"github.com/dewarhq/dewar/internal/filelock"
	"github.com/dewarhq/dewar/sandbox/cgroup"
	"github.com/dewarhq/dewar/supervisor/machine"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/test/support/needs"
	"github.com/dewarhq/dewar/test/support/wait"
)

// newCgroup creates a v2 cgroup that delegates no controllers.
func newCgroup(t *testing.T) string {
	t.Helper()
	requireCgroups(t, "memory", "pids")
	if cgroupPlace(t).Mode != cgroup.V2 {
		t.Skip(needs.Prefix + "v2")
	}
	dir, err := os.MkdirTemp(filepath.Dir(cgroupPlace(t).Unified), "own-")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { wait.RemoveCgroup(t, dir) })
	return dir
}

// startForeignProcess starts a process in a cgroup.
func startForeignProcess(t *testing.T, dir string) (pid int) {
	t.Helper()
	f, err := os.Open(dir)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	cmd := exec.Command("sleep", "1000")
	cmd.SysProcAttr = &syscall.SysProcAttr{UseCgroupFD: true, CgroupFD: int(f.Fd())}
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		cmd.Process.Kill()
		cmd.Wait()
	})
	return cmd.Process.Pid
}

// startFrom starts the task like "dewar run": from a cgroup in which the launcher stays and
// whose processes it declares to be Dewar's.
func (f *fixture) startFrom(dir string) (launcher int) {
	f.Helper()
	content, err := os.ReadFile(f.dir.TaskJSON())
	if err != nil {
		f.Fatal(err)
	}
	l, err := task.ReadLaunch(content)
	if err == nil {
		l.Groups = task.CgroupsExclusive
		content, err = l.Encode()
	}
	if err != nil {
		f.Fatal(err)
	}
	f.write(f.dir.TaskJSON(), string(content))
	cmd := exec.Command("/bin/sh", "-c", `echo $$ > "$0/cgroup.procs" && { "$@" & wait; }`, dir, shimBinary(), string(f.dir), "--", f.supervisorBinary, string(f.dir))
	cmd.Env, cmd.Dir, cmd.SysProcAttr = f.env, "/", &syscall.SysProcAttr{Setsid: true}
	if err := cmd.Start(); err != nil {
		f.Fatal(err)
	}
	reaped := make(chan struct{})
	go func() { cmd.Wait(); close(reaped) }()
	f.reaped = append(f.reaped, reaped)
	return cmd.Process.Pid
}

// A finished task leaves no cgroup behind, even if its launcher exited long ago and nothing
// waits for it.
func TestCgroupsOfDetachedTask(t *testing.T) {
	needs.Repeat(t, needs.InViews|needs.InV2Guest)
	own := newCgroup(t)
	f := newFixture(t, taskOf(shellProcess("a", "while [ ! -e over ]; do sleep 0.1; done")))
	launcher := f.startFrom(own)
	f.waitStarted("a")
	if err := syscall.Kill(launcher, syscall.SIGKILL); err != nil {
		t.Fatal(err)
	}
	<-f.reaped[0]
	place := f.tree().Location()
	f.write(f.sandbox("over"), "")
	f.waitFinished()
	f.waitFor("the shim exits", func() bool {
		pid, err := filelock.Holder(f.dir.ShimLock())
		return err == nil && pid == 0
	})
	if _, err := os.Lstat(place.Unified); !errors.Is(err, os.ErrNotExist) {
		t.Errorf("%s still exists: %v", place.Unified, err)
	}
}

func procsOf(t *testing.T, dir string) []string {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(dir, "cgroup.procs"))
	if err != nil {
		t.Fatal(err)
	}
	return strings.Fields(string(text))
}

// The launcher moves into ctl/ with the shim. No other process is moved, either from the
// original cgroup or from that of a later launcher.
func TestCgroupsDoNotMoveForeignProcesses(t *testing.T) {
	needs.Repeat(t, needs.InViews|needs.InV2Guest)
	own := newCgroup(t)
	f := newFixture(t, taskOf(shellProcess("a", "sleep 1000")))
	launcher := f.startFrom(own)
	f.waitStarted("a")
	if ctl, err := f.tree().Ctl().Procs(); err != nil || !slices.Contains(ctl, launcher) {
		t.Errorf("ctl contains %v, %v; want it to contain %d, which started the task", ctl, err, launcher)
	}
	other := newCgroup(t)
	bystander := strconv.Itoa(startForeignProcess(t, other))
	shimPid, supervisorPid := f.lockHolder(f.dir.ShimLock()), f.lockHolder(f.dir.Lock())
	pause(t, supervisorPid) // so that it starts no other shim
	f.kill(shimPid)
	f.kill(supervisorPid)
	<-f.reaped[0]
	f.startFrom(other)
	f.waitFor("a supervisor attaches", func() bool { return f.lockHolder(f.dir.Lock()) != 0 })
	f.request("/v1/kill", `{"grace":0}`, http.StatusOK)
	f.waitFinished()
	if got := procsOf(t, other); !slices.Contains(got, bystander) {
		t.Errorf("the cgroup of the process that resumed the task contains %v, want %s", got, bystander)
	}
	f.checkNoCgroups()
}

// A task that would share its cgroup with foreign processes is not started, and the error names
// them.
func TestCgroupsRejectForeignProcesses(t *testing.T) {
	needs.Repeat(t, needs.InViews|needs.InV2Guest)
	own := newCgroup(t)
	pid := strconv.Itoa(startForeignProcess(t, own))
	f := newFixture(t, taskOf(shellProcess("a", "touch ran")))
	f.startFrom(own)
	s := f.waitFinished()
	if s.State != machine.Failed || !strings.Contains(s.Reason, "it contains other processes: "+pid+" (sleep 1000)") {
		t.Errorf("got %s: %s; want FAILED because of other processes", s.State, s.Reason)
	}
	if fileExists(f.sandbox("ran")) {
		t.Error("the command was executed")
	}
	if got := procsOf(t, own); !slices.Contains(got, pid) {
		t.Errorf("the cgroup contains %v, want %s", got, pid)
	}
	f.checkNoCgroups()
}
