package manage

import (
	"errors"
	"fmt"
	"os"

	"github.com/spf13/cobra"
	"golang.org/x/sys/unix"

	"github.com/dewarhq/dewar/cli/cmdutil"
	"github.com/dewarhq/dewar/cli/enter"
	"github.com/dewarhq/dewar/cli/tasks"
	"github.com/dewarhq/dewar/taskdir"
)

// exitSIGKILL is the exit status of a command that was killed by SIGKILL.
const exitSIGKILL = 128 + int(unix.SIGKILL)

type execOptions struct {
	Deps
	task    string
	process string // "" selects the only running process
	command []string
}

// NewExecCommand returns "dewar exec".
func NewExecCommand(deps Deps) *cobra.Command {
	return &cobra.Command{
		Use:   "exec TASK [PROCESS] -- CMD...",
		Short: "Run a command in the environment of a process",
		Long: `Run CMD with the user, working directory, environment, umask, limits, cgroup and
isolation of a running process. PROCESS may be omitted if only one is running. On a
terminal, the command gets its own pseudo-terminal.

The command is not restarted, and its exit does not affect the task. It is killed if
"dewar exec" exits, when the task finishes and, with cgroups, when the run is cleaned up.

Only root can enter the tasks of other users,
and only the user who started an isolated task can enter it.

Exit status: the command's status, or 128+N if signal N killed it; 5 if the process is
not running; otherwise 100 or 111.`,
		Example: "  dewar exec web server -- sh",
		Args: func(cmd *cobra.Command, args []string) error {
			if dash := cmd.ArgsLenAtDash(); dash < 1 || dash > 2 || len(args) <= dash {
				return errors.New(`exec requires TASK [PROCESS] -- CMD...; see "dewar help exec"`)
			}
			return nil
		},
		RunE: func(cmd *cobra.Command, args []string) error {
			dash := cmd.ArgsLenAtDash()
			opts := &execOptions{Deps: deps, task: args[0], process: cmdutil.OptionalArg(args[:dash], 1), command: args[dash:]}
			return opts.run()
		},
	}
}

func (o *execOptions) run() error {
	v, err := o.Finder.ViewActive(o.task)
	if err != nil {
		return err
	}
	target, err := findRunning(v, o.process)
	if err != nil {
		return err
	}
	stdout, stdoutIsFile := o.IO.Out.(*os.File)
	stderr, stderrIsFile := o.IO.ErrOut.(*os.File)
	if !stdoutIsFile || !stderrIsFile {
		return errors.New("exec requires stdout and stderr to be files")
	}
	status, err := target.Execute(o.command, enter.Stdio{In: o.IO.In, Out: stdout, Err: stderr}, o.Controller.ContainerProgram())
	if err != nil {
		return err
	}
	if status == exitSIGKILL && target.RunExited() {
		o.IO.Logf("command killed because run %d of %s exited", target.Run.Run, target.Run.Process)
	}
	return cmdutil.SilentExit(status)
}

// findRunning returns a process that is running and not paused. An empty name selects the only one.
func findRunning(v *taskdir.View, process string) (enter.Place, error) {
	if err := tasks.CheckActive(v); err != nil {
		return enter.Place{}, err
	}
	if process != "" {
		if err := tasks.CheckProcess(v, process); err != nil {
			return enter.Place{}, err
		}
	}
	if v.State.Pause != nil {
		return enter.Place{}, cmdutil.ConflictError(fmt.Errorf(`task %s is paused; run "dewar unpause %[1]s" first`, v.ID))
	}
	place, err := enter.Find(v, process)
	return place, wrapEnterError(err)
}

// wrapEnterError sets the exit status for an error from package enter.
func wrapEnterError(err error) error {
	switch {
	case errors.As(err, &enter.NotRunningError{}) || errors.As(err, &enter.PermissionError{}):
		return cmdutil.ConflictError(err)
	case errors.As(err, &enter.TargetError{}):
		return cmdutil.UsageError(err)
	}
	return err
}
