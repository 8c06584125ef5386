package upgrade

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/dewarhq/dewar/internal/proc"
	"github.com/dewarhq/dewar/supervisor/control"
	"github.com/dewarhq/dewar/test/support/needs"
	"github.com/dewarhq/dewar/test/support/programs"
	"github.com/dewarhq/dewar/view/taskview"
)

// installScript installs a shell script as the task's supervisor.
func (f *fixture) installScript(script string) {
	f.Helper()
	path := filepath.Join(f.TempDir(), "script")
	if err := os.WriteFile(path, []byte("#!/bin/sh\n"+script+"\n"), 0o755); err != nil {
		f.Fatal(err)
	}
	f.install(path, "dewar-executor")
}

// startWithExitDelay starts a task whose supervisor is that slow to exit, and installs another version.
func startWithExitDelay(t *testing.T, shim, delay string) (*fixture, taskview.Status) {
	t.Helper()
	f := newFixture(t, shim, filepath.Join(programs.WithCrashPoints(t), "dewar-executor"))
	f.env = []string{"DEWAR_EXIT_DELAY=" + delay}
	f.launch(server)
	before := f.waitUntilUp()
	f.install(programs.Path(t, "test/older/dewar-executor"), "dewar-executor")
	return f, before
}

// The old supervisor hands the task over, but does not exit.
func TestUpgradeKillsHungSupervisor(t *testing.T) {
	needs.Time(t)
	t.Parallel()
	f, before := startWithExitDelay(t, programs.Path(t, "dewar-shim"), "5m")
	f.upgradeAndCheck(before)
	f.killAndCheck()
}

func TestUpgradeKillsHungSupervisorOfOldShim(t *testing.T) {
	needs.Time(t)
	needs.FullCheck(t)
	t.Parallel()
	f, before := startWithExitDelay(t, programs.LastRelease().Program(t, "dewar-shim"), "5m")
	f.upgradeAndCheck(before)
	f.killAndCheck()
}

// A client that does not kill, such as an interrupted or older command, has left the task without a supervisor.
func TestStrandedTask(t *testing.T) {
	needs.Time(t)
	t.Parallel()
	f, before := startWithExitDelay(t, programs.Path(t, "dewar-shim"), "5m")
	if err := control.Do(t.Context(), f.dir(), control.PathUpgrade, control.Upgrade{}, nil); err != nil {
		t.Fatal(err)
	}
	f.waitForStatus("the supervisor to release the task", func(s taskview.Status) bool { return s.Supervisor == 0 })
	remedy := fmt.Sprint("kill -KILL ", before.Supervisor)
	for _, command := range []string{"status", "why"} {
		if _, out := f.run(command, "t"); !strings.Contains(out, remedy) {
			t.Errorf("dewar %s does not advise %q:\n%s", command, remedy, out)
		}
	}
	f.upgradeAndCheck(before)
	if trouble := f.status().Trouble; len(trouble) > 0 {
		t.Errorf("after the upgrade, the task has the problems %q", trouble)
	}
	f.killAndCheck()
}

// Neither an old supervisor that exits in time nor a successor is killed, however slow that is.
func TestUpgradeSparesSlowSupervisors(t *testing.T) {
	needs.Time(t)
	t.Parallel()
	f, before := startWithExitDelay(t, programs.Path(t, "dewar-shim"), "2s")
	starts := filepath.Join(t.TempDir(), "starts")
	f.installScript(fmt.Sprintf(`case "$*" in *--can-take*) ;; *) echo $$ >>%s; sleep 12;; esac; exec %s "$@"`,
		starts, programs.Path(t, "test/older/dewar-executor")))
	if stdout, stderr := f.upgradeFrom(f.bin); !strings.Contains(stdout, "upgraded from") || stderr != "" {
		t.Errorf("got %q and the warning %q", stdout, stderr)
	}
	after := f.status()
	if pids, err := os.ReadFile(starts); err != nil || string(pids) != fmt.Sprintln(after.Supervisor) {
		t.Errorf("the successors were %q (%v), want only %d", pids, err, after.Supervisor)
	}
	if got, want := after.Processes[0].Last().Pid, before.Processes[0].Last().Pid; got != want {
		t.Errorf("pid of the process = %d, want %d as before the upgrade", got, want)
	}
	f.killAndCheck()
}

// A supervisor that has exited, or that works although its lock file was deleted, is not called hung.
func TestNoAdviceToKillOtherSupervisors(t *testing.T) {
	needs.Time(t)
	t.Parallel()
	f := start(t, programs.Path(t, "dewar-shim"), programs.Path(t, "dewar-executor"), server)
	before := f.waitUntilUp()
	checkStatus := func(when string) {
		if out := f.dewar(0, "status", "t"); strings.Contains(out, "kill -KILL") {
			t.Errorf("%s:\n%s", when, out)
		}
	}
	if err := os.Remove(f.dir().Lock()); err != nil {
		t.Fatal(err)
	}
	checkStatus("without the lock file")

	if err := syscall.Kill(before.Shim, syscall.SIGSTOP); err != nil {
		t.Fatal(err)
	}
	defer syscall.Kill(before.Shim, syscall.SIGCONT)
	if err := os.WriteFile(f.dir().Lock(), nil, 0o640); err != nil {
		t.Fatal(err)
	}
	if err := syscall.Kill(before.Supervisor, syscall.SIGKILL); err != nil {
		t.Fatal(err)
	}
	f.waitForStatus("the supervisor to exit", func(taskview.Status) bool {
		stat, err := proc.ReadStat(before.Supervisor)
		return err != nil || stat.Dead()
	})
	checkStatus("before the supervisor is reaped")
}
