package shim_test

import (
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/dewarhq/dewar/shim/protocol"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/test/support/needs"
)

// withContainer starts the shim as a Mesos agent does, without a directory in the arguments.
func withContainer(supervisor ...string) option {
	return func(c *exec.Cmd) {
		c.Env = append(c.Env, "MESOS_DIRECTORY="+c.Args[1])
		c.Args = append([]string{c.Args[0], "--"}, supervisor...)
	}
}

func TestContained(t *testing.T) {
	dir := newDir(t)
	if err := os.Remove(filepath.Join(string(dir), "sandbox")); err != nil {
		t.Fatal(err)
	}
	for _, name := range []string{"stdout", "stderr.1", "journal", "shim.lock", "sandbox", ".logs", "app.jar", "dewar-container", "agent.sock", "bin"} {
		if err := os.WriteFile(filepath.Join(string(dir), name), []byte(name), 0o640); err != nil {
			t.Fatal(err)
		}
	}
	if err := errors.Join(os.Remove(filepath.Join(string(dir), "bin")), os.Symlink("/bin", filepath.Join(string(dir), "bin"))); err != nil {
		t.Fatal(err)
	}
	if err := os.Chmod(string(dir), 0o750); err != nil {
		t.Fatal(err)
	}
	f := startIn(t, dir, withContainer(filepath.Join(string(dir), "bin/sleep"), "1000"))
	for _, name := range []string{"stdout", "stderr.1", ".logs", "dewar-container", "agent.sock", "sandbox/journal", "sandbox/shim.lock", "sandbox/sandbox", "sandbox/app.jar"} {
		if text, err := os.ReadFile(filepath.Join(string(dir), name)); err != nil || string(text) != filepath.Base(name) {
			t.Errorf("%s: got %q, %v; want the file unchanged", name, text, err)
		}
	}
	if info, err := os.Stat(string(dir)); err != nil || info.Mode().Perm() != 0o751 {
		t.Errorf("the directory is not traversable: %v, %v", info.Mode(), err)
	}
	if s := f.waitEnded(f.spawn("p", "exit 5")); s.Exit != 5 {
		t.Errorf("status %+v", s)
	}
}

// Volumes, whether links or mounts, stay where the agent put them. None may have the name
// of a file in a task's directory.
func TestVolumeLinks(t *testing.T) {
	needs.Time(t)
	dir := newDir(t)
	volume := t.TempDir()
	if err := errors.Join(os.Remove(filepath.Join(string(dir), "sandbox")), os.Symlink(volume, filepath.Join(string(dir), "data")), os.Symlink("data", filepath.Join(string(dir), "fetched"))); err != nil {
		t.Fatal(err)
	}
	startIn(t, dir, withContainer("/bin/sleep", "1000"))
	for name, want := range map[string]string{"data": volume, "sandbox/data": "../data", "sandbox/fetched": "data"} {
		if to, err := os.Readlink(filepath.Join(string(dir), name)); err != nil || to != want {
			t.Errorf("%s points to %q, want %q: %v", name, to, want, err)
		}
	}

	names := []string{"runs", "ids", "members.lock"}
	for i, dirs := 0, reflect.TypeFor[task.Dir](); i < dirs.NumMethod(); i++ {
		if name, ok := reflect.ValueOf(task.Dir("/")).Method(i).Interface().(func() string); ok {
			names = append(names, filepath.Base(name()))
		}
	}
	for _, name := range names {
		if name == filepath.Base(task.Dir("/").Console()) {
			continue // the test itself uses this file to read the shim's output
		}
		dir := newDir(t)
		if err := errors.Join(os.RemoveAll(filepath.Join(string(dir), "sandbox")), os.Symlink(volume, filepath.Join(string(dir), name))); err != nil {
			t.Fatal(err)
		}
		if code := launch(t, dir, withContainer("/bin/sleep", "1000")).waitExit(); code != protocol.ExitSystem {
			t.Errorf("volume named %s: got exit status %d, want ExitSystem", name, code)
		}
	}
}

// A contained shim exits with its supervisor's exit code, if that is final.
func TestContainedExitCode(t *testing.T) {
	for name, c := range map[string]struct {
		supervisor string
		do         func(*fixture)
		want       int
	}{
		"end request":          {"read _ < $MESOS_DIRECTORY/go; exit 7", func(f *fixture) { f.connect(); f.mustEnd(); f.writeFIFO("go") }, 7},
		"permanent failure":    {"exit 100", func(*fixture) {}, protocol.ExitMisuse},
		"no program":           {"", func(*fixture) {}, protocol.ExitMisuse},
		"signal before a task": {"exec sleep 1000", func(f *fixture) { f.cmd.Process.Signal(syscall.SIGTERM) }, 128 + 15},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			dir := newDir(t)
			supervisor := []string{"/bin/sh", "-c", "mkfifo $MESOS_DIRECTORY/go; echo >> $MESOS_DIRECTORY/up; " + c.supervisor}
			if c.supervisor == "" {
				supervisor = []string{"/nonexistent/supervisor"}
			}
			f := launch(t, dir, withContainer(supervisor...))
			if c.want != protocol.ExitMisuse {
				waitFor(t, "the supervisor to start", func() bool { return exists(filepath.Join(string(dir), "up")) })
			}
			c.do(f)
			if code := f.waitExit(); code != c.want {
				t.Errorf("exit code %d, want %d", code, c.want)
			}
		})
	}
}

func (f *fixture) mustEnd() {
	f.t.Helper()
	if err := f.conn.End(); err != nil {
		f.t.Fatal(err)
	}
}

// writeFIFO writes a line to a FIFO in the task directory.
func (f *fixture) writeFIFO(name string) {
	f.t.Helper()
	if err := os.WriteFile(filepath.Join(string(f.dir), name), []byte("\n"), 0); err != nil {
		f.t.Fatal(err)
	}
}

// The shim warns if its parent is a shell, which would not forward a signal to the
// container.
func TestContainedWarnsAboutShell(t *testing.T) {
	for line, warned := range map[string]bool{`"$0" "$@"; exit $?`: true, `exec "$0" "$@"`: false} {
		dir := newDir(t)
		cmd := exec.Command("/bin/sh", "-c", line, shimBinary(t), "--", "/bin/sh", "-c", "echo no such flag >&2; exit 100")
		cmd.Env = append(slices.Clone(os.Environ()), "MESOS_DIRECTORY="+string(dir))
		output, err := cmd.CombinedOutput()
		if strings.Contains(string(output), "shell: false") != warned || !strings.Contains(string(output), "no such flag") {
			t.Errorf("%s: got %q, %v; want a flag error, and warning = %v", line, output, err, warned)
		}
	}
}
