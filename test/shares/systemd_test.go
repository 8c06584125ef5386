package shares

import (
	"os/exec"
	"path/filepath"
	"syscall"
	"testing"

	"github.com/dewarhq/dewar/internal/filelock"
	"github.com/dewarhq/dewar/sandbox/cgroup/scope"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/test/support/needs"
	"github.com/dewarhq/dewar/test/support/programs"
	"github.com/dewarhq/dewar/test/support/wait"
)

// Tasks in scopes divide a CPU in proportion to their cpu. A daemon-reload changes nothing, and a
// new supervisor corrects a scope that has the default weight, as older releases leave it.
func TestSystemdTaskShares(t *testing.T) {
	needs.Systemd(t)
	f := newFixture(t)
	// On a busy host, an emulated supervisor uses much of the smaller share. A step that had no effect
	// would still be off by a factor of 3.6 or more.
	f.Tolerance = 2.2
	f.run("small", smallTask)
	f.run("large", largeTask)
	f.CheckRatio("large", "small", 8)
	supervisor := f.supervisorPid("large")
	unit, err := scope.UnitOf(supervisor)
	if err != nil || !scope.IsGenerated(unit) {
		t.Fatalf("the task is in %q (%v), want a scope", unit, err)
	}
	if changes := f.systemctl("show", "--value", "--property=DropInPaths", unit); changes != "" {
		t.Errorf("starting the task took a second call to systemd, which wrote %s", changes)
	}

	f.dewar("resize", "large", "--cpu", "0.1")
	f.systemctl("daemon-reload")
	f.CheckRatio("small", "large", 2.5)

	f.systemctl("set-property", "--runtime", unit, "CPUWeight=")
	f.CheckRatio("large", "small", 4)
	if err := syscall.Kill(supervisor, syscall.SIGKILL); err != nil {
		t.Fatal(err)
	}
	wait.Until(t, "the next supervisor", func() bool { return f.supervisorPid("large") != supervisor })
	wait.Until(t, "the supervisor to serve requests", func() bool {
		_, err := f.try("resize", "large", "--pids", "100")
		return err == nil
	})
	f.CheckRatio("small", "large", 2.5)

	f.dewar("resize", "large", "--cpu-hard", "0.1")
	f.systemctl("daemon-reload")
	f.CheckRatio("small", "large", 9)
}

// supervisorPid waits until a task has a supervisor.
func (f *fixture) supervisorPid(id string) (pid int) {
	f.t.Helper()
	wait.Until(f.t, "a supervisor", func() bool {
		pid, _ = filelock.Holder(task.Dir(filepath.Join(f.root, id)).Lock())
		return pid != 0
	})
	return pid
}

// A task in the caller's service has the service's share. Dewar leaves it alone, reports cpu and
// nice as not applied, also after a resize.
func TestSystemdServiceKeepsItsShare(t *testing.T) {
	needs.Systemd(t)
	needs.Root(t)
	f := newFixture(t)
	const unit = "dewar-test-shares.service"
	file := f.writeTask(`{nice: 1, resources: {cpu: 2}, processes: [{LOOP(service)}]}`)
	out, err := exec.Command("systemd-run", "--collect", "--unit", unit, "-p", "Delegate=yes", "-p", "CPUWeight=25", "-p", "TimeoutStopSec=1",
		programs.Path(t, "dewar"), "run", "--root", f.root, "--task-id", "service", file).CombinedOutput()
	if err != nil {
		t.Fatalf("systemd-run: %v: %s", err, out)
	}
	t.Cleanup(func() { f.systemctl("stop", unit) })
	f.run("scope", `{processes: [{LOOP(scope)}]}`)
	f.CheckRatio("scope", "service", 4)

	const reason = "the task's share is set by the enclosing systemd unit " + unit
	checkContains(t, f.dewar("status", "service"), "cpu: "+reason, "nice: "+reason)
	checkContains(t, f.dewar("resize", "service", "--cpu", "1"), "warning: not applied: cpu: "+reason)
}
