package cli

import (
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/charmbracelet/x/ansi"

	"github.com/dewarhq/dewar/host/cmdio"
	"github.com/dewarhq/dewar/test/support/needs"
	"github.com/dewarhq/dewar/test/support/programs"
)

func TestCommandsDoNotQueryTerminal(t *testing.T) {
	needs.AnyUser(t)
	s := newShell(t)
	for _, args := range [][]string{{"version"}, {"status"}, {"help"}} {
		p := s.start(args...)
		if code := p.wait(); code != 0 {
			t.Errorf("dewar %v: exit status %d", args, code)
		}
		if strings.Contains(p.output(), "\x1b") {
			t.Errorf("dewar %v writes escape sequences: %q", args, p.output())
		}
	}
}

// A live view queries the terminal. Even if the task is over before the replies arrive, they must not
// become input of the shell.
func TestShortRunLeavesNoReplies(t *testing.T) {
	needs.AnyUser(t)
	s := newShell(t)
	const script = `"$0" run "$1"; stty -icanon min 0 time 5; echo "left over: $(wc -c) bytes"`
	file := s.writeTaskFile(`processes: [{name: main, cmdline: "true"}]`)
	p := startOnTerminal(t, s.env, "sh", "-c", script, programs.Path(t, "dewar"), file)
	p.wait()
	if !p.hasShown("1 of 1 done") || !p.hasShown("left over: 0 bytes") {
		t.Errorf("got %q", p.output())
	}
}

func TestNoColor(t *testing.T) {
	needs.AnyUser(t)
	s := newShell(t)
	s.env = append(s.env, "NO_COLOR=yes")
	file := s.writeTaskFile(`processes: [{name: main, cmdline: "echo text; exit 1"}]`)
	for _, args := range [][]string{{"run", file}, {"logs", "main"}, {"status"}} {
		p := s.start(args...)
		p.wait()
		if !p.hasShown("main") || regexp.MustCompile(`\x1b\[[0-9;]*[1-9]m`).MatchString(p.output()) {
			t.Errorf("dewar %s: got %q", args[0], p.output())
		}
	}
}

func TestLiveTree(t *testing.T) {
	needs.AnyUser(t)
	s := newShell(t)
	p := s.start("run", "--task-id", "tree", s.writeTaskFile(`
processes:
  - {name: migrate, cmdline: "echo done"}
  - {name: talk, cmdline: "echo written to the console", logger: {destination: console}}
  - {name: wait, cmdline: "echo a line in its log; until test -e go; do sleep 0.05; done"}
constraints: [{order: [migrate, talk, wait]}]
`))
	p.waitForOutput("written to the console")
	p.waitForOutput("^C stop task")
	p.waitForOutput("RUNNING")
	p.waitForOutput("a line in its log")
	if err := os.WriteFile(filepath.Join(s.dir, "tasks/tree/sandbox/go"), nil, 0o644); err != nil {
		t.Fatal(err)
	}
	if code := p.wait(); code != 0 {
		t.Errorf("exit status %d", code)
	}
	for _, want := range []string{"3 of 3 done", "all processes finished", "migrate", "talk", "wait"} {
		if !p.hasShown(want) {
			t.Errorf("output lacks %q: %q", want, p.output())
		}
	}
}

func TestInterruptOnce(t *testing.T) {
	needs.AnyUser(t)
	s := newShell(t)
	p := s.start("run", "--task-id", "once", s.writeTaskFile(`
processes:
  - {name: main, cmdline: "trap '' TERM; echo deaf; until test -e go; do sleep 0.02; done", stop_timeout: 50}
  - {name: last, cmdline: "echo bye", final: true}
`))
	p.waitForOutput("deaf") // it ignores TERM from now on
	p.send("\x03")
	p.waitForOutput("^C again to kill")
	p.waitForOutput("CLEANING")
	if err := os.WriteFile(filepath.Join(s.dir, "tasks/once/sandbox/go"), nil, 0o644); err != nil {
		t.Fatal(err)
	}
	if code := p.wait(); code != cmdio.ExitKilled {
		t.Errorf("exit status %d, want %d", code, cmdio.ExitKilled)
	}
	if _, err := os.Stat(filepath.Join(s.dir, "tasks/once/sandbox/.logs/last/0/stdout")); err != nil {
		t.Errorf("the finalizer did not run: %v", err)
	}
}

func TestInterruptTwice(t *testing.T) {
	needs.AnyUser(t)
	s := newShell(t)
	p := s.start("run", "--task-id", "twice", s.writeTaskFile(`
processes:
  - {name: main, cmdline: "trap '' TERM; echo deaf; while :; do sleep 1; done", stop_timeout: 50}
`))
	p.waitForOutput("deaf") // it ignores TERM from now on
	p.send("\x03")
	p.waitForOutput("^C again to kill")
	p.send("\x03")
	if code := p.wait(); code != cmdio.ExitKilled {
		t.Errorf("exit status %d, want %d", code, cmdio.ExitKilled)
	}
}

// Until the kernel has hung up a terminal that was closed, reading it fails with EIO. The master
// of a closed slave does that permanently.
func TestViewOutlastsClosedTerminal(t *testing.T) {
	needs.AnyUser(t)
	s := newShell(t)
	closed, slave := openPTY(t)
	defer closed.Close()
	slave.Close()
	master, screen := openPTY(t)
	defer master.Close()
	defer screen.Close()
	go io.Copy(io.Discard, master)
	cmd := exec.Command(programs.Path(t, "dewar"), "run", s.writeTaskFile(`processes: [{name: main, cmdline: "true"}]`))
	cmd.Env = append(os.Environ(), s.env...)
	cmd.Stdin, cmd.Stdout, cmd.Stderr = closed, screen, screen
	if err := cmd.Run(); err != nil {
		t.Errorf("dewar run: %v", err)
	}
}

// Closing the terminal stops the task.
func TestHangup(t *testing.T) {
	needs.AnyUser(t)
	s := newShell(t)
	p := s.start("run", "--task-id", "hup", s.writeTaskFile(`
processes: [{name: main, cmdline: "echo here; exec sleep 100"}]
`))
	p.waitForOutput("RUNNING")
	if err := p.master.Close(); err != nil {
		t.Fatal(err)
	}
	if code := p.wait(); code != cmdio.ExitKilled {
		t.Errorf("exit status %d, want %d", code, cmdio.ExitKilled)
	}
}

// Even if a task has more processes than the terminal has lines, its name, progress
// and result are shown.
func TestMoreProcessesThanLines(t *testing.T) {
	needs.AnyUser(t)
	s := newShell(t)
	text := "processes:\n  - {name: broken, cmdline: 'until test -e go; do sleep 0.02; done; exit 3'}\n"
	for i := range 60 {
		text += fmt.Sprintf("  - {name: p%d, cmdline: 'true'}\n", i)
	}
	p := s.start("run", "--task-id", "crowd", s.writeTaskFile(text+"max_concurrency: 3\n"))
	p.waitForOutput("crowd")
	p.waitForOutput("60 of 61 done")
	if err := os.WriteFile(filepath.Join(s.dir, "tasks/crowd/sandbox/go"), nil, 0o644); err != nil {
		t.Fatal(err)
	}
	p.waitForOutput("61 of 61 done")
	if code := p.wait(); code != cmdio.ExitFailed {
		t.Errorf("exit status %d", code)
	}
	for _, want := range []string{"FAILED", "broken", " more: "} {
		if !p.hasShown(want) {
			t.Errorf("output lacks %q", want)
		}
	}
}

// On a terminal, failing tasks are red and their causes fit its width.
func TestStatusOnTerminal(t *testing.T) {
	needs.AnyUser(t)
	s := newShell(t)
	if code := s.start("run", "--task-id", "broken", s.writeTaskFile("processes: [{name: fetch-the-settings-of-all-services, cmdline: exit 7}]")).wait(); code != cmdio.ExitFailed {
		t.Fatalf("exit status %d", code)
	}
	p := s.start("status")
	if code := p.wait(); code != 0 {
		t.Errorf("exit status %d", code)
	}
	if !strings.Contains(p.output(), "\x1b[31mbroken ") || !strings.Contains(p.output(), "exited with status 7 after ") {
		t.Errorf("got %q, want a red row with the whole cause", p.output())
	}
	for line := range strings.Lines(ansi.Strip(p.output())) {
		if width := ansi.StringWidth(strings.TrimRight(line, "\r\n")); width > 80 {
			t.Errorf("line is %d columns wide, want at most 80: %q", width, line)
		}
	}
}
