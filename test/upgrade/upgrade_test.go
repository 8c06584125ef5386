package upgrade

import (
	"compress/bzip2"
	"encoding/json"
	"errors"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/dewarhq/dewar/healthcheck/judge"
	"github.com/dewarhq/dewar/internal/cli/show"
	"github.com/dewarhq/dewar/supervisor/machine"
	"github.com/dewarhq/dewar/supervisor/shim"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/test/programs"
)

func TestMain(m *testing.M) { os.Exit(programs.Main(m)) }

// world is a task with the directory of its programs.
type world struct {
	testing.TB
	bin  string
	root string
}

// start runs a task with this shim and this supervisor.
func start(t testing.TB, shim, brain, file string) *world {
	t.Helper()
	w := &world{TB: t, bin: t.TempDir(), root: filepath.Join(t.TempDir(), "tasks")}
	w.install(shim, "dewar-shim")
	w.install(brain, "dewar-executor")
	t.Cleanup(w.clean)
	path := filepath.Join(t.TempDir(), "task.yaml")
	if err := os.WriteFile(path, []byte(file), 0o644); err != nil {
		t.Fatal(err)
	}
	w.dewar(0, "run", "--isolation", "none", "--detach", "--task-id", "t", path)
	return w
}

// install installs a program as packages do, by renaming it.
func (w *world) install(from, name string) {
	w.Helper()
	program, err := os.ReadFile(from)
	next := filepath.Join(w.bin, "next")
	if err == nil {
		err = os.WriteFile(next, program, 0o755)
	}
	if err == nil {
		err = os.Rename(next, filepath.Join(w.bin, name))
	}
	if err != nil {
		w.Fatal(err)
	}
}

func (w *world) run(args ...string) (int, string) {
	w.Helper()
	cmd := exec.Command(programs.Path(w, "dewar"), append([]string{"--root", w.root}, args...)...)
	cmd.Env = append(os.Environ(), "DEWAR_LIBEXEC="+w.bin)
	cmd.Stderr = os.Stderr
	out, err := cmd.Output()
	if err != nil && !errors.As(err, new(*exec.ExitError)) {
		w.Fatal(err)
	}
	return cmd.ProcessState.ExitCode(), string(out)
}

func (w *world) dewar(want int, args ...string) string {
	w.Helper()
	code, out := w.run(args...)
	if code != want {
		w.Fatalf("dewar %s: exit status %d, want %d: %s", strings.Join(args, " "), code, want, out)
	}
	return out
}

func (w *world) dir() task.Dir { return task.Dir(filepath.Join(w.root, "t")) }

func (w *world) clean() {
	w.run("kill", "--now", "t")
	for _, lock := range []string{w.dir().ShimLock(), w.dir().Lock()} {
		if pid, err := shim.Holder(lock); err == nil && pid > 1 {
			_ = syscall.Kill(pid, syscall.SIGKILL)
		}
	}
}

func (w *world) status() (s show.Status) {
	w.Helper()
	if err := json.Unmarshal([]byte(w.dewar(0, "status", "--json", "t")), &s); err != nil {
		w.Fatal(err)
	}
	return s
}

// until waits until the status satisfies is, and returns it.
func (w *world) until(what string, is func(show.Status) bool) show.Status {
	w.Helper()
	for end := time.Now().Add(time.Minute); ; time.Sleep(10 * time.Millisecond) {
		s := w.status()
		if is(s) {
			return s
		}
		if time.Now().After(end) {
			w.Fatalf("in vain waited until %s: %+v", what, s)
		}
	}
}

const server = `
processes:
  - name: web
    cmdline: 'trap "echo bye; exit 0" TERM; echo up; while :; do sleep 0.05; done'
    checks: [{name: live, shell: "true", interval: 1s, initial_interval: 0}]
  - {name: once, cmdline: "echo said >&2; exit 3", max_failures: 2, min_duration: 0, ephemeral: true}
`

func isUp(s show.Status) bool {
	return len(s.Processes) == 2 && s.Processes[0].State == machine.Running && s.Processes[1].Over != "" &&
		len(s.Processes[0].Checks) == 1 && s.Processes[0].Checks[0].Judged.Verdict == judge.Healthy
}

// A supervisor of another version takes over a task. No process of the task is
// affected.
func TestUpgrade(t *testing.T) {
	w := start(t, programs.Path(t, "dewar-shim"), programs.Path(t, "test/older/dewar-executor"), server)
	before := w.until("it is up", isUp)
	if before.Version != "older" {
		t.Errorf("it is driven by version %s", before.Version)
	}
	w.install(programs.Path(t, "dewar-executor"), "dewar-executor")
	w.follows(before)
	if said := w.dewar(0, "read", "t"); !strings.Contains(said, `"version":"older"`) || !strings.Contains(said, `"version":"`+w.status().Version+`"`) {
		t.Errorf("the journal does not say which version did what:\n%s", said)
	}
	w.ends()
}

// follows upgrades the task, which must continue as before.
func (w *world) follows(before show.Status) {
	w.Helper()
	w.dewar(0, "upgrade", "t")
	after := w.until("another brain has it", func(s show.Status) bool { return s.Supervisor != 0 && s.Supervisor != before.Supervisor })
	was, is := before.Processes[0], after.Processes[0]
	if after.Shim != before.Shim || is.Runs != was.Runs || is.Last().Pid != was.Last().Pid || !isUp(after) || is.Checks[0].Since != was.Checks[0].Since {
		w.Errorf("before the upgrade\n%+v\nand after it\n%+v", before, after)
	}
	if _, err := os.Lstat(w.dir().BrainFailing()); err == nil {
		w.Error("a brain that was replaced is said to have failed")
	}
}

// ends kills the task and checks its result.
func (w *world) ends() {
	w.Helper()
	w.dewar(0, "kill", "t")
	s := w.status()
	web, once := s.Processes[0], s.Processes[1]
	if s.State != machine.Killed || web.Last().State != machine.RunKilled || web.Runs != 1 || once.Runs != 2 || once.Failures != 2 || *once.Last().Exit != 3 {
		w.Errorf("the task ended as %+v", s)
	}
	if said := w.dewar(0, "tail", "t", "web"); said != "up\nbye\n" {
		w.Errorf("its process said %q", said)
	}
}

// The current supervisor drives a task through every released shim, and replaces an
// older supervisor there.
func TestOldShims(t *testing.T) {
	old, err := filepath.Glob("testdata/dewar-shim-*." + runtime.GOARCH + ".bz2")
	if err != nil || len(old) == 0 {
		t.Skipf("there are no old shims for %s: %v", runtime.GOARCH, err)
	}
	for _, packed := range old {
		t.Run(filepath.Base(packed), func(t *testing.T) {
			t.Parallel()
			w := start(t, unpack(t, packed), programs.Path(t, "dewar-executor"), server)
			before := w.until("it is up", isUp)
			w.install(programs.Path(t, "test/older/dewar-executor"), "dewar-executor")
			w.follows(before)
			w.ends()
		})
	}
}

func unpack(t *testing.T, path string) string {
	t.Helper()
	packed, err := os.Open(path)
	if err != nil {
		t.Fatal(err)
	}
	defer packed.Close()
	program, err := io.ReadAll(bzip2.NewReader(packed))
	out := filepath.Join(t.TempDir(), "shim")
	if err == nil {
		err = os.WriteFile(out, program, 0o755)
	}
	if err != nil {
		t.Fatal(err)
	}
	return out
}
