package upgrade

import (
	"encoding/json"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/dewarhq/dewar/healthcheck/judge"
	"github.com/dewarhq/dewar/internal/filelock"
	"github.com/dewarhq/dewar/supervisor/machine"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/test/support/needs"
	"github.com/dewarhq/dewar/test/support/programs"
	"github.com/dewarhq/dewar/test/support/wait"
	"github.com/dewarhq/dewar/view/taskview"
)

// fixture is a task with its own directory of programs.
type fixture struct {
	testing.TB
	cli  string // the path of dewar
	bin  string
	root string
	env  []string // more variables for dewar, and so for the task's shim and supervisor
}

// start runs a task with this shim and this supervisor.
func start(t testing.TB, shim, supervisor, file string) *fixture {
	t.Helper()
	f := newFixture(t, shim, supervisor)
	f.launch(file)
	return f
}

func newFixture(t testing.TB, shim, supervisor string) *fixture {
	t.Helper()
	f := &fixture{TB: t, cli: programs.Path(t, "dewar"), bin: t.TempDir(), root: filepath.Join(t.TempDir(), "tasks")}
	f.install(shim, "dewar-shim")
	f.install(supervisor, "dewar-executor")
	return f
}

func (f *fixture) launch(file string) {
	f.Helper()
	f.Cleanup(f.cleanup)
	path := filepath.Join(f.TempDir(), "task.yaml")
	if err := os.WriteFile(path, []byte(file), 0o644); err != nil {
		f.Fatal(err)
	}
	f.dewar(0, "run", "--isolation", "none", "--detach", "--task-id", "t", path)
}

// install installs a program as packages do, by renaming it.
func (f *fixture) install(from, name string) {
	f.Helper()
	program, err := os.ReadFile(from)
	next := filepath.Join(f.bin, "next")
	if err == nil {
		// A child that a parallel test forks meanwhile would keep the file open for writing,
		// and executing the file would fail with ETXTBSY.
		syscall.ForkLock.RLock()
		err = os.WriteFile(next, program, 0o755)
		syscall.ForkLock.RUnlock()
	}
	if err == nil {
		err = os.Rename(next, filepath.Join(f.bin, name))
	}
	if err != nil {
		f.Fatal(err)
	}
}

func (f *fixture) run(args ...string) (int, string) {
	f.Helper()
	cmd := exec.Command(f.cli, append([]string{"--root", f.root}, args...)...)
	cmd.Env = append(os.Environ(), "DEWAR_LIBEXEC="+f.bin)
	cmd.Env = append(cmd.Env, f.env...)
	cmd.Stderr = os.Stderr
	out, err := cmd.Output()
	if err != nil && !errors.As(err, new(*exec.ExitError)) {
		f.Fatal(err)
	}
	return cmd.ProcessState.ExitCode(), string(out)
}

func (f *fixture) dewar(want int, args ...string) string {
	f.Helper()
	code, out := f.run(args...)
	if code != want {
		f.Fatalf("dewar %s: exit status %d, want %d: %s", strings.Join(args, " "), code, want, out)
	}
	return out
}

func (f *fixture) dir() task.Dir { return task.Dir(filepath.Join(f.root, "t")) }

func (f *fixture) cleanup() {
	f.run("kill", "--now", "t")
	for _, lock := range []string{f.dir().ShimLock(), f.dir().Lock()} {
		if pid, err := filelock.Holder(lock); err == nil && pid > 1 {
			_ = syscall.Kill(pid, syscall.SIGKILL)
		}
	}
}

func (f *fixture) status() (s taskview.Status) {
	f.Helper()
	if err := json.Unmarshal([]byte(f.dewar(0, "status", "--json", "t")), &s); err != nil {
		f.Fatal(err)
	}
	return s
}

// waitUntilUp waits until the task is up and returns its status.
func (f *fixture) waitUntilUp() taskview.Status {
	f.Helper()
	s := f.waitForStatus("the task to be up", isUp)
	wait.Until(f, "web to set its trap", func() bool { return f.dewar(0, "tail", "t", "web") != "" })
	return s
}

// waitForStatus waits until the status satisfies cond, and returns it.
func (f *fixture) waitForStatus(what string, cond func(taskview.Status) bool) (s taskview.Status) {
	f.Helper()
	ok := wait.Poll(wait.DefaultTimeout, func() bool {
		s = f.status()
		return cond(s)
	})
	if !ok {
		f.Fatalf("timed out waiting for %s: %+v", what, s)
	}
	return s
}

const server = `
processes:
  - name: web
    cmdline: 'trap "echo bye; exit 0" TERM; echo up; while :; do sleep 0.05; done'
    checks: [{name: live, shell: "true", interval: 1s, timeout: 1m, initial_interval: 0}]
  - {name: once, cmdline: "echo said >&2; exit 3", max_failures: 2, min_duration: 0, ephemeral: true}
`

func isUp(s taskview.Status) bool {
	return len(s.Processes) == 2 && s.Processes[0].State == machine.Running && s.Processes[1].Retired != "" &&
		len(s.Processes[0].Checks) == 1 && s.Processes[0].Checks[0].Judged.Verdict == judge.Healthy
}

// A supervisor of another version takes over a task. No process of the task is
// affected.
func TestUpgrade(t *testing.T) {
	f := start(t, programs.Path(t, "dewar-shim"), programs.Path(t, "test/older/dewar-executor"), server)
	before := f.waitUntilUp()
	if before.Version != "older" {
		t.Errorf("got supervisor version %s, want older", before.Version)
	}
	f.install(programs.Path(t, "dewar-executor"), "dewar-executor")
	f.upgradeAndCheck(before)
	after := f.waitForStatus("the new supervisor's first record", func(s taskview.Status) bool { return s.Version != "older" })
	if out := f.dewar(0, "read", "t"); !strings.Contains(out, `"version":"older"`) || !strings.Contains(out, `"version":"`+after.Version+`"`) {
		t.Errorf("the journal does not record both versions:\n%s", out)
	}
	f.killAndCheck()
}

// Each release has its own directory, and a symlink selects one.
func TestUpgradeBehindSymlink(t *testing.T) {
	t.Run("resolved at launch", func(t *testing.T) {
		f := start(t, programs.Path(t, "dewar-shim"), programs.Path(t, "test/older/dewar-executor"), server)
		f.waitUntilUp()
		if stdout, stderr := f.upgradeFrom(f.bin); !strings.Contains(stdout, "is up to date") || stderr != "" {
			t.Errorf("with the task's own installation: got %q and the warning %q", stdout, stderr)
		}
		stdout, stderr := f.upgradeFrom(programs.Dir(t))
		if !strings.Contains(stdout, "not upgraded") || !strings.Contains(stderr, f.bin+"/dewar-executor") {
			t.Errorf("got %q and the warning %q, which must name the task's binary", stdout, stderr)
		}
		if stdout, _ := f.upgradeFrom(programs.Dir(t), "--json"); strings.TrimSpace(stdout) != `{"id":"t","from":"older"}` {
			t.Errorf("got the JSON %q", stdout)
		}
	})
	t.Run("in DEWAR_LIBEXEC", func(t *testing.T) {
		f := newFixture(t, programs.Path(t, "dewar-shim"), programs.Path(t, "test/older/dewar-executor"))
		current := filepath.Join(t.TempDir(), "current")
		if err := os.Symlink(f.bin, current); err != nil {
			t.Fatal(err)
		}
		f.bin = current
		f.launch(server)
		before := f.waitUntilUp()
		if err := errors.Join(os.Symlink(programs.Dir(t), current+".next"), os.Rename(current+".next", current)); err != nil {
			t.Fatal(err)
		}
		f.upgradeAndCheck(before)
		f.waitForStatus("the new version", func(s taskview.Status) bool { return s.Version != "older" })
	})
}

// upgradeFrom runs "dewar upgrade" with the installation in bin, and requires status 0.
func (f *fixture) upgradeFrom(bin string, flags ...string) (stdout, stderr string) {
	f.Helper()
	cmd := exec.Command(f.cli, append([]string{"--root", f.root, "upgrade", "t"}, flags...)...)
	cmd.Env = append(os.Environ(), "DEWAR_LIBEXEC="+bin)
	var warnings strings.Builder
	cmd.Stderr = &warnings
	out, err := cmd.Output()
	if err != nil {
		f.Fatalf("dewar upgrade: %v: %s", err, &warnings)
	}
	return string(out), warnings.String()
}

// upgradeAndCheck upgrades the task, which must continue as before.
func (f *fixture) upgradeAndCheck(before taskview.Status) {
	f.Helper()
	f.dewar(0, "upgrade", "t")
	after := f.waitForStatus("another supervisor", func(s taskview.Status) bool { return s.Supervisor != 0 && s.Supervisor != before.Supervisor })
	old, current := before.Processes[0], after.Processes[0]
	if after.Shim != before.Shim {
		f.Errorf("pid of the shim = %v, want %v as before the upgrade", after.Shim, before.Shim)
	}
	if current.Runs != old.Runs {
		f.Errorf("Runs = %v, want %v as before the upgrade", current.Runs, old.Runs)
	}
	if got, want := current.Last().Pid, old.Last().Pid; got != want {
		f.Errorf("pid of the process = %v, want %v as before the upgrade", got, want)
	}
	if !isUp(after) {
		f.Fatalf("status after the upgrade = %+v, want one healthy and one retired process", after)
	}
	if current.Checks[0].Since != old.Checks[0].Since {
		f.Errorf("Checks[0].Since = %+v, want %+v as before the upgrade", current.Checks[0].Since, old.Checks[0].Since)
	}
	if _, err := os.Lstat(f.dir().SupervisorFailing()); err == nil {
		f.Error("the replaced supervisor was recorded as failing")
	}
}

// killAndCheck kills the task and checks its result.
func (f *fixture) killAndCheck() {
	f.Helper()
	f.dewar(0, "kill", "t")
	s := f.status()
	web, once := s.Processes[0], s.Processes[1]
	if s.State != machine.Killed {
		f.Errorf("final state = %v, want %v", s.State, machine.Killed)
	}
	if got := web.Last().State; got != machine.RunKilled {
		f.Errorf("web: state of the last run = %v, want %v", got, machine.RunKilled)
	}
	if web.Runs != 1 {
		f.Errorf("web: Runs = %v, want 1", web.Runs)
	}
	if once.Runs != 2 {
		f.Errorf("once: Runs = %v, want 2", once.Runs)
	}
	if once.Failures != 2 {
		f.Errorf("once: Failures = %v, want 2", once.Failures)
	}
	if once.Last().Exit == nil {
		f.Fatalf("once: last run = %+v, want exit status 3", once.Last())
	}
	if got := *once.Last().Exit; got != 3 {
		f.Errorf("once: exit status = %v, want 3", got)
	}
	if out := f.dewar(0, "tail", "t", "web"); out != "up\nbye\n" {
		f.Errorf("got output %q, want up and bye", out)
	}
}

// The current supervisor runs a task with every older shim, and can be replaced there.
func TestOldShims(t *testing.T) {
	needs.Time(t)
	for _, release := range programs.Releases {
		t.Run(release.String(), func(t *testing.T) {
			shim := release.Program(t, "dewar-shim")
			t.Parallel()
			f := start(t, shim, programs.Path(t, "dewar-executor"), server)
			before := f.waitUntilUp()
			f.install(programs.Path(t, "test/older/dewar-executor"), "dewar-executor")
			f.upgradeAndCheck(before)
			f.killAndCheck()
		})
	}
}

// The current supervisor takes over a running task that the programs of any release have launched.
func TestUpgradeFromRelease(t *testing.T) {
	needs.Time(t)
	for _, release := range programs.Releases {
		t.Run(release.String(), func(t *testing.T) {
			f := newFixture(t, release.Program(t, "dewar-shim"), release.Program(t, "dewar-executor"))
			f.cli = release.Program(t, "dewar")
			f.launch(server)
			f.cli = programs.Path(t, "dewar")
			before := f.waitUntilUp()
			f.install(programs.Path(t, "dewar-executor"), "dewar-executor")
			f.upgradeAndCheck(before)
			f.killAndCheck()
		})
	}
}
