//go:build linux && cgo

package runtime

import (
	"bytes"
	"fmt"
	"os"
	"os/exec"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/dewarhq/dewar/sandbox/container"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/test/support/programs"
	"github.com/dewarhq/dewar/test/support/unkillable"
	"github.com/dewarhq/dewar/test/support/wait"
)

// scopes are the two kinds of runs: without an init and with one.
var scopes = []task.Scope{task.Host, task.Private}

func withPid(pid task.Scope) task.Isolation {
	return isolation(func(i *task.Isolation) { i.PID = pid })
}

func TestExitStatus(t *testing.T) {
	f := newFixture(t)
	for _, pid := range scopes {
		for _, want := range []int{0, 1, 2, 100, 111, 127, 128, 137, 255, -1, -2, -3, -6, -9, -11, -13, -14, -15, -24, -31, -34, -64} {
			script := "exit " + strconv.Itoa(want)
			if want < 0 {
				script = fmt.Sprintf("kill -%d $$; sleep 10", -want)
			}
			r := f.start(withPid(pid), nobody, "sh", "-c", script)
			code, out := r.wait()
			if code != want {
				t.Errorf("pid %s, %s: exit status = %v, want %v", pid, script, code, want)
			}
			if out != "" {
				t.Errorf(`pid %s, %s: output = %q, want ""`, pid, script, out)
			}
			if got := r.unstarted(); got != "" {
				t.Errorf(`pid %s, %s: start error = %q, want ""`, pid, script, got)
			}
		}
	}
}

func TestExecErrors(t *testing.T) {
	f := newFixture(t)
	for _, pid := range scopes {
		for command, want := range map[string]string{
			"nonesuch":    `execute "nonesuch": No such file or directory`,
			"/nonesuch":   `execute "/nonesuch": No such file or directory`,
			"/etc/passwd": `execute "/etc/passwd": Permission denied`,
		} {
			r := f.start(withPid(pid), nobody, command)
			if code, out := r.wait(); code != exitSystem || out != "" || r.unstarted() != want {
				t.Errorf("pid %s: exit %d, %q, %q, want %q", pid, code, out, r.unstarted(), want)
			}
		}
	}
}

// @hold passes on a signal that is sent to it alone, but not one that is sent to its
// process group.
func TestSignals(t *testing.T) {
	f := newFixture(t)
	const script = `trap 'echo usr1; n=$((n+1))' USR1; trap 'echo term; exit 5' TERM; n=0; echo ready; while :; do sleep 0.01; done`
	for _, pid := range scopes {
		r := f.start(withPid(pid), nobody, "sh", "-c", script)
		r.waitForOutput("ready")
		main := r.cmd.Process.Pid
		f.must(unix.Kill(-main, unix.SIGUSR2)) // this signal to the group must not be passed on: it would kill the command
		f.must(unix.Tgkill(main, main, unix.SIGUSR1))
		r.waitForOutput("usr1")
		f.must(unix.Tgkill(main, main, unix.SIGTERM))
		if code, out := r.wait(); code != 5 || out != "ready\nusr1\nterm" {
			t.Errorf("pid %s: exit %d, %q", pid, code, out)
		}
		r = f.start(withPid(pid), nobody, "sh", "-c", script)
		r.waitForOutput("ready")
		f.shell("sh -c 'kill -TERM " + strconv.Itoa(r.cmd.Process.Pid) + "'; true") // from a process that is no child of this one, unlike the supervisor, which is the shim's child
		if code, out := r.wait(); code != 5 || out != "ready\nterm" {
			t.Errorf("pid %s, from an unrelated process: exit %d, %q", pid, code, out)
		}
	}
}

// processesWith returns the processes that have marker among their arguments.
func processesWith(t *testing.T, marker string) []string {
	t.Helper()
	entries, err := os.ReadDir("/proc")
	if err != nil {
		t.Fatal(err)
	}
	var found []string
	for _, e := range entries {
		line, err := os.ReadFile("/proc/" + e.Name() + "/cmdline")
		if err == nil && bytes.Contains(line, []byte(marker)) {
			found = append(found, e.Name()+": "+strings.ReplaceAll(string(line), "\x00", " "))
		}
	}
	return found
}

func waitForNoProcess(t *testing.T, marker string) {
	t.Helper()
	if !wait.Poll(wait.DefaultTimeout, func() bool { return len(processesWith(t, marker)) == 0 }) {
		t.Fatalf("processes left: %v", processesWith(t, marker))
	}
}

func TestKilledHelperLeavesNoProcesses(t *testing.T) {
	f := newFixture(t)
	marker := "31415.9" + strconv.Itoa(os.Getpid())
	r := f.start(withPid(task.Private), nobody, "sh", "-c",
		"trap '' TERM; sleep "+marker+" & setsid sleep "+marker+" & (setsid sh -c 'trap : TERM; sleep "+marker+"' &) ; sleep 0.2; echo ready; sleep "+marker)
	r.waitForOutput("ready")
	f.must(r.cmd.Process.Kill())
	if code, _ := r.wait(); code != -9 || r.unstarted() != "" {
		t.Errorf("exit %d, %s", code, r.unstarted())
	}
	waitForNoProcess(t, marker)
	r = f.start(withPid(task.Host), nobody, "sh", "-c", "echo ready; exec sleep "+marker)
	r.waitForOutput("ready")
	f.must(r.cmd.Process.Kill())
	r.wait()
	waitForNoProcess(t, marker)
}

// When the command exits, the processes that it leaves behind get TERM and then KILL.
func TestLeftoversAreKilled(t *testing.T) {
	f := newFixture(t)
	marker := "27182.8" + strconv.Itoa(os.Getpid())
	for _, pid := range scopes {
		start := time.Now()
		r := f.start(withPid(pid), nobody, "sh", "-c",
			"sh -c 'trap \"echo asked; exit\" TERM; echo up; : > polite; while :; do sleep 0.01; done' & "+
				"(setsid sh -c 'trap \"\" TERM; : > stubborn; while :; do sleep 0.01; done; "+marker+"' &); "+
				"until [ -e polite ] && [ -e stubborn ]; do sleep 0.01; done; rm polite stubborn; exit 4")
		code, out := r.wait()
		if code != 4 {
			t.Errorf("pid %s: exit status = %v, want 4", pid, code)
		}
		if want := "up\n"; !strings.HasPrefix(out, want) {
			t.Errorf("pid %s: output = %q, want prefix %q", pid, out, want)
		}
		if !strings.HasSuffix(out, "asked") {
			t.Errorf(`pid %s: output = %q, want suffix "asked"`, pid, out)
		}
		if elapsed := time.Since(start); elapsed < time.Second {
			t.Errorf("pid %s: the run ended after %v, before the one-second grace period", pid, elapsed)
		}
		waitForNoProcess(t, marker)
	}
}

// The command's exit is reported even if it leaves a process that cannot be killed.
func TestUnkillableLeftovers(t *testing.T) {
	f := newFixture(t)
	for _, pid := range scopes {
		fs := unkillable.Mount(t)
		r := f.start(withPid(pid), 0, "sh", "-c", "cat "+fs.Dir+"/file & until [ -e blocked ]; do sleep 0.01; done; rm blocked; exit 4")
		fs.WaitForRequest(t)
		f.must(os.WriteFile(f.dir+"/sandbox/blocked", nil, 0o644))
		if code, out := r.wait(); code != 4 || out != "" {
			t.Errorf("pid %s: exit %d, %q", pid, code, out)
		}
		if len(processesWith(t, fs.Dir+"/file")) == 0 {
			t.Errorf("pid %s: nothing was left", pid)
		}
		fs.Close(t)
		waitForNoProcess(t, fs.Dir+"/file")
	}
}

// dewar-container may be killed at any time: either the file unstarted exists and
// nothing has run, or the command was started. No process remains.
func TestKilledDuringSetup(t *testing.T) {
	f := newFixture(t)
	marker := "16180.3" + strconv.Itoa(os.Getpid())
	iso := isolation(func(i *task.Isolation) { i.PID, i.Tmp = task.Private, task.Private })
	for delay := time.Duration(0); delay < 80*time.Millisecond; delay += 2 * time.Millisecond {
		r := f.start(iso, nobody, "sh", "-c", "echo ran; exec sleep "+marker)
		time.Sleep(delay) // not a wait for an event: any delay will do
		f.must(r.cmd.Process.Kill())
		if code, _ := r.wait(); code != -int(syscall.SIGKILL) {
			t.Errorf("killed after %v: exit %d", delay, code)
		}
		waitForNoProcess(t, marker)
		waitForNoProcess(t, programs.Path(t, container.Program)+"\x00init")
		if s := r.unstarted(); s != "" && r.output() != "" {
			t.Errorf("killed after %v: %q, but it ran", delay, s)
		}
	}
}

func TestEnter(t *testing.T) {
	f := newFixture(t)
	program, marker := programs.Path(t, container.Program), "17320.5"+strconv.Itoa(os.Getpid())
	for _, pid := range scopes {
		iso := isolation(func(i *task.Isolation) {
			i.PID, i.Tmp, i.UTS, i.Hostname = pid, task.Private, task.Private, "inside"
		})
		r := f.start(iso, nobody, "sh", "-c", "echo here > /tmp/mark; echo ready; exec sleep "+marker)
		r.waitForOutput("ready")
		enter := func(script string) (int, string) {
			cmd := exec.Command(program, "enter", r.dir, "--", "sh", "-c", script)
			cmd.Env = []string{"TERM=dumb", "SECRET=no"}
			out, _ := cmd.CombinedOutput() // the state has the result
			status := cmd.ProcessState.Sys().(syscall.WaitStatus)
			if status.Signaled() {
				return -int(status.Signal()), strings.TrimSpace(string(out))
			}
			return status.ExitStatus(), strings.TrimSpace(string(out))
		}
		code, out := enter("cat /tmp/mark; hostname; id -u; echo $WHO $TERM $SECRET; grep CapBnd /proc/self/status; pwd; exit 7")
		want := "here\ninside\n65534\nthe command dumb\nCapBnd:\t0000000000000000\n" + f.dir + "/sandbox"
		if code != 7 || out != want {
			t.Errorf("pid %s: exit %d, %s, want %s", pid, code, out, want)
		}
		inner, err := strconv.Atoi(f.shell(fmt.Sprintf("cat /proc/%[1]d/task/%[1]d/children", r.cmd.Process.Pid)))
		f.must(err)
		f.must(os.WriteFile(fmt.Sprintf("/proc/%d/oom_score_adj", inner), []byte("300"), 0))
		f.must(unix.Setpriority(unix.PRIO_PROCESS, inner, 5))
		if code, out := enter("cat /proc/self/oom_score_adj; nice; umask; env | grep -c ^TERM="); code != 0 || out != "300\n5\n0027\n1" {
			t.Errorf("pid %s: exit %d; OOM score, niceness, umask, TERM: %s", pid, code, out)
		}
		if code, out := enter("kill -15 $$"); code != -15 {
			t.Errorf("pid %s: a TERM ends enter with %d, %s", pid, code, out)
		}
		cmd := exec.Command(program, "enter", r.dir, "--", "nonesuch")
		output, _ := cmd.CombinedOutput()
		if cmd.ProcessState.ExitCode() != exitSystem || !strings.Contains(string(output), `execute "nonesuch"`) {
			t.Errorf("pid %s: exit %d, %s", pid, cmd.ProcessState.ExitCode(), output)
		}
		beside := exec.Command(program, "enter", "--beside", r.dir, "WHO=a check", "MORE=--", "--", "sh", "-c", "echo $WHO $MORE; tr '\\0' ' ' </proc/$DEWAR_PID/cmdline")
		if out, err := beside.Output(); err != nil || string(out) != "a check --\nsleep "+marker+" " {
			t.Errorf("pid %s: %q, %v", pid, out, err)
		}
		f.must(r.cmd.Process.Kill())
		r.wait()
		waitForNoProcess(t, marker)
		if code, out := enter("true"); code != exitSystem {
			t.Errorf("pid %s: after the run has exited: exit %d, %s", pid, code, out)
		}
	}
}
