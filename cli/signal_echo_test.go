package cli

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/dewarhq/dewar/host/cmdio"
	"github.com/dewarhq/dewar/host/taskctl"
	"github.com/dewarhq/dewar/internal/proc"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/taskdir"
	"github.com/dewarhq/dewar/test/support/needs"
	"github.com/dewarhq/dewar/test/support/programs"
	"github.com/dewarhq/dewar/test/support/wait"
)

// savingTask needs a moment to save its data when it is stopped.
const savingTask = `
processes:
  - {name: main, cmdline: "trap 'sleep 0.1; touch saved; exit' TERM; touch ready; sleep 100 & wait"}
  - {name: last, cmdline: "test -e saved && touch uploaded", final: true}
`

// waitForSandboxFile waits until a file exists in the sandbox of the task "t".
func (s *shell) waitForSandboxFile(name string) {
	s.t.Helper()
	wait.Until(s.t, "the file "+name, func() bool {
		_, err := os.Stat(filepath.Join(s.dir, "tasks/t/sandbox", name))
		return err == nil
	})
}

// assertStoppedGracefully waits until savingTask has finished, and checks that it was not cut short.
func (s *shell) assertStoppedGracefully() {
	s.t.Helper()
	if out, code := s.runPiped("wait", "t"); code != cmdio.ExitKilled {
		s.t.Fatalf("dewar wait: exit status %d: %s", code, out)
	}
	if _, err := os.Stat(filepath.Join(s.dir, "tasks/t/sandbox/uploaded")); err != nil {
		events, _ := s.runPiped("logs", "--events", "t")
		s.t.Errorf("the task did not stop gracefully:\n%s", events)
	}
}

// signalTogether makes a process receive distinct signals at the same time, however busy the host is.
func signalTogether(t *testing.T, p *os.Process, signals ...syscall.Signal) {
	t.Helper()
	send := func(sig syscall.Signal) {
		if err := p.Signal(sig); err != nil {
			t.Fatal(err)
		}
	}
	send(syscall.SIGSTOP)
	wait.Until(t, "the process to stop", func() bool {
		stat, err := proc.ReadStat(p.Pid)
		return err == nil && stat.State == 'T'
	})
	for _, sig := range signals {
		send(sig)
	}
	send(syscall.SIGCONT)
}

func TestEchoDoesNotKillTask(t *testing.T) {
	needs.Time(t)
	t.Run("without a terminal", func(t *testing.T) {
		s := newShell(t)
		p := s.startPiped("run", "--task-id", "t", s.writeTaskFile(savingTask))
		p.waitForStderr("main/0 started")
		s.waitForSandboxFile("ready")
		signalTogether(t, p.cmd.Process, syscall.SIGTERM, syscall.SIGHUP)
		p.assertExitCode(cmdio.ExitKilled)
		s.assertStoppedGracefully()
	})
	t.Run("live view", func(t *testing.T) {
		s := newShell(t)
		p := s.start("run", "--task-id", "t", s.writeTaskFile(savingTask))
		p.waitForOutput("RUNNING")
		s.waitForSandboxFile("ready")
		signalTogether(t, p.cmd.Process, syscall.SIGTERM, syscall.SIGHUP)
		p.wait()
		s.assertStoppedGracefully()
	})
	t.Run("closed terminal of a shell", func(t *testing.T) {
		s := newShell(t)
		env := append(s.env, "HISTFILE=", "DEWAR="+programs.Path(t, "dewar"), "FILE="+s.writeTaskFile(savingTask))
		bash := startOnTerminal(t, env, "/bin/bash", "--norc", "-i")
		bash.send(`"$DEWAR" run --task-id t "$FILE"` + "\n")
		bash.waitForOutput("RUNNING")
		s.waitForSandboxFile("ready")
		if err := bash.master.Close(); err != nil {
			t.Fatal(err)
		}
		s.assertStoppedGracefully()
		wait.Until(t, "the task's cleanup", func() bool {
			_, code := s.runPiped("rm", "t")
			return code == 0
		})
	})
}

// One signal often reaches both dewar run and a program that its task uses. Here, that is the
// writer of the task's input, which exits during the wait for echoes.
func TestInterruptedTaskMakesNoProgress(t *testing.T) {
	needs.Time(t)
	// On a busy host, the end of the input can overtake the signal.
	const attempts = 5
	for range attempts {
		s := newShell(t)
		p := s.startPiped("run", "--task-id", "t", s.writeTaskFile(`
processes:
  - {name: load, cmdline: "mkfifo input; cat input"}
  - {name: publish, cmdline: touch published, after: [load]}
`))
		p.waitForStderr("load/0 started")
		s.waitForSandboxFile("input")
		sandbox := filepath.Join(s.dir, "tasks/t/sandbox")
		input, err := os.OpenFile(filepath.Join(sandbox, "input"), os.O_WRONLY, 0)
		if err != nil {
			t.Fatal(err)
		}
		p.signal(syscall.SIGTERM)
		time.Sleep(50 * time.Millisecond)
		if err := input.Close(); err != nil {
			t.Fatal(err)
		}
		_, status := s.runPiped("wait", "t")
		p.assertExitCode(status)
		_, err = os.Stat(filepath.Join(sandbox, "published"))
		if status == cmdio.ExitKilled && errors.Is(err, fs.ErrNotExist) {
			return
		}
		t.Logf("exit status %d; stat published: %v", status, err)
	}
	t.Errorf("the task went on after the interrupt in all %d attempts", attempts)
}

// slowlyStoppingTask is still stopping when a repeated request would arrive.
const slowlyStoppingTask = `
processes: [{name: main, cmdline: "trap 'sleep 1; exit' TERM; touch ready; sleep 100 & wait"}]
`

// assertOneKillRequest checks the journal of the task "t", which must have finished.
func (s *shell) assertOneKillRequest() {
	s.t.Helper()
	if journal, _ := s.runPiped("read", "t"); strings.Count(journal, `"type":"kill asked"`) != 1 {
		s.t.Errorf("want one kill request in the journal:\n%s", journal)
	}
}

func TestSignalIsRecordedOnce(t *testing.T) {
	needs.Time(t)
	t.Run("without a terminal", func(t *testing.T) {
		s := newShell(t)
		p := s.startPiped("run", "--task-id", "t", s.writeTaskFile(slowlyStoppingTask))
		p.waitForStderr("main/0 started")
		s.waitForSandboxFile("ready")
		p.signal(syscall.SIGTERM)
		p.assertExitCode(cmdio.ExitKilled)
		s.assertOneKillRequest()
	})
	t.Run("live view", func(t *testing.T) {
		s := newShell(t)
		p := s.start("run", "--task-id", "t", s.writeTaskFile(slowlyStoppingTask))
		p.waitForOutput("RUNNING")
		s.waitForSandboxFile("ready")
		signalTogether(t, p.cmd.Process, syscall.SIGTERM)
		p.wait()
		s.assertOneKillRequest()
	})
}

// A supervisor that does not respond is bypassed after one timeout, not after one for each request.
func TestSignalStopsTaskWithHungSupervisor(t *testing.T) {
	needs.Time(t)
	s := newShell(t)
	p := s.startPiped("-v", "run", "--task-id", "t", s.writeTaskFile(slowlyStoppingTask))
	p.waitForStderr("main/0 started")
	s.waitForSandboxFile("ready")
	dir := task.Dir(filepath.Join(s.dir, "tasks/t"))
	holders, err := taskdir.ReadLockHolders(dir)
	if err != nil || holders.Supervisor == 0 {
		t.Fatalf("lock holders: %+v, %v", holders, err)
	}
	supervisor, _ := os.FindProcess(holders.Supervisor) // it cannot fail on Unix
	if err := supervisor.Signal(syscall.SIGSTOP); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = supervisor.Signal(syscall.SIGCONT) }) // it has usually exited

	start := time.Now()
	p.signal(syscall.SIGTERM)
	p.waitForStderr("the stop request is stored")
	if elapsed := time.Since(start); elapsed >= 2*taskctl.RequestTimeout {
		t.Errorf("the request was stored after %v, want about %v", elapsed, taskctl.RequestTimeout)
	}
	_ = supervisor.Signal(syscall.SIGCONT) // the shim may have replaced it
	p.assertExitCode(cmdio.ExitKilled)
}

func TestTwoDistinctSignalsKillTask(t *testing.T) {
	s := newShell(t)
	p := s.startPiped("run", "--task-id", "t", s.writeTaskFile(`
processes: [{name: main, cmdline: "trap '' TERM; touch ready; sleep 100", stop_timeout: 50}]
`))
	p.waitForStderr("main/0 started")
	s.waitForSandboxFile("ready")
	signalTogether(t, p.cmd.Process, syscall.SIGTERM, syscall.SIGINT)
	p.waitForStderr("killing the task")
	p.assertExitCode(cmdio.ExitKilled)
}

func TestEchoDoesNotKillExecNew(t *testing.T) {
	needs.Time(t)
	s := newShell(t)
	s.startSleeper()
	p := s.startPiped("exec", "--new", "t", "--", "sh", "-c", "trap 'echo saved; exit 7' TERM; echo ready >&2; sleep 100 & wait")
	p.waitForStderr("ready")
	start := time.Now()
	p.signal(syscall.SIGTERM)
	// Without a pause, the signals would merge. After a stall, the second would not be an echo.
	time.Sleep(20 * time.Millisecond)
	if time.Since(start) < 100*time.Millisecond {
		p.signal(syscall.SIGTERM)
	}
	p.assertExitCode(7)
	if got := p.out.String(); got != "saved\n" {
		t.Errorf("output %q, want the command's last line", got)
	}
}
