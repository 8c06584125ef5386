package cli

import (
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"github.com/dewarhq/dewar/internal/proc"
	"github.com/dewarhq/dewar/test/support/needs"
	"github.com/dewarhq/dewar/test/support/programs"
	"github.com/dewarhq/dewar/test/support/wait"
)

// TestExecOnTerminal checks that the command has its own terminal, which passes on
// output and input and has the size of the caller's.
func TestExecOnTerminal(t *testing.T) {
	s := newShell(t)
	s.startSleeper()
	p := s.start("exec", "t", "--", "bash", "--norc", "--noediting", "-i")
	p.send("stty size; tty; echo is:$TERM\n")
	p.waitForOutput("24 80")
	p.waitForOutput("is:xterm-256color")
	p.send("bash -c 'echo slee\"\"ps; exec sleep 1000'\n")
	p.waitForOutput("sleeps\r\n")
	p.send("\x03") // handled by the inner terminal, which discards earlier input
	p.waitForOutput("^C")
	p.send("echo interrupted:$?\n")
	p.waitForOutput("interrupted:130")
	p.send("exit 9\n")
	if code := p.wait(); code != 9 {
		t.Errorf("exit status %d, want 9: %q", code, p.output())
	}
}

// TestExecDoesNotLeakFiles checks that the command does not inherit the caller's open
// files, whichever user it runs as.
func TestExecDoesNotLeakFiles(t *testing.T) {
	s := newShell(t)
	s.startSleeper()
	secret := filepath.Join(t.TempDir(), "secret")
	if err := os.WriteFile(secret, []byte("secret"), 0o600); err != nil {
		t.Fatal(err)
	}
	program := programs.Path(t, "dewar")
	cmd := exec.Command("sh", "-c", `exec 8<"$1" 9<"$1"; exec "$0" exec t -- ls -l /proc/self/fd`, program, secret)
	cmd.Env = append(os.Environ(), s.env...)
	out, err := cmd.CombinedOutput()
	if err != nil || !strings.Contains(string(out), " 0 -> ") || strings.Contains(string(out), secret) {
		t.Errorf("got %v: %s; want a list of descriptors without the secret", err, out)
	}
}

// TestExecCommandDiesWithParent checks that the command exits when dewar exec is killed.
func TestExecCommandDiesWithParent(t *testing.T) {
	s := newShell(t)
	s.startSleeper()
	p := s.start("exec", "t", "--", "bash", "--norc", "-c", "echo pid:$$.; exec sleep 1000")
	p.waitForOutput(".\r\n")
	pid := textBetween(p.output(), "pid:", ".")
	if err := p.cmd.Process.Kill(); err != nil {
		t.Fatal(err)
	}
	p.wait()
	waitForExit(t, pid)
}

// TestExecCommandIsKilledWithTask checks that the command is in the task's cgroup, so
// that the task is not reported as finished while the command is alive.
func TestExecCommandIsKilledWithTask(t *testing.T) {
	needs.Root(t)
	s := newShell(t)
	s.startSleeper("--isolation=cgroup")
	p := s.start("exec", "t", "--", "bash", "--norc", "-c", "trap '' TERM HUP; echo pid:$$.; while :; do sleep 1; done")
	p.waitForOutput(".\r\n")
	if code := s.start("kill", "--now", "t").wait(); code != 0 {
		t.Errorf("dewar kill: exit status %d", code)
	}
	if code := p.wait(); code != 128+9 {
		t.Errorf("exit status %d, want %d: %q", code, 128+9, p.output())
	}
	p.waitForOutput("command killed because run 0 of simple exited")
}

// Without cgroups, the command survives a restart of the process, but neither it nor its jobs survive the task.
func TestExecCommandIsKilledWithoutCgroups(t *testing.T) {
	s := newShell(t)
	s.startSleeper("--isolation=none")
	p := s.start("exec", "t", "--", "bash", "--norc", "-mc", "trap '' TERM HUP; env -i sleep 1000 & echo pid:$!.; exec sleep 1000")
	p.waitForOutput(".\r\n")
	job := textBetween(p.output(), "pid:", ".")
	if code := s.start("restart", "t", "simple").wait(); code != 0 {
		t.Errorf("dewar restart: exit status %d", code)
	}
	if _, err := os.Readlink("/proc/" + job + "/cwd"); err != nil {
		t.Errorf("the command did not survive the restart: %v", err)
	}
	if code := s.start("kill", "--now", "t").wait(); code != 0 {
		t.Errorf("dewar kill: exit status %d", code)
	}
	if code := p.wait(); code != 128+9 {
		t.Errorf("exit status %d, want %d: %q", code, 128+9, p.output())
	}
	waitForExit(t, job)
}

func waitForExit(t *testing.T, pid string) {
	t.Helper()
	n, err := strconv.Atoi(pid)
	if err != nil {
		t.Fatal(err)
	}
	wait.Until(t, "process "+pid+" to exit", func() bool {
		stat, err := proc.ReadStat(n)
		return err != nil || stat.Dead()
	})
}

// textBetween returns the text between two markers.
func textBetween(text, after, before string) string {
	_, text, _ = strings.Cut(text, after)
	text, _, _ = strings.Cut(text, before)
	return text
}
