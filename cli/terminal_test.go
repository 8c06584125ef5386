package cli

import (
	"bytes"
	"fmt"
	"io"
	"os"
	"os/exec"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/charmbracelet/x/vt"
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
	screens strings.Builder // the screen after each read; a live view writes only the cells that change
	changed chan struct{}   // capacity 1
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
	screen := vt.NewEmulator(80, 24)
	defer screen.Close()
	go t.replyToQueries(screen)
	b := make([]byte, 4096)
	for {
		n, err := t.master.Read(b)
		screen.Write(b[:n])
		t.mu.Lock()
		t.buf.Write(b[:n])
		t.screens.WriteString(screen.String() + "\n")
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

// replyToQueries passes the terminal's replies to the program, with the delay of a remote login.
func (t *terminal) replyToQueries(screen io.Reader) {
	const latency = 50 * time.Millisecond
	replies := make(chan []byte, 100)
	defer close(replies)
	go func() {
		for reply := range replies {
			time.Sleep(latency)
			t.master.Write(reply)
		}
	}()
	for {
		b := make([]byte, 256)
		n, err := screen.Read(b)
		if err != nil {
			return
		}
		replies <- b[:n]
	}
}

// hasShown reports whether the program has written text, or has had it on the screen.
func (t *terminal) hasShown(text string) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return strings.Contains(t.buf.String(), text) || strings.Contains(t.screens.String(), text)
}

func (t *terminal) output() string {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.buf.String()
}

// waitForOutput waits until the program has shown text.
func (t *terminal) waitForOutput(text string) {
	t.t.Helper()
	deadline := time.After(wait.DefaultTimeout)
	for !t.hasShown(text) {
		select {
		case <-t.changed:
		case <-t.done:
			if !t.hasShown(text) {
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

// isRawMode reports whether the terminal is in raw mode.
func isRawMode(t *testing.T, p *terminal) bool {
	t.Helper()
	modes, err := unix.IoctlGetTermios(int(p.master.Fd()), unix.TCGETS)
	if err != nil {
		t.Fatal(err)
	}
	return modes.Lflag&(unix.ICANON|unix.ECHO|unix.ISIG) != unix.ICANON|unix.ECHO|unix.ISIG
}
