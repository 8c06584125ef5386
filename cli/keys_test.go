package cli

import (
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/dewarhq/dewar/host/cmdio"
	"github.com/dewarhq/dewar/test/support/needs"
)

const twoServers = `
processes:
  - {name: first, cmdline: "echo one says run $DEWAR_RUN; exec sleep 1000"}
  - {name: second, cmdline: "echo two says run $DEWAR_RUN; exec sleep 1000"}
`

// TestLiveKeys reads the log of a process in the live tree, restarts and stops it, and detaches.
func TestLiveKeys(t *testing.T) {
	needs.AnyUser(t)
	s := newShell(t)
	p := s.start("run", "--task-id", "keys", s.writeTaskFile(twoServers))
	t.Cleanup(func() { s.start("kill", "--now", "keys").wait() })
	p.waitForOutput("two says run 0")
	p.send("\x1b[200~d\x1b[201~?") // pasted text does not detach
	p.waitForOutput("like \"dewar restart\"")
	p.send("x\x1b[B\x1b[B\r") // down twice
	p.waitForOutput("log of second")
	p.waitForOutput("| two says run 0")
	p.send("r")
	p.waitForOutput("restart second?")
	p.send("y")
	p.waitForOutput("restart of second requested")
	p.waitForOutput("| two says run 1")
	p.send("q")
	p.waitForOutput("└─>")
	p.send("sy")
	p.waitForOutput("stop of second requested")
	p.waitForOutput("held: stopped by")
	p.send("d")
	if code := p.wait(); code != 0 {
		t.Errorf("exit status %d", code)
	}
	p.waitForOutput("detached from task keys")
	if isRawMode(t, p) {
		t.Error("the terminal is still raw")
	}
	status := s.start("status", "keys")
	status.wait()
	if !strings.Contains(status.output(), "ACTIVE") || !strings.Contains(status.output(), "held: stopped by") {
		t.Errorf("status after detaching:\n%s", status.output())
	}
}

// Detaching immediately after Ctrl-C must not lose the stop request.
func TestInterruptThenDetach(t *testing.T) {
	needs.AnyUser(t)
	s := newShell(t)
	p := s.start("run", "--task-id", "left", s.writeTaskFile(twoServers))
	p.waitForOutput("two says run 0")
	p.send("\x03d")
	if code := p.wait(); code != 0 {
		t.Errorf("exit status %d", code)
	}
	if code := s.start("wait", "left").wait(); code != cmdio.ExitKilled {
		t.Errorf("dewar wait: exit status %d, want %d", code, cmdio.ExitKilled)
	}
}

// TestTerminalAfterSignals checks that live views restore the terminal on catchable signals.
func TestTerminalAfterSignals(t *testing.T) {
	needs.AnyUser(t)
	s := newShell(t)
	if code := s.start("run", "--detach", "--task-id", "signals", s.writeTaskFile(twoServers)).wait(); code != 0 {
		t.Fatalf("dewar run --detach: exit status %d", code)
	}
	t.Cleanup(func() { s.start("kill", "--now", "signals").wait() })
	for _, c := range []struct {
		args []string
		sig  syscall.Signal
		code int
	}{
		{[]string{"top"}, syscall.SIGINT, 0},
		{[]string{"top"}, syscall.SIGTERM, 0},
		{[]string{"top"}, syscall.SIGQUIT, 2}, // Go's exit status after a stack dump
		{[]string{"run", "--task-id", "signals", filepath.Join(s.dir, "task.yaml")}, syscall.SIGQUIT, 2},
		{[]string{"run", "--task-id", "signals", filepath.Join(s.dir, "task.yaml")}, syscall.SIGABRT, 2},
	} {
		p := s.start(c.args...)
		p.waitForOutput("? help")
		if !isRawMode(t, p) {
			t.Fatalf("dewar %s did not enable raw mode", c.args[0])
		}
		if err := p.cmd.Process.Signal(c.sig); err != nil {
			t.Fatal(err)
		}
		if code := p.wait(); code != c.code || isRawMode(t, p) {
			t.Errorf("dewar %s after %v: exit status %d, raw: %v", c.args[0], c.sig, code, isRawMode(t, p))
		}
		if text := p.output(); strings.LastIndex(text, "\x1b[?25h") < strings.LastIndex(text, "\x1b[?25l") {
			t.Errorf("dewar %s after %v: the cursor is hidden", c.args[0], c.sig)
		}
	}
}
