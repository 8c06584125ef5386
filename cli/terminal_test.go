package cli

import (
	"bytes"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/dewarhq/dewar/test/support/wait"
)

// terminal is a program running on its own pseudo-terminal.
type terminal struct {
	t      *testing.T
	cmd    *exec.Cmd
	master *os.File
	done   chan struct{} // closed at the end of the output

	mu      sync.Mutex
	buf     bytes.Buffer
	changed chan struct{} // capacity 1
}

// startOnTerminal starts a program on a terminal with 24 lines and 80 columns.
func startOnTerminal(t *testing.T, env []string, args ...string) *terminal {
	t.Helper()
	master, slave := openPTY(t)
	cmd := exec.Command(args[0], args[1:]...)
	cmd.Env = append(os.Environ(), env...)
	cmd.Stdin, cmd.Stdout, cmd.Stderr = slave, slave, slave
	cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true, Setctty: true}
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	slave.Close()
	p := &terminal{t: t, cmd: cmd, master: master, done: make(chan struct{}), changed: make(chan struct{}, 1)}
	go p.readOutput()
	t.Cleanup(func() {
		if p.cmd.ProcessState == nil {
			p.cmd.Process.Kill()
			p.cmd.Wait()
		}
		p.master.Close()
		<-p.done
	})
	return p
}

func openPTY(t *testing.T) (master, slave *os.File) {
	t.Helper()
	fd, err := unix.Open("/dev/ptmx", unix.O_RDWR|unix.O_NOCTTY|unix.O_CLOEXEC|unix.O_NONBLOCK, 0)
	if err != nil {
		t.Fatal(err)
	}
	master = os.NewFile(uintptr(fd), "ptmx")
	if err := unix.IoctlSetPointerInt(fd, unix.TIOCSPTLCK, 0); err != nil {
		t.Fatal(err)
	}
	n, err := unix.IoctlGetInt(fd, unix.TIOCGPTN)
	if err != nil {
		t.Fatal(err)
	}
	slave, err = os.OpenFile(fmt.Sprintf("/dev/pts/%d", n), os.O_RDWR|unix.O_NOCTTY, 0)
	if err != nil {
		t.Fatal(err)
	}
	if err := unix.IoctlSetWinsize(int(slave.Fd()), unix.TIOCSWINSZ, &unix.Winsize{Row: 24, Col: 80}); err != nil {
		t.Fatal(err)
	}
	return master, slave
}

func (t *terminal) readOutput() {
	defer close(t.done)
	b := make([]byte, 4096)
	for {
		n, err := t.master.Read(b)
		t.mu.Lock()
		t.buf.Write(b[:n])
		t.mu.Unlock()
		select {
		case t.changed <- struct{}{}:
		default:
		}
		if err != nil { // EIO: no process has the terminal open any more
			return
		}
	}
}

func (t *terminal) output() string {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.buf.String()
}

// waitForOutput waits until the program has written text.
func (t *terminal) waitForOutput(text string) {
	t.t.Helper()
	deadline := time.After(wait.DefaultTimeout)
	for !strings.Contains(t.output(), text) {
		select {
		case <-t.changed:
		case <-t.done:
			if !strings.Contains(t.output(), text) {
				t.t.Fatalf("program exited without writing %q; output:\n%q", text, t.output())
			}
		case <-deadline:
			t.t.Fatalf("timed out waiting for %q; output:\n%q", text, t.output())
		}
	}
}

// send sends input to the program.
func (t *terminal) send(keys string) {
	t.t.Helper()
	if _, err := t.master.WriteString(keys); err != nil {
		t.t.Fatal(err)
	}
}

// wait waits for the program to exit and returns its exit status.
func (t *terminal) wait() int {
	t.t.Helper()
	timer := time.AfterFunc(wait.DefaultTimeout, func() { t.cmd.Process.Kill() })
	defer timer.Stop()
	<-t.done
	if err := t.cmd.Wait(); err != nil && t.cmd.ProcessState == nil {
		t.t.Fatal(err)
	}
	return t.cmd.ProcessState.ExitCode()
}

// assertNoQueries fails the test if the program queried the terminal. It would discard
// user input while waiting for the response, or the response would reach the shell
// afterwards.
func (t *terminal) assertNoQueries() {
	t.t.Helper()
	for name, query := range map[string]string{
		"background color": "\x1b]11;?", "foreground color": "\x1b]10;?",
		"cursor position": "\x1b[6n", "device attributes": "\x1b[c",
	} {
		if strings.Contains(t.output(), query) {
			t.t.Errorf("program queried the terminal's %s:\n%q", name, t.output())
		}
	}
}

// isRawMode reports whether the terminal is in raw mode.
func isRawMode(t *testing.T, p *terminal) bool {
	t.Helper()
	modes, err := unix.IoctlGetTermios(int(p.master.Fd()), unix.TCGETS)
	if err != nil {
		t.Fatal(err)
	}
	return modes.Lflag&(unix.ICANON|unix.ECHO|unix.ISIG) != unix.ICANON|unix.ECHO|unix.ISIG
}
