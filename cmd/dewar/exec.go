package main

import (
	"errors"
	"fmt"
	"os"

	"github.com/spf13/cobra"

	"github.com/dewarhq/dewar/internal/cli/enter"
	"github.com/dewarhq/dewar/internal/launch"
	"github.com/dewarhq/dewar/observer"
	"github.com/dewarhq/dewar/sandbox/container"
	"github.com/dewarhq/dewar/sandbox/userns"
	"github.com/dewarhq/dewar/supervisor/network"
	"github.com/dewarhq/dewar/task"
)

func (a *app) execCommand() *cobra.Command {
	c := &cobra.Command{
		Use:   "exec TASK [PROCESS] -- CMD…",
		Short: "Run a command in the environment of a process",
		Long: `Exec runs a command like a process of a task: as its user, with its directory,
environment, umask and limits, in its control group and its isolation. PROCESS may
be left out if only one is running. On a terminal the command gets a terminal of
its own.

The command is not a run of the task: its end ends nothing, and it is not restarted.
It counts towards the limits of the process, and is killed with the control group of
the process when that run is removed or the task ends. It is also killed when dewar
exec dies; in a task without control groups, only then.

Exec gives you no rights that you do not have: only root can enter tasks of other
users. A task with isolation is entered only by the user who started it.

Exit status: the command's, or 128 and the number of the signal that ended it; 5
if nothing runs there; 100 and 111 as everywhere.`,
		Args: func(c *cobra.Command, args []string) error {
			if at := c.ArgsLenAtDash(); at < 1 || at > 2 || len(args) <= at {
				return errors.New("exec wants TASK [PROCESS] -- CMD…; see dewar help exec")
			}
			return nil
		},
		RunE: func(c *cobra.Command, args []string) error {
			at := c.ArgsLenAtDash()
			process := ""
			if at == 2 {
				process = args[1]
			}
			return a.exec(args[0], process, args[at:])
		},
	}
	return c
}

func (a *app) exec(id, process string, args []string) error {
	v, err := a.viewActive(id)
	if err != nil {
		return err
	}
	if err := a.mayEnter(v, process); err != nil {
		return err
	}
	place, err := enter.Find(v, process)
	if errors.As(err, &enter.NotRunning{}) || errors.As(err, &enter.NotYours{}) {
		return held(err)
	}
	if err != nil {
		return err
	}
	out, ok := a.out.(*os.File)
	errOut, ok2 := a.err.(*os.File)
	if !ok || !ok2 {
		return errors.New("run a command: our own output is no file")
	}
	status, err := place.Execute(args, enter.Stdio{In: a.in, Out: out, Err: errOut}, a.containerProgram())
	if err != nil {
		return err
	}
	if status == 128+9 && place.Over() {
		a.note("the command was killed: run %d of %s has ended", place.Run.Run, place.Run.Process)
	}
	return silent(status)
}

// mayEnter returns an error if no command can be run in the task or process.
func (a *app) mayEnter(v *observer.View, process string) error {
	if err := over(v); err != nil {
		return held(err)
	}
	if process != "" {
		if err := knows(v, process); err != nil {
			return misuse(err)
		}
	}
	if v.State.Pause != nil {
		return held(fmt.Errorf("task %s is paused, and a command in it would be frozen, too: dewar unpause %s", v.ID, v.ID))
	}
	return nil
}

// containerProgram returns the path at which dewar-container is expected.
func (a *app) containerProgram() string {
	p, err := a.programs()
	if err != nil {
		return container.Program
	}
	return container.Find(p.Supervisor)
}

// checkIsolation returns an error if the task needs isolation that is not available on this
// machine.
func checkIsolation(t task.Task, p launch.Programs) error {
	if !t.Isolation.Walled() {
		return nil
	}
	if err := container.AvailableFor(&t, container.Find(p.Supervisor)); err != nil {
		return misuse(err)
	}
	if t.PrivateNetwork() {
		if _, err := network.Check(); err != nil {
			return misuse(fmt.Errorf("give the task a private network: %w", err))
		}
	}
	if os.Geteuid() != 0 {
		if err := userns.CheckOuter(); err != nil {
			return misuse(fmt.Errorf("isolate a task: %w", err))
		}
	}
	return nil
}
