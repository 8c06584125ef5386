package supervisor

import (
	"net/http"
	"strings"
	"testing"

	"github.com/dewarhq/dewar/supervisor/machine"
	"github.com/dewarhq/dewar/test/support/needs"
	"github.com/dewarhq/dewar/test/support/unkillable"
)

// An unkillable process is recorded with its wait channel. The task does not finish until it
// dies, and the next supervisor agrees.
func TestUnkillableProcess(t *testing.T) {
	needs.Time(t)
	needs.Repeat(t, needs.InViews|needs.InV2Guest|needs.InOtherGuests)
	needs.Root(t)
	requireCgroups(t)
	t.Parallel()
	fs := unkillable.Mount(t)
	f := newFixture(t, taskOf(shellProcess("a", "exec cat "+fs.Dir+"/file")))
	f.start()
	f.waitStarted("a")
	fs.WaitForRequest(t)
	f.request("/v1/kill", `{"grace":0}`, http.StatusOK)
	f.waitForUnkillable("a")
	if s := f.state(); s.State != machine.StateCleaning {
		t.Errorf("the run is %s", s.State)
	}
	f.kill(f.lockHolder(f.dir.Lock()))
	f.waitForRecord("another supervisor attaches", func(r machine.Record) bool { _, ok := r.(machine.Attached); return ok })
	fs.Close(t)
	if s := f.waitFinished(); s.State != machine.Killed || len(s.Unkillable) != 0 {
		t.Errorf("got %s: %+v; want KILLED with no unkillable processes", s.State, s.Unkillable)
	}
	f.checkNoCgroups()
}

// The same applies if the shim is dead: the run is not recorded as lost until the process dies.
func TestUnkillableProcessWithoutShim(t *testing.T) {
	needs.Time(t)
	needs.Repeat(t, needs.InViews)
	needs.Root(t)
	requireCgroups(t)
	t.Parallel()
	fs := unkillable.Mount(t)
	f := newFixture(t, taskOf(shellProcess("a", "exec cat "+fs.Dir+"/file")))
	f.start()
	f.waitStarted("a")
	fs.WaitForRequest(t)
	f.kill(f.lockHolder(f.dir.ShimLock()))
	f.waitForUnkillable("a")
	if run := f.lastRun("a"); !run.Live() {
		t.Errorf("the run finished while its process is still running: %+v", run)
	}
	fs.Close(t)
	f.waitForRecord("the run is lost", func(r machine.Record) bool { e, ok := r.(machine.Ended); return ok && e.State == machine.RunLost })
	f.waitFinished() // the second run finds no file system
	f.checkNoCgroups()
}

// An active task no longer reports an unkillable process after that has exited.
func TestUnkillableProcessExits(t *testing.T) {
	needs.Time(t)
	needs.Root(t)
	requireCgroups(t)
	t.Parallel()
	fs := unkillable.Mount(t)
	stuck := shellProcess("a", "test $DEWAR_RUN != 0 || exec cat "+fs.Dir+"/file; exec sleep 1000")
	stuck.StopTimeout = 0
	f := newFixture(t, taskOf(stuck))
	f.start()
	f.waitStarted("a")
	fs.WaitForRequest(t)
	f.request("/v1/process/restart", `{"process":"a"}`, http.StatusOK)
	f.waitForUnkillable("a")
	fs.Close(t)
	f.waitForRecord("the list is emptied", func(r machine.Record) bool {
		u, ok := r.(machine.Unkillable)
		return ok && len(u.Processes) == 0
	})
	if s := f.state(); s.State != machine.Active || len(s.Unkillable) != 0 {
		t.Errorf("got %s: %+v; want ACTIVE with no unkillable processes", s.State, s.Unkillable)
	}
	f.request("/v1/kill", `{"grace":0}`, http.StatusOK)
	f.waitFinished()
}

// waitForUnkillable waits until a run's main process is recorded as unkillable.
func (f *fixture) waitForUnkillable(process string) {
	f.Helper()
	f.waitForRecord("the unkillable process is reported", func(r machine.Record) bool {
		u, ok := r.(machine.Unkillable)
		return ok && len(u.Processes) == 1 && u.Processes[0].State == "D" && strings.Contains(u.Processes[0].Channel, "wait")
	})
	if s := f.state(); len(s.Unkillable) != 1 || s.Unkillable[0].Pid != f.lastRun(process).Pid {
		f.Errorf("unkillable %+v, pid %d", s.Unkillable, f.lastRun(process).Pid)
	}
}
