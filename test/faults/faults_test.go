package faults

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"github.com/dewarhq/dewar/test/support/needs"
	"github.com/dewarhq/dewar/test/support/programs"
	"github.com/dewarhq/dewar/test/support/soak"
)

// fixture is a task root on which tests run dewar.
type fixture struct {
	t       *testing.T
	root    string
	env     []string
	wrapper []string // a command that wraps dewar
}

func newFixture(t *testing.T) *fixture {
	t.Helper()
	return &fixture{t: t, root: filepath.Join(t.TempDir(), "tasks"), env: os.Environ()}
}

// dewar runs the command line and returns its exit status and all output.
func (f *fixture) dewar(args ...string) (int, string) {
	f.t.Helper()
	line := append(append([]string{}, f.wrapper...), programs.Path(f.t, "dewar"), "--root", f.root)
	line = append(line, args...)
	cmd := exec.Command(line[0], line[1:]...)
	cmd.Env = f.env
	var out bytes.Buffer
	cmd.Stdout, cmd.Stderr = &out, &out
	err := cmd.Run()
	var exit *exec.ExitError
	if err != nil && !errors.As(err, &exit) {
		f.t.Fatalf("run %s: %v", strings.Join(line, " "), err)
	}
	return cmd.ProcessState.ExitCode(), out.String()
}

// check runs dewar and checks its exit status, and that its output contains each of words.
func (f *fixture) check(status int, words []string, args ...string) {
	f.t.Helper()
	code, out := f.dewar(args...)
	if code != status {
		f.t.Errorf("dewar %s: got exit status %d, want %d", strings.Join(args, " "), code, status)
	}
	for _, word := range words {
		if !strings.Contains(out, word) {
			f.t.Errorf("dewar %s: output lacks %q", strings.Join(args, " "), word)
		}
	}
	if f.t.Failed() {
		f.t.Logf("output:\n%s", out)
	}
	if strings.Contains(out, "goroutine ") {
		f.t.Errorf("the output has a stack trace:\n%s", out)
	}
}

// writeTask writes a task file and returns its path.
func (f *fixture) writeTask(task any) string {
	f.t.Helper()
	data, err := json.Marshal(task)
	if err != nil {
		f.t.Fatal(err)
	}
	path := filepath.Join(f.t.TempDir(), "task.json")
	if err := os.WriteFile(path, data, 0o644); err != nil {
		f.t.Fatal(err)
	}
	return path
}

type object map[string]any

// singleProcess returns a task with one process.
func singleProcess(process object) object {
	if process["name"] == nil {
		process["name"] = "main"
	}
	return object{"processes": []object{process}}
}

func TestRootIsFile(t *testing.T) {
	f := newFixture(t)
	if err := os.WriteFile(f.root, nil, 0o644); err != nil {
		t.Fatal(err)
	}
	f.check(111, []string{f.root, "not a directory"}, "simplerun", "--", "true")
}

func TestUnwritableRoot(t *testing.T) {
	needs.User(t)
	f := newFixture(t)
	if err := os.Mkdir(f.root, 0o555); err != nil {
		t.Fatal(err)
	}
	f.check(111, []string{f.root, "permission denied"}, "simplerun", "--", "true")
}

func TestMissingShim(t *testing.T) {
	f := newFixture(t)
	dir := t.TempDir()
	data, err := os.ReadFile(programs.Path(t, "dewar"))
	if err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(filepath.Join(dir, "dewar"), data, 0o755); err != nil {
		t.Fatal(err)
	}
	cmd := exec.Command(filepath.Join(dir, "dewar"), "--root", f.root, "simplerun", "--", "true")
	cmd.Env = append(os.Environ(), "DEWAR_LIBEXEC="+dir, "PATH=/nonexistent")
	out, err := cmd.CombinedOutput()
	if cmd.ProcessState.ExitCode() != 111 || !bytes.Contains(out, []byte("dewar-shim")) {
		t.Errorf("without a shim: %v, %s", err, out)
	}
	if left, err := os.ReadDir(f.root); err == nil && len(left) > 0 {
		t.Errorf("a task that could not start left files behind: %v", left)
	}
}

func TestUnknownUser(t *testing.T) {
	f := newFixture(t)
	f.check(100, []string{"nosuchuser"}, "simplerun", "--user", "nosuchuser", "--", "true")
	f.check(100, []string{"nosuchuser", "main"}, "run", f.writeTask(singleProcess(object{"cmdline": "true", "user": "nosuchuser"})))
}

func TestMissingBash(t *testing.T) {
	needs.Root(t)
	needs.Program(t, "unshare")
	empty := t.TempDir()
	f := newFixture(t)
	f.wrapper = []string{"/usr/bin/unshare", "--mount", "/bin/sh", "-c", `mount --bind "$0" /usr/bin && exec "$@"`, empty}
	if target, err := os.Readlink("/bin"); err != nil || target != "usr/bin" {
		t.Skip(needs.Prefix + "a /bin that is a link to usr/bin")
	}
	f.check(1, []string{"/bin/bash", "no such file or directory"}, "run", f.writeTask(singleProcess(object{"cmdline": "true"})))
}

func TestNotExecutable(t *testing.T) {
	f := newFixture(t)
	f.check(1, []string{"/etc/passwd", "permission denied"}, "run", f.writeTask(singleProcess(object{"argv": []string{"/etc/passwd"}})))
	f.check(1, []string{"no-such-command", "no such file or directory"}, "run", f.writeTask(singleProcess(object{"argv": []string{"/no-such-command"}})))
	f.check(1, []string{"no-such-command"}, "run", f.writeTask(singleProcess(object{"argv": []string{"no-such-command"}})))
}

func TestLongPath(t *testing.T) {
	f := newFixture(t)
	for len(f.root) < 300 {
		f.root = filepath.Join(f.root, strings.Repeat("long", 10))
	}
	f.check(0, nil, "simplerun", "--task-id", "long", "--", "true")
	f.check(0, nil, "run", "--detach", "--task-id", "longer", f.writeTask(singleProcess(object{"cmdline": "exec sleep 60"})))
	f.check(0, nil, "kill", "--now", "longer")
	f.check(3, nil, "wait", "longer")
}

func TestHugeCmdline(t *testing.T) {
	f := newFixture(t)
	cmdline := "echo " + strings.Repeat("x", 1<<20)
	f.check(100, []string{"cmdline", "131071"}, "run", f.writeTask(singleProcess(object{"cmdline": cmdline})))
}

func TestNames(t *testing.T) {
	f := newFixture(t)
	name := "näme with späces 🐳 %d 'quoted' $HOME"
	f.check(0, []string{name}, "run", "--task-id", "names", f.writeTask(singleProcess(object{"name": name, "cmdline": "echo hello from $DEWAR_PROCESS"})))
	f.check(0, []string{"hello from " + name}, "tail", "names", name)
	f.check(0, []string{name}, "why", "names", name)
	f.check(0, nil, "graph", "names")
	for _, bad := range []string{"", ".", "..", ".hidden", "a/b", "a\nb", "a\x00b", strings.Repeat("n", 201)} {
		f.check(100, []string{"name"}, "run", f.writeTask(singleProcess(object{"name": bad, "cmdline": "true"})))
	}
}

func TestThousandsOfProcesses(t *testing.T) {
	needs.AnyUser(t)
	f := newFixture(t)
	processes := make([]object, min(soak.Times(t, 1000), 10_000))
	for i := range processes {
		processes[i] = object{"name": fmt.Sprintf("p%d", i), "argv": []string{"/bin/true"}}
	}
	file := f.writeTask(object{"name": "many", "processes": processes, "max_concurrency": 64})
	f.check(0, nil, "run", "--detach", "--task-id", "many", file)
	f.check(0, nil, "wait", "many")
	code, out := f.dewar("read", "many")
	if code != 0 {
		t.Fatalf("dewar read: exit status %d: %s", code, out)
	}
	f.check(0, []string{strconv.Itoa(len(processes)), "SUCCESS"}, "status", "many")
}
