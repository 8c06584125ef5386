package cli

import (
	"bufio"
	"os"
	"os/exec"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"github.com/dewarhq/dewar/host/cmdio"
	"github.com/dewarhq/dewar/test/support/needs"
	"github.com/dewarhq/dewar/test/support/programs"
	"github.com/dewarhq/dewar/test/support/wait"
)

func TestRunAsPID1(t *testing.T) {
	needs.Root(t)
	needs.Time(t)
	nsenter := needs.Program(t, "nsenter")
	s := newShell(t)
	file := s.writeTaskFile(`processes: [{name: main, argv: [sleep, "100"]}, {name: last, argv: ["true"], final: true}]`)
	cmd := exec.Command("sh", "-c", `mount -t proc proc /proc && exec "$@"`, "sh", programs.Path(t, "dewar"), "run", "--isolation=none", file)
	cmd.Env = append(cmd.Environ(), s.env...)
	cmd.SysProcAttr = &syscall.SysProcAttr{Cloneflags: syscall.CLONE_NEWPID, Unshareflags: syscall.CLONE_NEWNS}
	stderr, err := cmd.StderrPipe()
	if err == nil {
		err = cmd.Start()
	}
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { cmd.Process.Kill() })
	p := &pipedProcess{t: t, cmd: cmd, lines: bufio.NewScanner(stderr)}
	p.waitForStderr("main/0 started")

	pid := strconv.Itoa(cmd.Process.Pid)
	out, err := exec.Command(nsenter, "-t", pid, "-p", "sh", "-c", "sleep 100 >/dev/null 2>&1 & echo $!").Output()
	if err != nil {
		t.Fatal(err)
	}
	orphan := strings.TrimSpace(string(out))
	if err := exec.Command(nsenter, "-t", pid, "-p", "sh", "-c", "kill -KILL "+orphan).Run(); err != nil {
		t.Fatal(err)
	}
	wait.Until(t, "the orphan to be reaped", func() bool {
		_, err := os.Stat("/proc/" + pid + "/root/proc/" + orphan)
		return err != nil
	})

	p.signal(syscall.SIGQUIT)
	p.waitForStderr("last/0 SUCCESS")
	p.assertExitCode(cmdio.ExitKilled)
}

func TestInitForwardsSignals(t *testing.T) {
	needs.Time(t)
	s := newShell(t)
	ready := t.TempDir() + "/ready"
	p := s.startPiped("run", "--init", s.writeTaskFile(`
processes:
  - {name: migrate, cmdline: "true"}
  - {name: web, after: [{process: migrate}], cmdline: "trap 'exit 42' HUP; touch `+ready+`; sleep 100 & wait"}
`))
	p.waitForStderr("web/0 started")
	wait.Until(t, "the trap to be set", func() bool { _, err := os.Stat(ready); return err == nil })
	p.signal(syscall.SIGHUP)
	p.assertExitCode(42)
}

func TestInitExitStatus(t *testing.T) {
	needs.Time(t)
	s := newShell(t)
	file := s.writeTaskFile(`processes: [{name: a, cmdline: "true"}, {name: b, after: [{process: a}], cmdline: "kill -USR1 $$"}]`)
	for flag, want := range map[string]int{
		"--init":   128 + int(syscall.SIGUSR1),
		"--init=a": cmdio.ExitFailed, // a succeeded, but the task did not
		"--init=c": cmdio.ExitUsage,
	} {
		if out, got := s.runPiped("run", flag, file); got != want {
			t.Errorf("run %s: exit status %d, want %d; output:\n%s", flag, got, want, out)
		}
	}
}
