package enter

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"os/signal"
	"runtime"
	"slices"
	"strings"
	"sync"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
	"golang.org/x/term"

	"github.com/dewarhq/dewar/sandbox/container"
	"github.com/dewarhq/dewar/supervisor/shim"
)

// Stdio are the caller's three streams.
type Stdio struct{ In, Out, Err *os.File }

// interactive reports whether input and output are a terminal: then the command gets
// one, too.
func (s Stdio) interactive() bool {
	return term.IsTerminal(int(s.In.Fd())) && term.IsTerminal(int(s.Out.Fd()))
}

// forwarded are the signals that are passed on to the command.
var forwarded = []os.Signal{unix.SIGINT, unix.SIGTERM, unix.SIGHUP, unix.SIGQUIT, unix.SIGUSR1, unix.SIGUSR2}

// Execute runs args in this environment and waits for the end. status is the exit
// status, or 128 plus the number of the signal that ended the command. The error says
// why the command was not executed. containerProgram is the path of dewar-container,
// which is only used for isolated processes.
func (p Place) Execute(args []string, stdio Stdio, containerProgram string) (status int, err error) {
	// The kernel kills the command when the thread that forked it ends.
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	signals := make(chan os.Signal, 8)
	signal.Notify(signals, forwarded...)
	defer signal.Stop(signals)

	c := &command{place: p, stdio: stdio}
	if stdio.interactive() {
		if c.pty, err = openPty(p.UID); err != nil {
			return 0, err
		}
		defer c.pty.close()
	}
	if p.Isolated {
		err = c.startIsolated(args, containerProgram)
	} else {
		err = c.start(args)
	}
	if err != nil {
		return 0, err
	}
	return c.wait(signals)
}

// command is a started command.
type command struct {
	place Place
	stdio Stdio
	pty   *pty // nil: it uses the caller's streams
	cmd   *exec.Cmd
}

// prepare sets the command's streams and gives it a session of its own.
func (c *command) prepare(ctty bool) {
	c.cmd.Stdin, c.cmd.Stdout, c.cmd.Stderr = c.stdio.In, c.stdio.Out, c.stdio.Err
	c.cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true, Pdeathsig: unix.SIGKILL}
	if c.pty != nil {
		c.cmd.Stdin, c.cmd.Stdout, c.cmd.Stderr = c.pty.slave, c.pty.slave, c.pty.slave
		c.cmd.SysProcAttr.Setctty = ctty
	}
}

// startIsolated starts the command through dewar-container, which also makes the
// terminal the command's controlling one.
func (c *command) startIsolated(args []string, program string) error {
	if err := container.Installed(program); err != nil {
		return err
	}
	c.cmd = exec.Command(program, append([]string{"enter", c.place.RunDir, "--"}, args...)...)
	secrets, err := c.openSecrets()
	if err != nil {
		return err
	}
	defer closeAll(c.cmd.ExtraFiles)
	c.cmd.Env = append(os.Environ(), secrets...)
	c.prepare(false)
	return c.cmd.Start()
}

// openSecrets returns the variables of the run's secrets. Those that are files in memory
// are added to the files that the command inherits.
func (c *command) openSecrets() ([]string, error) {
	const first = 3 // number of the first of ExtraFiles in the command
	env, files, err := c.place.secrets.SecretEnv(first + len(c.cmd.ExtraFiles))
	for _, fd := range files {
		c.cmd.ExtraFiles = append(c.cmd.ExtraFiles, os.NewFile(uintptr(fd), "secret"))
	}
	return env, err
}

func closeAll(files []*os.File) {
	for _, f := range files {
		f.Close()
	}
}

// start executes the step, sends it the order, and waits until the command was
// executed or failed.
func (c *command) start(args []string) error {
	orderOut, orderIn, err1 := os.Pipe()
	wordOut, wordIn, err2 := os.Pipe()
	if err := errors.Join(err1, err2); err != nil {
		return fmt.Errorf("start the command: %w", err)
	}
	defer wordOut.Close()
	c.cmd = exec.Command("/proc/self/exe", StepName)
	c.cmd.Args[0] = "dewar"
	c.cmd.ExtraFiles = []*os.File{orderOut, wordIn}
	secrets, err := c.openSecrets()
	if err == nil {
		c.prepare(true)
		err = c.cmd.Start()
	}
	closeAll(c.cmd.ExtraFiles)
	if err != nil {
		orderIn.Close()
		return fmt.Errorf("start the command: %w", err)
	}
	o := stepRequest{Place: c.place, Args: args, Parent: os.Getpid(), Secrets: len(c.cmd.ExtraFiles) - ownFiles}
	o.Env = slices.Concat(o.Env, secrets)
	if termType := os.Getenv("TERM"); c.pty != nil && termType != "" {
		o.Env = append(withoutTerm(o.Env), "TERM="+termType)
	}
	err = json.NewEncoder(orderIn).Encode(o)
	err = errors.Join(err, orderIn.Close())
	said, readErr := io.ReadAll(io.LimitReader(wordOut, 1<<16))
	switch sentence, failed := strings.CutPrefix(strings.TrimPrefix(string(said), "R"), "E"); {
	case failed:
		err = errors.New(sentence)
	case string(said) == "R":
		return nil
	default:
		err = errors.Join(errors.New("the step before the command ended without a word: a limit of the task, or its end, has ended it"), err, readErr)
	}
	c.cmd.Wait() // the error was already read from the pipe
	return fmt.Errorf("run %s in the place of %s: %w", args[0], c.place.Run.Process, err)
}

func withoutTerm(env []string) []string {
	var out []string
	for _, e := range env {
		if !strings.HasPrefix(e, "TERM=") {
			out = append(out, e)
		}
	}
	return out
}

// wait waits for the command to end and passes signals on to it.
func (c *command) wait(signals <-chan os.Signal) (int, error) {
	done := make(chan struct{})
	var owned sync.WaitGroup
	owned.Go(func() {
		for {
			select {
			case <-done:
				return
			case s := <-signals:
				_ = unix.Kill(-c.cmd.Process.Pid, s.(syscall.Signal)) // it may have just ended
			}
		}
	})
	var restore func()
	if c.pty != nil {
		restore = c.pty.relay(c.stdio)
	}
	err := c.cmd.Wait()
	close(done)
	owned.Wait()
	if restore != nil {
		restore()
	}
	if exit := (*exec.ExitError)(nil); err != nil && !errors.As(err, &exit) {
		return 0, fmt.Errorf("wait for the command: %w", err)
	}
	if how := c.cmd.ProcessState.Sys().(syscall.WaitStatus); how.Signaled() {
		return 128 + int(how.Signal()), nil
	}
	return c.cmd.ProcessState.ExitCode(), nil
}

// killSpread limits the time between the ends of two processes that one KILL of their group
// has hit.
const killSpread = time.Second

// Over reports whether the run in whose environment the command ran has ended. It
// waits briefly, because the processes of a killed group do not end at the same time.
func (p Place) Over() bool {
	fd, err := unix.PidfdOpen(p.Main, 0)
	if err != nil { // the process is gone, or the kernel is older than 5.3 and has no pidfd_open
		return !shim.Alive(p.Main, p.Start)
	}
	defer unix.Close(fd)
	for end := time.Now().Add(killSpread); shim.Alive(p.Main, p.Start); {
		left := time.Until(end)
		if left <= 0 {
			return false
		}
		wait := unix.NsecToTimespec(int64(left))
		if _, err := unix.Ppoll([]unix.PollFd{{Fd: int32(fd), Events: unix.POLLIN}}, &wait, nil); err != nil && !errors.Is(err, unix.EINTR) {
			return false
		}
	}
	return true
}
