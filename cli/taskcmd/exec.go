package taskcmd

import (
	"context"
	"errors"
	"fmt"
	"os"
	"time"

	"github.com/spf13/cobra"
	"golang.org/x/sys/unix"

	"github.com/dewarhq/dewar/cli/enter"
	"github.com/dewarhq/dewar/host/cmdio"
	"github.com/dewarhq/dewar/host/launch"
	"github.com/dewarhq/dewar/host/taskctl"
	"github.com/dewarhq/dewar/sandbox/cgroup"
	"github.com/dewarhq/dewar/taskdir"
)

// exitSIGKILL is the exit status of a command that was killed by SIGKILL.
const exitSIGKILL = 128 + int(unix.SIGKILL)

// A task can be ready while its container is still being set up, so exec waits for that.
const (
	startTimeout      = 10 * time.Second
	startPollInterval = 50 * time.Millisecond
)

type execOptions struct {
	Deps
	task    string
	process string // "" selects the only running process
	command []string

	isNew       bool
	interactive bool
	storage     bool
}

// NewExecCommand returns "dewar exec".
func NewExecCommand(deps Deps) *cobra.Command {
	opts := &execOptions{Deps: deps}
	cmd := &cobra.Command{
		Use:   "exec TASK [PROCESS] -- CMD...",
		Short: "Run a command in the environment of a process",
		Long: `Run CMD with the user, working directory, environment, umask, limits, cgroup and
isolation of a running process. PROCESS may be omitted if only one is running. If the
process is still starting, the command waits up to 10 seconds for it. On a terminal, the
command gets its own pseudo-terminal.

The command is not restarted, and its exit does not affect the task. It is killed if
"dewar exec" exits, when the task finishes and, with cgroups, when the run is cleaned up.

With --new, CMD runs once in a new task, so it does not share the limits of TASK,
which need not be running. The new task has the image, user, environment and secrets of
PROCESS, and the files, artifacts, host mounts and limits of TASK. It is removed when
"dewar exec" exits. -i adds input and a terminal, and requires the sleep program in the
image. --storage adds the storage of TASK, which must be stopped, and cannot start until
CMD has exited.

Only root can enter the tasks of other users,
and only the user who started an isolated task can enter it.

Exit status: the command's status, or 128+N if signal N killed it; 5 if the process is
not running, or the storage is in use or has vanished; otherwise 100 or 111.`,
		Example: "  dewar exec web server -- sh\n  dewar exec --new -i web -- bin/rails console\n" +
			"  dewar exec --new --storage -i db -- tar -C data -czf - . >db.tar.gz",
		Args: func(cmd *cobra.Command, args []string) error {
			if dash := cmd.ArgsLenAtDash(); dash < 1 || dash > 2 || len(args) <= dash {
				return errors.New(`exec requires TASK [PROCESS] -- CMD...; see "dewar help exec"`)
			}
			return nil
		},
		RunE: func(cmd *cobra.Command, args []string) error {
			dash := cmd.ArgsLenAtDash()
			opts.task = args[0]
			opts.command = args[dash:]
			if dash == 2 && opts.process != "" {
				return cmdio.UsageError(errors.New("specify either PROCESS or --process"))
			}
			if dash == 2 {
				opts.process = args[1]
			}
			if opts.storage && !opts.isNew {
				return cmdio.UsageError(errors.New("--storage requires --new; a command in a running process always has its storage"))
			}
			if opts.isNew {
				return opts.runNew(cmd.Context())
			}
			return opts.run(cmd.Context())
		},
	}
	cmd.Flags().StringVarP(&opts.process, "process", "p", "", "use the process `NAME`, like the argument PROCESS")
	cmd.Flags().BoolVar(&opts.isNew, "new", false, "run CMD in a new task")
	cmd.Flags().BoolVarP(&opts.interactive, "interactive", "i", false, "with --new, give CMD standard input and a terminal")
	cmd.Flags().BoolVar(&opts.storage, "storage", false, "with --new, give CMD the storage of the stopped task")
	return cmd
}

func (o *execOptions) run(ctx context.Context) error {
	v, err := o.Finder.ViewActive(o.task)
	if err != nil {
		return err
	}
	deadline := time.Now().Add(startTimeout)
	target, err := findRunning(v, o.process)
	var starting enter.StartingError
	for errors.As(err, &starting) && time.Now().Before(deadline) {
		time.Sleep(startPollInterval)
		if v, err = taskctl.Read(v.Dir); err != nil {
			return err
		}
		target, err = findRunning(v, starting.Run.Process) // never its successor
	}
	if err != nil {
		return err
	}
	// To move a process on cgroup v2, a user must own a cgroup that contains both its origin and its
	// destination. A login session is outside the user's instance of systemd, which has the task.
	if os.Geteuid() != 0 && v.Cgroups != nil && v.Cgroups.Used() {
		o.enterScope(ctx, cgroup.Weights{})
	}
	return o.execute(target)
}

// enterScope moves this process into a new systemd scope, if it needs one to use cgroups.
func (o *execOptions) enterScope(ctx context.Context, w cgroup.Weights) {
	if err := launch.EnterScope(ctx, launch.IsolationAuto, w); err != nil {
		o.IO.Debugf("%v", err)
	}
}

// execute runs the command in the environment of a process.
func (o *execOptions) execute(target enter.Place) error {
	stdout, stdoutIsFile := o.IO.Out.(*os.File)
	stderr, stderrIsFile := o.IO.ErrOut.(*os.File)
	if !stdoutIsFile || !stderrIsFile {
		return errors.New("exec requires stdout and stderr to be files")
	}
	status, err := target.Execute(o.command, enter.Stdio{In: o.IO.In, Out: stdout, Err: stderr}, o.Controller.ContainerProgram())
	if err != nil {
		return wrapEnterError(err)
	}
	if status == exitSIGKILL && target.RunExited() {
		o.IO.Logf("command killed because run %d of %s exited", target.Run.Run, target.Run.Process)
	}
	return cmdio.SilentExit(status)
}

// findRunning returns a process that is running and not paused. An empty name selects the only one.
func findRunning(v *taskdir.View, process string) (enter.Place, error) {
	if err := taskctl.CheckActive(v); err != nil {
		return enter.Place{}, err
	}
	if process != "" {
		if err := taskctl.CheckProcess(v, process); err != nil {
			return enter.Place{}, err
		}
	}
	if v.State.Pause != nil {
		return enter.Place{}, cmdio.ConflictError(fmt.Errorf(`task %s is paused; run "dewar unpause %[1]s" first`, v.ID))
	}
	place, err := enter.Find(v, process)
	return place, wrapEnterError(err)
}

// wrapEnterError sets the exit status for an error from package enter.
func wrapEnterError(err error) error {
	switch {
	case errors.As(err, &enter.NotRunningError{}), errors.As(err, &enter.StartingError{}), errors.As(err, &enter.PermissionError{}):
		return cmdio.ConflictError(err)
	case errors.As(err, &enter.TargetError{}):
		return cmdio.UsageError(err)
	}
	return err
}
