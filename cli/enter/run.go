package enter

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"sync"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
	"golang.org/x/term"

	"github.com/dewarhq/dewar/cli/cmdutil"
	"github.com/dewarhq/dewar/internal/proc"
	"github.com/dewarhq/dewar/sandbox/container"
	"github.com/dewarhq/dewar/shim/client"
	"github.com/dewarhq/dewar/shim/spawn"
)

// Stdio holds the caller's standard streams.
type Stdio struct{ In, Out, Err *os.File }

// interactive reports whether input and output are terminals, in which case the command gets a
// pty.
func (s Stdio) interactive() bool {
	return term.IsTerminal(int(s.In.Fd())) && term.IsTerminal(int(s.Out.Fd()))
}

// forwardedSignals returns the signals that are relayed to the command.
func forwardedSignals() []os.Signal {
	return cmdutil.WithHangup(unix.SIGINT, unix.SIGTERM, unix.SIGQUIT, unix.SIGUSR1, unix.SIGUSR2)
}

// Execute runs args in this environment and waits for the command to exit. status is its exit
// status, or 128 plus the number of the signal that killed it. An error means that the command
// could not be executed. containerProgram is the path of dewar-container, which is used only
// for isolated processes.
func (p Place) Execute(args []string, stdio Stdio, containerProgram string) (status int, err error) {
	// The kernel kills the command when the thread that forked it exits.
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	signals := make(chan os.Signal, 8)
	signal.Notify(signals, forwardedSignals()...)
	defer signal.Stop(signals)

	c := &command{place: p, stdio: stdio}
	if p.view.HasPIDNamespace() {
		c.namespaces, err = p.openShimNamespaces()
		if err != nil {
			return 0, err
		}
		defer c.namespaces.close()
	}
	if stdio.interactive() {
		c.pty, err = openPTY(p.UID, stdio.Out)
		if err != nil {
			return 0, err
		}
		defer c.pty.close()
	}
	if p.Isolated {
		err = c.startIsolated(args, containerProgram)
	} else {
		err = c.startStep(p, args)
	}
	if err == nil {
		status, err = c.wait(signals)
	}
	signal.Stop(signals)
	var timeout <-chan time.Time
	if slices.Contains(forwardedSignals(), os.Signal(unix.Signal(status-signalBase))) {
		timeout = time.After(interruptedFlushTimeout)
	}
	return status, errors.Join(err, c.flushOutput(timeout))
}

// signalBase is added to the number of a signal to form an exit status.
const signalBase = 128

// interruptedFlushTimeout limits the wait for the reader of the output after a signal has ended the
// command. Whoever has sent the signal may no longer be reading.
const interruptedFlushTimeout = time.Second

// command is a started command.
type command struct {
	place Place
	stdio Stdio
	pty   *pty // nil if the command uses the caller's streams
	pipes []*outputPipe
	cmd   *exec.Cmd

	namespaces *shimNamespaces // nil if the shim is in the caller's PID namespace
}

// start sets the command's streams and starts it in a new session.
func (c *command) start() error {
	c.cmd.Stdin = c.stdio.In
	c.cmd.Stdout = c.stdio.Out
	c.cmd.Stderr = c.stdio.Err
	c.cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true, Pdeathsig: unix.SIGKILL}
	if c.pty != nil {
		c.cmd.Stdin = c.pty.slave
		c.cmd.Stdout = c.pty.slave
		c.cmd.Stderr = c.pty.slave
		c.cmd.SysProcAttr.Setctty = !c.place.Isolated
	} else if c.place.Isolated {
		if err := c.pipeOutput(); err != nil {
			return err
		}
	}
	if c.namespaces != nil {
		return c.namespaces.start(c.cmd)
	}
	return c.cmd.Start()
}

// startIsolated starts the command through dewar-container, which also makes the
// terminal the command's controlling one.
func (c *command) startIsolated(args []string, program string) error {
	if err := container.Installed(program); err != nil {
		return err
	}
	runDir, err := filepath.Abs(c.place.RunDir)
	if err != nil {
		return err
	}
	argv := append([]string{program, "enter", runDir, "--"}, args...)
	if c.namespaces != nil { // the step sets the parent-death signal
		asRoot := Place{Run: c.place.Run, Start: c.place.Start, Env: os.Environ(), Cwd: "/", User: "root", Umask: 0o022}
		asRoot.NewKeyring = c.place.NewKeyring
		return c.startStep(asRoot, argv)
	}
	c.cmd = exec.Command(argv[0], argv[1:]...)
	secrets, err := c.openSecrets()
	if err != nil {
		return err
	}
	defer closeAll(c.cmd.ExtraFiles)
	c.cmd.Env = append(os.Environ(), secrets...)
	if c.place.NewKeyring {
		proc.JoinNewKeyring() // Execute has locked the thread
	}
	return c.start()
}

// openSecrets returns the environment variables for the run's secrets. Secrets held in memory
// files are added to the files that the command inherits.
func (c *command) openSecrets() ([]string, error) {
	const first = 3 // descriptor of ExtraFiles[0] in the child
	env, files, err := spawn.SecretEnv(&c.place.secrets, first+len(c.cmd.ExtraFiles))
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

// startStep launches the step, sends it the request, and waits until it has executed args in place
// or failed.
func (c *command) startStep(place Place, args []string) error {
	requestR, requestW, requestErr := os.Pipe()
	statusR, statusW, statusErr := os.Pipe()
	if err := errors.Join(requestErr, statusErr); err != nil {
		return fmt.Errorf("start command: %w", err)
	}
	defer statusR.Close()
	c.cmd = exec.Command("/proc/self/exe", StepName)
	c.cmd.Args[0] = "dewar"
	c.cmd.ExtraFiles = []*os.File{requestR, statusW}
	secrets, err := c.openSecrets()
	if err == nil {
		err = c.start()
	}
	closeAll(c.cmd.ExtraFiles)
	if err != nil {
		requestW.Close()
		return fmt.Errorf("start command: %w", err)
	}
	req := stepRequest{Place: place, Parent: os.Getpid(), Secrets: len(c.cmd.ExtraFiles) - numControlFDs}
	if c.namespaces != nil {
		req.Main = c.place.innerMain
		req.Parent = 0 // invisible; if it has exited, the step fails when it writes its status
	}
	for _, arg := range args {
		req.Args = append(req.Args, []byte(arg))
	}
	req.Env = slices.Concat(req.Env, secrets)
	if termType := os.Getenv("TERM"); c.pty != nil && termType != "" {
		req.Env = append(withoutTerm(req.Env), "TERM="+termType)
	}
	err = json.NewEncoder(requestW).Encode(req)
	err = errors.Join(err, requestW.Close())
	reply, readErr := io.ReadAll(io.LimitReader(statusR, 1<<16))
	switch message, failed := strings.CutPrefix(strings.TrimPrefix(string(reply), "R"), "E"); {
	case failed:
		err = errors.New(message)
	case string(reply) == "R":
		return nil
	default:
		err = errors.Join(errors.New("setup process was killed, either by a task limit or because the task finished"), err, readErr)
	}
	c.cmd.Wait() // the error was already read from the pipe
	return fmt.Errorf("run %s in process %s: %w", args[0], c.place.Run.Process, err)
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

// wait waits for the command to exit and forwards signals to it.
func (c *command) wait(signals <-chan os.Signal) (int, error) {
	ctx, cancel := context.WithCancel(context.Background())
	var wg sync.WaitGroup
	if leader, err := proc.ReadStat(c.cmd.Process.Pid); err == nil && c.place.shim != 0 {
		wg.Go(func() { c.killWithTask(ctx, leader) })
	}
	wg.Go(func() {
		for {
			select {
			case <-ctx.Done():
				return
			case s := <-signals:
				_ = unix.Kill(-c.cmd.Process.Pid, s.(syscall.Signal)) // it may have just exited
			}
		}
	})
	var restore func()
	if c.pty != nil {
		restore = c.pty.relay(c.stdio)
	}
	err := c.cmd.Wait()
	cancel()
	wg.Wait()
	if restore != nil {
		restore()
	}
	if _, exited := errors.AsType[*exec.ExitError](err); err != nil && !exited {
		return 0, fmt.Errorf("wait for command: %w", err)
	}
	if status := c.cmd.ProcessState.Sys().(syscall.WaitStatus); status.Signaled() {
		return signalBase + int(status.Signal()), nil
	}
	return c.cmd.ProcessState.ExitCode(), nil
}

// killWithTask kills the command's session when the task's shim exits, unless ctx is done first.
func (c *command) killWithTask(ctx context.Context, leader proc.Stat) {
	if client.WaitForExit(ctx, c.place.shim) != nil {
		return
	}
	const killTimeout = 10 * time.Second
	killCtx, cancel := context.WithTimeout(context.Background(), killTimeout) // ctx ends with the leader
	defer cancel()
	_ = client.KillSession(killCtx, leader) // a task that waits for a survivor names it
}

// cgroupKillSkew bounds the time between the exits of two processes killed by the same cgroup
// kill.
const cgroupKillSkew = time.Second

// RunExited reports whether the run that the command entered has exited. It waits briefly, because
// the processes of a killed cgroup do not exit simultaneously.
func (p Place) RunExited() bool {
	ctx, cancel := context.WithTimeout(context.Background(), cgroupKillSkew)
	defer cancel()
	return client.WaitForProcess(ctx, p.Main, p.Start) == nil
}
