package shares

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime"
	"strconv"
	"strings"
	"testing"

	"github.com/dewarhq/dewar/sandbox/cgroup"
	"github.com/dewarhq/dewar/test/support/cpuload"
	"github.com/dewarhq/dewar/test/support/needs"
	"github.com/dewarhq/dewar/test/support/programs"
)

// fixture is a task root whose tasks run busy loops.
type fixture struct {
	*cpuload.Loops
	t         *testing.T
	program   string // the path of dewar
	root      string
	isolation string
	env       []string // added to the environment of dewar
}

// newFixture returns a fixture whose tasks have cgroups, in scopes if the host has systemd and
// the test has not called requireCPUController.
func newFixture(t *testing.T) *fixture {
	t.Helper()
	return &fixture{Loops: cpuload.New(t), t: t, program: programs.Path(t, "dewar"), root: filepath.Join(t.TempDir(), "tasks"), isolation: "cgroup"}
}

// requireCPUController skips the test unless it can start tasks next to each other in cgroups with
// the cpu controller. On v2 it moves the test out of their parent, which must have no processes.
func requireCPUController(t *testing.T) {
	t.Helper()
	host, err := cgroup.Detect()
	if err != nil {
		t.Fatal(err)
	}
	if cpu := host.Controllers["cpu"]; !cpu.Usable {
		t.Skip(needs.Prefix + "the controller cpu: " + cpu.Reason)
	}
	others, err := host.ForeignProcs(os.Getpid())
	if err != nil || len(others) > 0 {
		t.Skipf("%sa cgroup without other processes: %v, %v", needs.Prefix, others, err)
	}
	if inParent, _ := host.ForeignProcs(); len(inParent) == 0 {
		return
	}
	place, err := host.Locate("the tests")
	if err == nil {
		err = cgroup.Open(place).Create(os.Getpid())
	}
	if err != nil {
		t.Fatal(err)
	}
}

// requireTwoCPUs skips the test on a host where cpu: 2 counts as 1.
func requireTwoCPUs(t *testing.T) {
	t.Helper()
	if runtime.NumCPU() < 2 {
		t.Skip(needs.Prefix + "two CPUs")
	}
}

// try runs dewar and returns its output.
func (f *fixture) try(args ...string) (string, error) {
	cmd := exec.Command(f.program, append([]string{"--root", f.root}, args...)...)
	cmd.Env = append(os.Environ(), f.env...)
	out, err := cmd.CombinedOutput()
	return string(out), err
}

// dewar is try for a command that must succeed.
func (f *fixture) dewar(args ...string) string {
	f.t.Helper()
	out, err := f.try(args...)
	if err != nil {
		f.t.Fatalf("dewar %s: %v: %s", strings.Join(args, " "), err, out)
	}
	return out
}

var loopPattern = regexp.MustCompile(`LOOP\(\w+\)`)

// writeTask writes a task file, in which LOOP(name) stands for the fields of a process that runs
// a busy loop with that name.
func (f *fixture) writeTask(content string) (path string) {
	f.t.Helper()
	content = loopPattern.ReplaceAllStringFunc(content, func(loop string) string {
		name := loop[len("LOOP(") : len(loop)-1]
		return "name: " + name + ", cmdline: " + strconv.Quote(f.Cmdline(name))
	})
	path = filepath.Join(f.t.TempDir(), "task.yaml")
	if err := os.WriteFile(path, []byte(content), 0o644); err != nil {
		f.t.Fatal(err)
	}
	return path
}

// run starts a task, which is killed when the test finishes, and returns what dewar printed.
func (f *fixture) run(id, content string) string {
	f.t.Helper()
	out := f.dewar("run", "--detach", "--isolation", f.isolation, "--task-id", id, f.writeTask(content))
	f.t.Cleanup(func() { f.dewar("kill", "--now", id) })
	return out
}

// systemctl runs a command on the systemd instance that has the test's scopes.
func (f *fixture) systemctl(args ...string) string {
	f.t.Helper()
	if os.Geteuid() != 0 {
		args = append([]string{"--user"}, args...)
	}
	out, err := exec.Command("systemctl", args...).CombinedOutput()
	if err != nil {
		f.t.Fatalf("systemctl %s: %v: %s", strings.Join(args, " "), err, out)
	}
	return strings.TrimSpace(string(out))
}

func checkContains(t *testing.T, text string, parts ...string) {
	t.Helper()
	for _, part := range parts {
		if !strings.Contains(text, part) {
			t.Errorf("the output lacks %q:\n%s", part, text)
		}
	}
}
