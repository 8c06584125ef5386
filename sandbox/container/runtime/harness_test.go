//go:build linux && cgo

package runtime

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/dewarhq/dewar/sandbox/container"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/test/support/needs"
	"github.com/dewarhq/dewar/test/support/programs"
	"github.com/dewarhq/dewar/test/support/wait"
)

const nobody = 65534

// fixture is a task directory as the supervisor creates it.
type fixture struct {
	t          *testing.T
	dir        string
	program    string // path of dewar-container
	runs       int
	noNewPrivs bool
	cwd        string // working directory of the runs; empty: the sandbox

	wrapper []string // command that executes dewar-container; nil: none

	secret *os.File // the shim has this open as SECRET_FILE, which the command inherits; nil: there is none
}

// newFixture skips the test without root or dewar-container. At the end of the test it checks
// that the host's mounts, devices and shared memory are unchanged.
func newFixture(t *testing.T) *fixture {
	t.Helper()
	needs.Root(t)
	program := filepath.Join(programs.Dir(t), container.Program)
	if err := container.Available(program); err != nil {
		t.Skip(needs.Prefix + "gcc and a static C library: " + err.Error())
	}
	dir, err := os.MkdirTemp("", "dewar-isolation-")
	if err != nil {
		t.Fatal(err)
	}
	f := &fixture{t: t, dir: dir, program: program, noNewPrivs: true}
	f.must(os.Chmod(dir, 0o711))
	f.must(os.MkdirAll(dir+"/sandbox/.tmp", 0o700))
	f.must(os.Chown(dir+"/sandbox", nobody, nobody))
	f.must(os.Chown(dir+"/sandbox/.tmp", nobody, nobody))
	const devicesOf = "ls -l --time-style=+ /dev/ptmx /dev/fd /dev/null /dev/stdout; ls -d /dev/mqueue /dev/core 2>&1 || true"
	devices := f.shell(devicesOf)
	t.Cleanup(func() {
		f.must(container.Clear(dir))
		if left := f.shell("grep -F " + dir + " /proc/self/mountinfo || true"); left != "" {
			t.Errorf("mounts are left: %s", left)
		}
		if now := f.shell(devicesOf); now != devices {
			t.Errorf("/dev was\n%s\nand is\n%s", devices, now)
		}
		f.must(os.RemoveAll(dir))
	})
	return f
}

func (f *fixture) must(err error) {
	f.t.Helper()
	if err != nil {
		f.t.Fatal(err)
	}
}

func (f *fixture) shell(command string) string {
	f.t.Helper()
	out, err := exec.Command("sh", "-c", command).CombinedOutput()
	if err != nil {
		f.t.Fatalf("%s: %v: %s", command, err, out)
	}
	return strings.TrimSpace(string(out))
}

// isolation returns the default isolation with changes.
func isolation(change func(*task.Isolation)) task.Isolation {
	i := task.DefaultIsolation()
	i.Seccomp = task.SeccompNone
	if change != nil {
		change(&i)
	}
	return i
}

// isolatedRun is a run that a test has started.
type isolatedRun struct {
	f       *fixture
	dir     string
	cmd     *exec.Cmd
	outPath string
}

// start starts a command as the shim does: in a session, without input, with files for
// output.
func (f *fixture) start(iso task.Isolation, uid int, command ...string) *isolatedRun {
	f.t.Helper()
	return f.startIn("", iso, uid, command...)
}

// startIn starts a command in a cgroup, if one is named.
func (f *fixture) startIn(group string, iso task.Isolation, uid int, command ...string) *isolatedRun {
	f.t.Helper()
	f.runs++
	r := &isolatedRun{f: f, dir: filepath.Join(f.dir, "runs/web", strconv.Itoa(f.runs))}
	f.must(os.MkdirAll(r.dir, 0o711))
	setup := container.Setup{
		TaskDir: f.dir, Run: fmt.Sprintf("web/%d", f.runs), Args: command, Cwd: cmp.Or(f.cwd, f.dir+"/sandbox"),
		Env: []string{"PATH=/usr/local/bin:/usr/bin:/bin:/sbin", "HOME=" + f.dir + "/sandbox", "WHO=the command"},
		UID: uid, GID: uid, Umask: 0o027, NoNewPrivs: f.noNewPrivs, Isolation: iso,
	}
	if f.secret != nil {
		setup.SecretFiles = []string{"SECRET_FILE"}
	}
	f.must(container.Write(r.dir, setup))
	argv := slices.Concat(f.wrapper, container.Command(f.program, r.dir))
	if group != "" {
		argv = append([]string{"sh", "-c", `echo 0 > "$0/cgroup.procs"; exec "$@"`, group}, argv...)
	}
	r.cmd = exec.Command(argv[0], argv[1:]...)
	r.cmd.Env = []string{"PATH=/usr/bin:/bin", "NOTIFY_SOCKET=" + os.Getenv("NOTIFY_SOCKET"), "DEWAR_RUN=" + strconv.Itoa(f.runs), "HELPER=1"}
	if f.secret != nil {
		r.cmd.ExtraFiles = []*os.File{f.secret}
		r.cmd.Env = append(r.cmd.Env, "SECRET_FILE=/proc/self/fd/3")
	}
	r.cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true}
	r.outPath = r.dir + "/out"
	out, err := os.OpenFile(r.outPath, os.O_CREATE|os.O_WRONLY|os.O_APPEND, 0o640)
	f.must(err)
	defer out.Close()
	r.cmd.Stdout, r.cmd.Stderr = out, out
	f.must(r.cmd.Start())
	f.t.Cleanup(func() { _ = r.cmd.Process.Kill() })
	return r
}

// wait waits and returns the exit status (signals as negative numbers) and the output.
func (r *isolatedRun) wait() (int, string) {
	r.f.t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), 60*time.Second)
	defer cancel()
	stop := context.AfterFunc(ctx, func() { _ = r.cmd.Process.Kill() })
	defer stop()
	_ = r.cmd.Wait() // the state has the result
	if ctx.Err() != nil {
		r.f.t.Fatalf("the run did not exit; output so far: %s", r.output())
	}
	status := r.cmd.ProcessState.Sys().(syscall.WaitStatus)
	if status.Signaled() {
		return -int(status.Signal()), r.output()
	}
	return status.ExitStatus(), r.output()
}

func (r *isolatedRun) output() string {
	data, err := os.ReadFile(r.outPath)
	r.f.must(err)
	return strings.TrimSpace(string(data))
}

// waitForOutput waits until the output contains text.
func (r *isolatedRun) waitForOutput(text string) {
	r.f.t.Helper()
	if !wait.Poll(wait.DefaultTimeout, func() bool { return strings.Contains(r.output(), text) }) {
		message, _, _ := container.Unstarted(r.dir)
		r.f.t.Fatalf("no %q in the output: %s (%s)", text, r.output(), message)
	}
}

// unstarted returns the error of a run that could not be started.
func (r *isolatedRun) unstarted() string {
	r.f.t.Helper()
	message, unstarted, err := container.Unstarted(r.dir)
	if err != nil || unstarted != (message != "") {
		r.f.t.Fatalf("Unstarted = %q, %v, %v", message, unstarted, err)
	}
	return message
}

// expectOutput runs an isolated command and compares its output.
func (f *fixture) expectOutput(iso task.Isolation, uid int, script, want string) {
	f.t.Helper()
	r := f.start(iso, uid, "sh", "-c", script)
	code, out := r.wait()
	if s := r.unstarted(); s != "" {
		f.t.Fatalf("could not be started: %s", s)
	}
	if code != 0 || out != want {
		f.t.Errorf("%s\nexit %d, output:\n%s\nwant:\n%s", script, code, out, want)
	}
}
