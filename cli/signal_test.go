package cli

import (
	"bufio"
	"bytes"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/dewarhq/dewar/host/cmdio"
	"github.com/dewarhq/dewar/internal/proc"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/test/support/needs"
	"github.com/dewarhq/dewar/test/support/programs"
	"github.com/dewarhq/dewar/test/support/wait"
)

// pipedProcess is a `dewar run` without a terminal.
type pipedProcess struct {
	t     *testing.T
	cmd   *exec.Cmd
	lines *bufio.Scanner // of stderr
	out   bytes.Buffer
}

func (s *shell) startPiped(args ...string) *pipedProcess {
	s.t.Helper()
	return s.startCommand(exec.Command(programs.Path(s.t, "dewar"), args...))
}

func (s *shell) startCommand(cmd *exec.Cmd) *pipedProcess {
	s.t.Helper()
	p := &pipedProcess{t: s.t, cmd: cmd}
	p.cmd.Env = append(p.cmd.Environ(), s.env...)
	p.cmd.Stdout = &p.out
	stderr, err := p.cmd.StderrPipe()
	if err != nil {
		s.t.Fatal(err)
	}
	if err := p.cmd.Start(); err != nil {
		s.t.Fatal(err)
	}
	s.t.Cleanup(func() {
		if p.cmd.ProcessState == nil {
			p.cmd.Process.Kill()
			p.cmd.Wait()
		}
	})
	p.lines = bufio.NewScanner(stderr)
	return p
}

// waitForStderr waits for a line on stderr that contains text.
func (p *pipedProcess) waitForStderr(text string) {
	p.t.Helper()
	timer := time.AfterFunc(wait.DefaultTimeout, func() { p.cmd.Process.Kill() })
	defer timer.Stop()
	var before []string
	for p.lines.Scan() {
		if strings.Contains(p.lines.Text(), text) {
			return
		}
		before = append(before, p.lines.Text())
	}
	p.t.Fatalf("stderr lacks %q:\n%s", text, strings.Join(before, "\n"))
}

func (p *pipedProcess) signal(sig syscall.Signal) {
	p.t.Helper()
	if err := p.cmd.Process.Signal(sig); err != nil {
		p.t.Fatal(err)
	}
}

func (p *pipedProcess) assertExitCode(want int) {
	p.t.Helper()
	timer := time.AfterFunc(wait.DefaultTimeout, func() { p.cmd.Process.Kill() })
	defer timer.Stop()
	var rest []string
	for p.lines.Scan() {
		rest = append(rest, p.lines.Text())
	}
	err := p.cmd.Wait()
	var exit *exec.ExitError
	if err != nil && !errors.As(err, &exit) {
		p.t.Fatal(err)
	}
	if got := p.cmd.ProcessState.ExitCode(); got != want {
		p.t.Errorf("exit status %d, want %d; last output:\n%s", got, want, strings.Join(rest, "\n"))
	}
}

func TestSignalStopsTask(t *testing.T) {
	for _, sig := range []syscall.Signal{syscall.SIGINT, syscall.SIGTERM, syscall.SIGHUP} {
		t.Run(sig.String(), func(t *testing.T) {
			s := newShell(t)
			f := s.startPiped("run", "--task-id", "t", s.writeTaskFile(`
processes:
  - {name: main, cmdline: "exec sleep 100"}
  - {name: last, cmdline: "true", final: true}
`))
			f.waitForStderr("main/0 started")
			f.signal(sig)
			f.waitForStderr("stopping the task")
			f.waitForStderr("last/0 SUCCESS")
			f.waitForStderr("task KILLED")
			f.assertExitCode(cmdio.ExitKilled)
		})
	}
}

// Under nohup, SIGHUP stays ignored, so that the kernel discards it.
func TestNohup(t *testing.T) {
	needs.Time(t)
	nohup := needs.Program(t, "nohup")
	s := newShell(t)
	s.startSleeper()
	for name, args := range map[string][]string{
		"run":        {"run"},
		"run --init": {"run", "--init"},
		"exec":       {"exec", "t", "--", "sh", "-c"},
		"exec --new": {"exec", "--new", "t", "--", "sh", "-c"},
	} {
		t.Run(name, func(t *testing.T) {
			s := &shell{t, t.TempDir(), s.env}
			done := filepath.Join(s.dir, "done")
			work := "echo working >&2; until test -e " + done + "; do sleep 0.05; done"
			started := "working"
			if args[0] == "run" {
				work = s.writeTaskFile("processes: [{name: main, cmdline: '" + work + "'}]")
				started = "main/0 started"
			}
			p := s.startCommand(exec.Command(nohup, slices.Concat([]string{programs.Path(t, "dewar")}, args, []string{work})...))
			p.waitForStderr(started)
			p.hangUp()
			if err := os.WriteFile(done, nil, 0o644); err != nil {
				t.Fatal(err)
			}
			p.assertExitCode(cmdio.ExitSuccess)
		})
	}
	for _, args := range [][]string{{"logs", "-f", "loud"}, {"tail", "-f", "loud", "main"}} {
		t.Run(args[0], func(t *testing.T) {
			s := &shell{t, t.TempDir(), s.env}
			file := s.writeTaskFile(`processes: [{name: main, cmdline: "echo first; exec sleep 1000"}]`)
			if out, code := s.runPiped("run", "--detach", "--replace", "--task-id", "loud", file); code != 0 {
				t.Fatal(out)
			}
			defer s.runPiped("kill", "--now", "loud")
			p := s.startCommand(exec.Command("sh", slices.Concat([]string{"-c", `exec "$@" >&2`, "sh", nohup, programs.Path(t, "dewar")}, args)...))
			p.waitForStderr("first")
			p.hangUp()
			s.runPiped("kill", "--now", "loud")
			p.assertExitCode(cmdio.ExitSuccess)
		})
	}
}

// hangUp sends SIGHUP and checks that it is discarded. A handler could act after the test has ended.
func (p *pipedProcess) hangUp() {
	p.t.Helper()
	p.signal(syscall.SIGHUP)
	status, err := proc.ReadStatus(p.cmd.Process.Pid)
	if err != nil {
		p.t.Fatal(err)
	}
	if ignored, _ := strconv.ParseUint(status.Field("SigIgn"), 16, 64); ignored&(1<<(syscall.SIGHUP-1)) == 0 {
		p.t.Error("SIGHUP is no longer ignored")
	}
}

func TestSecondSignalKillsTask(t *testing.T) {
	s := newShell(t)
	f := s.startPiped("run", "--task-id", "t", s.writeTaskFile(`
processes:
  - {name: main, cmdline: "trap '' TERM; touch ready; while :; do sleep 1; done", stop_timeout: 50}
`))
	f.waitForStderr("main/0 started")
	wait.Until(t, "the trap to be set", func() bool {
		_, err := os.Stat(filepath.Join(s.dir, "tasks/t/sandbox/ready"))
		return err == nil
	})
	f.signal(syscall.SIGTERM)
	f.waitForStderr("main/0 stopping with TERM")
	f.signal(syscall.SIGTERM)
	f.waitForStderr("killing the task")
	f.assertExitCode(cmdio.ExitKilled)
}

// dewar run starts a new shim if the shim and supervisor of its task are killed.
func TestRunRestartsShim(t *testing.T) {
	s := newShell(t)
	f := s.startPiped("run", "--task-id", "t", s.writeTaskFile(`
processes:
  - {name: main, cmdline: "test $DEWAR_RUN != 0 || exec sleep 100", min_duration: 0}
`))
	f.waitForStderr("main/0 started")
	f.signal(syscall.SIGSTOP) // otherwise the shim that it starts might be killed too
	if err := killLockHolders(task.Dir(filepath.Join(s.dir, "tasks/t"))); err != nil {
		t.Fatal(err)
	}
	f.signal(syscall.SIGCONT)
	f.waitForStderr("task t had no shim or supervisor; started a new shim")
	f.waitForStderr("main/0 LOST")
	f.waitForStderr("main/1 SUCCESS")
	f.assertExitCode(cmdio.ExitSuccess)
}

// TestRunSurvivesClosedPipe closes the other end of stdout and stderr. The task is still
// followed.
func TestRunSurvivesClosedPipe(t *testing.T) {
	s := newShell(t)
	cmd := exec.Command("/bin/bash", "-c", `{ "$0" run --task-id t "$1" 2>&1; echo $? >status; } | head -n 1`,
		programs.Path(t, "dewar"), s.writeTaskFile(`
processes:
  - {name: a, cmdline: "echo said; sleep 0.1", logger: {destination: console}}
  - {name: b, cmdline: "echo said; exit 5", logger: {destination: console}}
constraints: [{order: [a, b]}]
`))
	cmd.Env, cmd.Dir = append(cmd.Environ(), s.env...), s.dir
	if out, err := cmd.CombinedOutput(); err != nil || strings.Count(string(out), "\n") != 1 {
		t.Errorf("got %q, %v; want one line", out, err)
	}
	out, err := os.ReadFile(filepath.Join(s.dir, "status"))
	if err != nil || string(out) != "1\n" {
		t.Errorf("exit status without a reader = %q, %v; want 1", out, err)
	}
}
