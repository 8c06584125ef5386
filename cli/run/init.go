package run

import (
	"context"
	"fmt"
	"os"
	"os/signal"
	"slices"
	"sync"
	"syscall"

	"github.com/dewarhq/dewar/cli/cmdutil"
	"github.com/dewarhq/dewar/host/cmdio"
	"github.com/dewarhq/dewar/host/taskctl"
	"github.com/dewarhq/dewar/internal/proc"
	"github.com/dewarhq/dewar/supervisor/machine"
	"github.com/dewarhq/dewar/task"
)

// defaultMainProcess is the value of --init without a process name. It is not a valid name.
const defaultMainProcess = "*"

// forwardedSignals returns the signals that --init sends on to the main process.
func forwardedSignals() []os.Signal {
	return cmdutil.WithHangup(syscall.SIGUSR1, syscall.SIGUSR2, syscall.SIGWINCH, syscall.SIGALRM, syscall.SIGCONT, syscall.SIGPWR)
}

// stopSignals returns the signals that stop the task. SIGQUIT is the stop signal of images that
// are built on nginx or php-fpm.
func (o *options) stopSignals() []os.Signal {
	if o.mainProcess != "" {
		return []os.Signal{syscall.SIGINT, syscall.SIGTERM, syscall.SIGQUIT}
	}
	signals := cmdutil.WithHangup(syscall.SIGINT, syscall.SIGTERM)
	if os.Getpid() == 1 {
		signals = append(signals, syscall.SIGQUIT)
	}
	return signals
}

// resolveMainProcess checks the value of --init, and replaces defaultMainProcess with a name.
func (o *options) resolveMainProcess(t *task.Task) error {
	if o.mainProcess == defaultMainProcess {
		o.mainProcess = mainProcessOf(t)
	}
	if o.mainProcess == "" || slices.ContainsFunc(t.Processes, func(p task.Process) bool { return p.Name == o.mainProcess && !p.Final }) {
		return nil
	}
	return cmdio.UsageError(fmt.Errorf("invalid --init: task %s has no process %s that is not final", t.Name, task.Quote(o.mainProcess)))
}

// mainProcessOf returns the first process that is neither final nor ephemeral and that no other
// such process depends on.
func mainProcessOf(t *task.Task) string {
	isRequired := func(p *task.Process) bool { return !p.Final && !p.Ephemeral }
	dependencies := make(map[string]bool)
	for i, edges := range t.Edges() {
		for _, e := range edges {
			dependencies[e.Process] = dependencies[e.Process] || isRequired(&t.Processes[i])
		}
	}
	for i := range t.Processes {
		if p := &t.Processes[i]; isRequired(p) && !dependencies[p.Name] {
			return p.Name
		}
	}
	return t.Processes[0].Name
}

// startInit performs the duties of an init process until stop is called: as PID 1 it reaps
// orphans, and with --init it forwards signals.
func (o *options) startInit(ctx context.Context, dir task.Dir) (stop func()) {
	ctx, cancel := context.WithCancel(ctx)
	signals, children := make(chan os.Signal, 16), make(chan os.Signal, 1)
	if o.mainProcess != "" {
		signal.Notify(signals, forwardedSignals()...)
	}
	if os.Getpid() == 1 {
		signal.Notify(children, syscall.SIGCHLD)
		reapChildren()
	}
	var wg sync.WaitGroup
	wg.Go(func() {
		for {
			select {
			case <-ctx.Done():
				return
			case <-children:
				reapChildren()
			case sig := <-signals:
				if err := signalProcess(dir, o.mainProcess, sig.(syscall.Signal)); err != nil {
					o.IO.Logf("dewar: cannot forward %v to %s: %v", sig, o.mainProcess, err)
				}
			}
		}
	})
	return func() {
		cancel()
		wg.Wait()
		signal.Stop(signals)
		signal.Stop(children)
	}
}

// reapChildren reaps every child that has exited. That would steal the exit status from os/exec,
// but a follower needs the status of no child.
func reapChildren() {
	for {
		if pid, err := syscall.Wait4(-1, nil, syscall.WNOHANG, nil); pid <= 0 && err != syscall.EINTR {
			return
		}
	}
}

// signalProcess sends a signal to the main process of a live run, and not to its descendants.
// The signal is dropped if the process is not running.
func signalProcess(dir task.Dir, process string, sig syscall.Signal) error {
	v, err := taskctl.Read(dir)
	if err != nil {
		return err
	}
	run := lastRun(&v.State, process)
	if run == nil || !run.Live() || !proc.Alive(run.Pid, uint64(run.Start)) {
		return nil
	}
	return syscall.Kill(run.Pid, sig)
}

func lastRun(state *machine.State, process string) *machine.Run {
	for i := range state.Processes {
		if p := &state.Processes[i]; p.Name == process {
			return p.Last()
		}
	}
	return nil
}

// exitCode returns the exit status for a finished task. If there is a main process, it returns
// the status of that process's last run, as a shell reports it, unless the run has no status or
// a 0 would hide the task's failure.
func exitCode(state *machine.State, mainProcess string) int {
	const signalBase = 128
	switch run := lastRun(state, mainProcess); {
	case run == nil:
	case run.Signal != 0:
		return signalBase + run.Signal
	case run.Exit != nil && (*run.Exit != 0 || state.State == machine.Killed):
		return *run.Exit
	}
	return cmdio.StateExitCode(state.State)
}
