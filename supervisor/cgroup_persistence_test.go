package supervisor

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/dewarhq/dewar/sandbox"
	"github.com/dewarhq/dewar/sandbox/cgroup"
	"github.com/dewarhq/dewar/shim/client"
	"github.com/dewarhq/dewar/shim/protocol"
	"github.com/dewarhq/dewar/supervisor/machine"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/test/support/needs"
)

// kernelLimits returns the limits of the task and of a process as reported by the kernel.
func (f *fixture) kernelLimits(process string) string {
	f.Helper()
	var output []string
	for _, g := range []cgroup.Group{f.tree().Task(), f.tree().Process(process)} {
		u, err := g.Usage()
		if err != nil {
			f.Fatal(err)
		}
		output = append(output, fmt.Sprintf("%dMB %d", u.MemoryLimit>>20, u.PidsLimit))
	}
	return strings.Join(output, ", ")
}

// Task and process limits, from the file or from later requests, stay in force without a
// supervisor, and the next one does not change them.
func TestLimitsPersist(t *testing.T) {
	needs.Repeat(t, needs.InViews|needs.InV2Guest)
	requireCgroups(t, "memory", "pids", "cpu")
	// While b's child is killed, a allocates no memory: the kernel might kill it, too.
	a := shellProcess("a", `mkfifo fork; read go < fork; sh -c 'n=0; while [ $n -lt 60 ]; do sleep 1000 & n=$((n+1)); done'; exec sleep 1000`)
	a.Resources = &task.Resources{RAM: 64 << 20}
	b := shellProcess("b", survivingParentScript)
	spec := taskOf(a, b)
	spec.Resources = &task.Resources{RAM: 256 << 20, Pids: 60, CPU: 1, CPUHard: 1}
	f := newFixture(t, spec)
	removed := f.gateSupervisors()
	f.start()
	f.waitStarted("a")
	f.waitStarted("b")
	f.checkKernelLimits("a", "256MB 60, 64MB -1")
	f.request("/v1/resize", `{"limits":{"ram":"48MB","pids":12}}`, http.StatusConflict) // a's own limit would be higher than that
	f.request("/v1/resize", `{"process":"a","limits":{"ram":"32MB"}}`, http.StatusOK)
	f.request("/v1/resize", `{"limits":{"ram":"48MB","pids":12}}`, http.StatusOK)
	const want = "48MB 12, 32MB -1"
	f.checkKernelLimits("a", want)
	groups := inodes(t, f.tree().Task())

	f.suspendSupervision(removed)
	f.checkKernelLimits("a", want)
	f.write(f.sandbox("go"), "")
	f.waitFor("b's child has died", func() bool { return fileExists(f.sandbox("died")) })
	f.write(f.sandbox("fork"), "\n")
	f.waitFor("a can no longer fork", func() bool { return strings.Contains(f.readFile(".logs/a/0/stderr"), "fork") })
	f.checkKernelLimits("a", want)
	f.remove(removed)
	if r := f.waitForOOMKills("b", 1); r.OOM.Limit != machine.LevelTask || r.OOM.Bytes != 48<<20 {
		t.Errorf("got %+v, want an OOM kill at the task's limit", r)
	}
	f.checkKernelLimits("a", want)
	if now := inodes(t, f.tree().Task()); !slices.Equal(now, groups) {
		t.Errorf("the cgroups are %v, want %v", now, groups)
	}
	f.request("/v1/kill", `{"grace":0}`, http.StatusOK)
	f.waitFinished()
	f.checkNoCgroups()
}

func (f *fixture) checkKernelLimits(process, want string) {
	f.Helper()
	if got := f.kernelLimits(process); got != want {
		f.Errorf("the limits of the task and %s are %s, want %s", process, got, want)
	}
}

// After a reboot, the cgroups are recreated with the requested limits, and the next runs start
// in them.
func TestCgroupsAfterReboot(t *testing.T) {
	needs.Repeat(t, needs.InViews)
	requireCgroups(t, "memory", "pids")
	a := shellProcess("a", "exec sleep 1000")
	a.Resources = &task.Resources{RAM: 64 << 20}
	spec := taskOf(a)
	spec.Resources = &task.Resources{RAM: 256 << 20, Pids: 60}
	f := newFixture(t, spec)
	f.start()
	f.waitStarted("a")
	f.request("/v1/resize", `{"process":"a","limits":{"ram":"32MB"}}`, http.StatusOK)
	f.request("/v1/resize", `{"limits":{"ram":"128MB","pids":50}}`, http.StatusOK)
	f.reboot("another boot")
	f.start()
	f.waitForStart(task.RunID{Process: "a", Run: 1})
	f.checkKernelLimits("a", "128MB 50, 32MB -1")
	if e := f.waitForExit(task.RunID{Process: "a", Run: 0}); e.State != machine.RunLost || e.OOM != nil {
		t.Errorf("got %+v, want LOST without an OOM kill", e)
	}
	if pids, err := f.tree().Process("a").Procs(); err != nil || !contains(pids, f.lastRun("a").Pid) {
		t.Errorf("its cgroup contains %v, %v; want pid %d", pids, err, f.lastRun("a").Pid)
	}
	f.request("/v1/kill", `{"grace":0}`, http.StatusOK)
	f.waitFinished()
	f.checkNoCgroups()
}

// reboot simulates a reboot: only the task directory remains, with a different boot ID.
func (f *fixture) reboot(boot string) {
	f.Helper()
	shimPid, supervisorPid := f.lockHolder(f.dir.ShimLock()), f.lockHolder(f.dir.Lock())
	pause(f, supervisorPid)
	f.kill(shimPid)
	f.kill(supervisorPid)
	ctx, cancel := context.WithTimeout(context.Background(), testTimeout)
	defer cancel()
	for _, id := range client.ListRuns(f.dir) {
		s, err := client.ReadStatus(f.dir, id)
		if err == nil {
			err = client.KillOrphans(ctx, f.dir, f.id, []protocol.Status{s})
		}
		if err != nil {
			f.Fatal(err)
		}
		s.Boot = boot
		f.write(f.dir.Status(id), string(s.Append(nil)))
	}
	f.removeCgroups()
	g, _, err := sandbox.ReadCgroups(f.dir)
	if err != nil {
		f.Fatal(err)
	}
	g.Location.Boot = boot
	if err := g.Write(f.dir); err != nil {
		f.Fatal(err)
	}
	rewriteBoot(f, f.dir, boot)
}
