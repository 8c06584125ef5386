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

	"github.com/dewarhq/dewar/supervisor/shim"
	"github.com/dewarhq/dewar/task"
)

// contained starts the shim as a Mesos agent does, without a directory in the arguments.
func contained(supervisor ...string) option {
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
	r := startIn(t, dir, contained(filepath.Join(string(dir), "bin/sleep"), "1000"))
	for _, name := range []string{"stdout", "stderr.1", ".logs", "dewar-container", "agent.sock", "sandbox/journal", "sandbox/shim.lock", "sandbox/sandbox", "sandbox/app.jar"} {
		if text, err := os.ReadFile(filepath.Join(string(dir), name)); err != nil || string(text) != filepath.Base(name) {
			t.Errorf("%s: %q, %v", name, text, err)
		}
	}
	if info, err := os.Stat(string(dir)); err != nil || info.Mode().Perm() != 0o751 {
		t.Errorf("nobody passes through the directory: %v, %v", info.Mode(), err)
	}
	if s := r.ended(r.spawn("p", "exit 5")); s.Exit != 5 {
		t.Errorf("status %+v", s)
	}
}

// Volumes, whether links or mounts, stay where the agent put them. None may have the name
// of a file in a task's directory.
func TestVolumeLinks(t *testing.T) {
	dir := newDir(t)
	volume := t.TempDir()
	if err := errors.Join(os.Remove(filepath.Join(string(dir), "sandbox")), os.Symlink(volume, filepath.Join(string(dir), "data")), os.Symlink("data", filepath.Join(string(dir), "fetched"))); err != nil {
		t.Fatal(err)
	}
	startIn(t, dir, contained("/bin/sleep", "1000"))
	for name, want := range map[string]string{"data": volume, "sandbox/data": "../data", "sandbox/fetched": "data"} {
		if to, err := os.Readlink(filepath.Join(string(dir), name)); err != nil || to != want {
			t.Errorf("%s leads to %q, want %q: %v", name, to, want, err)
		}
	}

	names := []string{"runs", "ids", "members.lock"}
	for i, dirs := 0, reflect.TypeFor[task.Dir](); i < dirs.NumMethod(); i++ {
		if name, is := reflect.ValueOf(task.Dir("/")).Method(i).Interface().(func() string); is {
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
		if code := launch(t, dir, contained("/bin/sleep", "1000")).waitExit(); code != shim.ExitSystem {
			t.Errorf("with a volume called %s it ends with %d", name, code)
		}
	}
}

// A contained shim ends with the exit code of its supervisor, if that is final.
func TestContainedExitCode(t *testing.T) {
	for name, c := range map[string]struct {
		supervisor string
		do         func(*rig)
		want       int
	}{
		"asked to end":               {"read _ < $MESOS_DIRECTORY/go; exit 7", func(r *rig) { r.connect(); r.end(); r.write("go") }, 7},
		"no use in trying again":     {"exit 100", func(*rig) {}, shim.ExitMisuse},
		"no program":                 {"", func(*rig) {}, shim.ExitMisuse},
		"told to end without a task": {"exec sleep 1000", func(r *rig) { r.cmd.Process.Signal(syscall.SIGTERM) }, 128 + 15},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			dir := newDir(t)
			supervisor := []string{"/bin/sh", "-c", "mkfifo $MESOS_DIRECTORY/go; echo >> $MESOS_DIRECTORY/up; " + c.supervisor}
			if c.supervisor == "" {
				supervisor = []string{"/nonexistent/brain"}
			}
			r := launch(t, dir, contained(supervisor...))
			if c.want != shim.ExitMisuse {
				until(t, "the brain is there", func() bool { return exists(filepath.Join(string(dir), "up")) })
			}
			c.do(r)
			if code := r.waitExit(); code != c.want {
				t.Errorf("exit code %d, want %d", code, c.want)
			}
		})
	}
}

func (r *rig) end() {
	r.t.Helper()
	if err := r.conn.End(); err != nil {
		r.t.Fatal(err)
	}
}

// write writes a line to a pipe in the task's directory.
func (r *rig) write(name string) {
	r.t.Helper()
	if err := os.WriteFile(filepath.Join(string(r.dir), name), []byte("\n"), 0); err != nil {
		r.t.Fatal(err)
	}
}

// The shim warns if its parent is a shell, which would not forward a signal to the
// container.
func TestContainedInAShell(t *testing.T) {
	for line, warned := range map[string]bool{`"$0" "$@"; exit $?`: true, `exec "$0" "$@"`: false} {
		dir := newDir(t)
		cmd := exec.Command("/bin/sh", "-c", line, binary(t), "--", "/bin/sh", "-c", "echo no such flag >&2; exit 100")
		cmd.Env = append(slices.Clone(os.Environ()), "MESOS_DIRECTORY="+string(dir))
		said, err := cmd.CombinedOutput()
		if strings.Contains(string(said), "shell: false") != warned || !strings.Contains(string(said), "no such flag") {
			t.Errorf("%s: %q, %v", line, said, err)
		}
	}
}
