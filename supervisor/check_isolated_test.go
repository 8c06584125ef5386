package supervisor

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/dewarhq/dewar/healthcheck/judge"
	"github.com/dewarhq/dewar/supervisor/machine"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/test/support/needs"
)

// What a passing check leaves in the background is gone before the next probe.
func TestIsolatedCheckLeavesNothingBehind(t *testing.T) {
	needs.Time(t)
	needs.Repeat(t, needs.InV2Guest)
	// The background process holds the lock, so a survivor makes every later probe fail.
	const check = `exec 3>lock; flock --nonblock 3 || echo leaked >>probes; sleep 1002 & echo ok >>probes`
	needs.Program(t, "flock")
	f := newIsolatedFixture(t, privatePID, taskOf(withCheck(shellProcess("web", "exec sleep 1000"), task.Check{Shell: check})))
	f.start()
	f.waitFor("two probes have run", func() bool { return strings.Count(f.readFile("probes"), "ok") >= 2 })
	if probes := f.readFile("probes"); strings.Contains(probes, "leaked") {
		t.Errorf("a probe found a process of an earlier one:\n%s", probes)
	}
	f.request("/v1/kill", `{"grace":0}`, http.StatusOK)
	f.waitFinished()
}

// On cgroup v2, what a hook leaves in the background lives until its run ends.
func TestIsolatedHookKeepsBackgroundProcess(t *testing.T) {
	needs.Time(t)
	needs.CgroupV2(t, "memory")
	// The process and the hook's child wait for each other, after the hook has exited.
	p := shellProcess("web", `mkfifo stopping saved; trap 'echo >stopping; read <saved; echo yes >done; exit' TERM; echo up >up; sleep 1000 & wait`)
	p.PreStop = &task.PreStop{Cmdline: `(trap '' TERM; echo >ready; read <stopping; echo >saved) & until [ -e ready ]; do sleep 0.01; done`, Timeout: longWait}
	p.StopTimeout = longWait / 4
	spec := taskOf(p)
	spec.FinalizationWait = 2 * longWait
	f := newIsolatedFixture(t, privatePID, spec)
	f.start()
	f.waitFor("the process is up", func() bool { return f.readFile("up") != "" })
	f.request("/v1/kill", `{"grace":"10m"}`, http.StatusOK)
	f.waitFinished()
	if f.readFile("done") == "" {
		t.Error("the hook's background process did not survive the hook")
	}
}

// largeCheck returns a check that needs more memory than sandbox.CommandBudget allows. It populates
// one mapping, because page faults are slow in a guest.
func largeCheck(t *testing.T) task.Check {
	const protection = syscall.PROT_READ | syscall.PROT_WRITE
	const flags = syscall.MAP_PRIVATE | syscall.MAP_ANONYMOUS | syscall.MAP_POPULATE
	mmap := fmt.Sprintf("syscall(%d, 0, 270 << 20, %d, %d, -1, 0)", syscall.SYS_MMAP, protection, flags)
	return task.Check{Shell: fmt.Sprintf("exec %s -e '%s != -1 or die'", needs.Program(t, "perl"), mmap)}
}

// waitForCheckOOM waits until a check of "web" exceeds the default budget.
func (f *fixture) waitForCheckOOM() {
	f.Helper()
	f.waitFor("a probe runs out of memory", func() bool {
		return slices.ContainsFunc(f.checkResults("web"), func(r machine.ProbeResult) bool {
			return strings.HasPrefix(r.Reason, "out of memory (limit 256 MB)") // a busy host adds details
		})
	})
}

// On cgroup v2, a check cannot exhaust its process's memory, but may use as much itself.
func TestIsolatedCheckBudgetOnV2(t *testing.T) {
	needs.Time(t)
	needs.CgroupV2(t, "memory")
	spec := taskOf(withCheck(shellProcess("web", "exec sleep 1000"), largeCheck(t)))
	spec.Resources = &task.Resources{RAM: 64 << 20}
	f := newIsolatedFixture(t, privatePID, spec)
	f.start()
	f.waitForCheckOOM()
	f.request("/v1/resize", `{"limits":{"ram":"400MB"}}`, http.StatusOK)
	f.waitFor("the check passes", func() bool { return f.verdict("web") == judge.Healthy })
	if r := f.lastRun("web"); r.Run != 0 || !r.Live() {
		t.Errorf("got %+v, want run 0 to be live", r)
	}
	f.request("/v1/kill", `{"grace":0}`, http.StatusOK)
	f.waitFinished()
}

// On cgroup v1, a check has the default budget even if its task has no limit.
func TestIsolatedCheckBudgetOnV1(t *testing.T) {
	needs.Time(t)
	needs.CgroupV1(t, "memory")
	f := newIsolatedFixture(t, privatePID, taskOf(withCheck(shellProcess("web", "exec sleep 1000"), largeCheck(t))))
	f.start()
	f.waitForCheckOOM()
	f.request("/v1/kill", `{"grace":0}`, http.StatusOK)
	f.waitFinished()
}
