package released

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/dewarhq/dewar/test/support/wait"
)

// commandTimeout is the time after which a command counts as hung.
const commandTimeout = 2 * time.Minute

// system is a host or a cluster that runs one version of Dewar.
type system interface {
	// mustRun runs a command that must succeed, and returns its output.
	mustRun(args ...string) string

	// stdout runs a command, which may fail, and returns its standard output.
	stdout(args ...string) string

	// settle waits until nothing changes without another command, and returns the workloads.
	settle() workloads

	// stop stops all workloads and programs.
	stop()
}

// workloads is what the processes of tasks have done, by their own account. Each is named by its
// task or instance, and its version. All lists are sorted.
type workloads struct {
	running      []string
	surroundings []string // of all processes that have started; see describeCommand
}

// workspace is the part of a system that hosts and clusters share: a directory in which commands
// run, and that contains all sandboxes.
type workspace struct {
	t   *testing.T
	bin string
	dir string
	env []string
}

// newWorkspace returns a new directory with the file jobs.yaml.
func newWorkspace(t *testing.T, bin string) *workspace {
	dir, err := filepath.EvalSymlinks(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	w := &workspace{t: t, bin: bin, dir: dir}
	w.env = []string{
		"PATH=" + os.Getenv("PATH"),
		"HOME=" + dir,
		"TZ=Asia/Tokyo",
		"LANG=C.UTF-8",
		"CALLER_ONLY=1",
		"DEWAR_ROOT=" + w.path("tasks"),
		"DEWAR_MESOS_ROOT=" + w.path("mesos"),
		"DEWAR_IMAGES=" + w.path("images"),
	}
	w.write("starts", "")
	jobs, err := os.ReadFile("testdata/jobs.yaml")
	if err != nil {
		t.Fatal(err)
	}
	describe := fmt.Sprintf("(%s) >%s.$$", describeCommand, w.path("surroundings"))
	w.write("jobs.yaml", strings.NewReplacer("STARTS", w.path("starts"), "DESCRIBE", describe).Replace(string(jobs)))
	return w
}

func (w *workspace) path(name string) string { return filepath.Join(w.dir, name) }

func (w *workspace) write(name, text string) {
	if err := os.WriteFile(w.path(name), []byte(text), 0o644); err != nil {
		w.t.Fatal(err)
	}
}

func (w *workspace) read(name string) string {
	text, err := os.ReadFile(w.path(name))
	if err != nil {
		w.t.Fatal(err)
	}
	return string(text)
}

func (w *workspace) command(ctx context.Context, args ...string) *exec.Cmd {
	cmd := exec.CommandContext(ctx, filepath.Join(w.bin, "dewar"), args...)
	cmd.Dir = w.dir
	cmd.Env = w.env
	return cmd
}

func (w *workspace) dewar(args ...string) (status int, output string) {
	ctx, cancel := context.WithTimeout(context.Background(), commandTimeout)
	defer cancel()
	cmd := w.command(ctx, args...)
	cmd.WaitDelay = commandTimeout // a pipeline also waits for a daemon that keeps its output open
	out, err := cmd.CombinedOutput()
	if _, exited := errors.AsType[*exec.ExitError](err); err != nil && !exited {
		w.t.Fatalf("%s: %v", cmd, err)
	}
	return cmd.ProcessState.ExitCode(), string(out)
}

func (w *workspace) stdout(args ...string) string {
	ctx, cancel := context.WithTimeout(context.Background(), commandTimeout)
	defer cancel()
	cmd := w.command(ctx, args...)
	cmd.Stderr = w.t.Output()
	out, err := cmd.Output()
	if _, exited := errors.AsType[*exec.ExitError](err); err != nil && !exited {
		w.t.Fatalf("%s: %v", cmd, err)
	}
	return string(out)
}

// mustRun runs a command that must succeed, and returns its output.
func (w *workspace) mustRun(args ...string) string {
	status, output := w.dewar(args...)
	if status != 0 {
		w.t.Fatalf("%s/dewar %s: status %d\n%s", w.bin, strings.Join(args, " "), status, output)
	}
	return output
}

// awaitWorkloads waits until countServers returns no error, and that many workloads are running.
// countServers returns an error while Dewar reports that something is still changing.
func (w *workspace) awaitWorkloads(countServers func() (int, error)) workloads {
	var now workloads
	var err error
	settled := wait.Poll(wait.DefaultTimeout, func() bool {
		var servers int
		servers, err = countServers()
		now = w.readWorkloads()
		if err == nil && servers != len(now.running) {
			err = fmt.Errorf("it reports %d running servers", servers)
		}
		return err == nil
	})
	if !settled {
		w.t.Fatalf("the system of %s did not settle: %v; running %v", w.bin, err, now.running)
	}
	return now
}

func (w *workspace) readWorkloads() workloads {
	var now workloads
	for line := range strings.Lines(w.read("starts")) {
		name, pid, _ := strings.Cut(strings.TrimSpace(line), " ")
		for _, fact := range w.parseSurroundings(w.read("surroundings." + pid)) {
			now.surroundings = append(now.surroundings, name+": "+fact)
		}
		if w.isAlive(pid) {
			now.running = append(now.running, name)
		}
	}
	slices.Sort(now.running)
	slices.Sort(now.surroundings)
	return now
}

// isAlive reports whether a process exists and works in one of the sandboxes. That excludes
// zombies, and other programs that have reused the pid.
func (w *workspace) isAlive(pid string) bool {
	cwd, err := os.Readlink(filepath.Join("/proc", pid, "cwd"))
	return err == nil && strings.HasPrefix(cwd, w.dir+"/")
}
