package taskcmd

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"github.com/dewarhq/dewar/cli/cmdutil"
	"github.com/dewarhq/dewar/host/cmdio"
	"github.com/dewarhq/dewar/host/launch"
	"github.com/dewarhq/dewar/host/taskctl"
	"github.com/dewarhq/dewar/host/worker"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/taskdir"
)

// shutdownMargin is how long to wait for a task beyond its grace period at shutdown. Processes
// that are still alive then are unkillable and go down with the host.
const shutdownMargin = 15 * time.Second

const (
	executorExitTimeout = 5 * time.Second
	forwardTime         = 2 * time.Second // the agent forwards each update only after the scheduler has acknowledged the previous one
)

// These bound how long a shutdown waits for tasks that are started meanwhile.
const (
	maxShutdownRounds  = 10
	workerExitTimeout  = 30 * time.Second
	workerPollInterval = 100 * time.Millisecond
)

type killOptions struct {
	Deps
	taskctl.KillOptions
	orphans bool
}

// NewKillCommand returns "dewar kill".
func NewKillCommand(deps Deps) *cobra.Command {
	opts := &killOptions{Deps: deps, KillOptions: taskctl.KillOptions{Grace: taskctl.DefaultGrace}}
	cmd := &cobra.Command{
		Use:   "kill TASK... | --shutdown | --orphans",
		Short: "Stop tasks, gracefully or immediately",
		Long: `Stop tasks and wait for them to finish. Each process receives its stop signal, then the
final processes run, and anything still running after the grace period is killed. The
default is finalization_wait, but at least one minute.

Killing a finished task is not an error, and prevents its resumption after a host shutdown.

If the supervisor does not respond, the request is stored for it, and the shim is notified.

With --shutdown, stop all your tasks in systemd scopes, giving each at least its
finalization_wait, so that "dewar resume" can start them again. dewar-tasks.service runs
this at host shutdown.

An orphaned Mesos task gets only its stop signals and stop_timeout, and is always waited for.
dewar-orphans.timer runs --orphans every minute.`,
		Example: `  dewar kill --grace 10s web
  dewar kill --now web worker`,
		RunE: func(cmd *cobra.Command, args []string) error {
			switch {
			case opts.Now && cmd.Flags().Changed("grace"):
				return cmdio.UsageError(errors.New("--now cannot be combined with --grace"))
			case opts.orphans && (opts.Shutdown || len(args) > 0):
				return cmdio.UsageError(errors.New("--orphans cannot be combined with TASK or --shutdown"))
			case opts.orphans:
				opts.Exact = cmd.Flags().Changed("grace")
				return opts.Controller.KillOrphans(cmd.Context(), opts.KillOptions)
			case opts.Shutdown == (len(args) > 0):
				return cmdio.UsageError(errors.New(`kill requires either TASK... or --shutdown; see "dewar help kill"`))
			case opts.Shutdown:
				return opts.killForShutdown(cmd.Context())
			}
			opts.Exact = cmd.Flags().Changed("grace")
			dirs, err := opts.Finder.FindToStop(args)
			if err != nil {
				return err
			}
			return opts.Controller.Kill(cmd.Context(), dirs, opts.KillOptions)
		},
	}
	flags := cmd.Flags()
	flags.Var((*cmdio.Duration)(&opts.Grace), "grace", "time allowed for the shutdown, including final processes, before everything is killed")
	flags.BoolVar(&opts.Now, "now", false, "kill immediately and skip final processes")
	flags.StringVar(&opts.Reason, "reason", "", "record `TEXT` in the journal as the reason")
	flags.BoolVar(&opts.NoWait, "no-wait", false, "return without waiting for the tasks to finish")
	flags.BoolVar(&opts.Shutdown, "shutdown", false, "stop all tasks for a host shutdown, to be resumed after boot")
	flags.BoolVar(&opts.orphans, "orphans", false, "stop the processes of all Mesos tasks whose shim and supervisor are dead")
	cmdutil.AddJSONFlag(cmd, &opts.JSON)
	return cmd
}

// killForShutdown stops the user's tasks in parallel, giving each the time to stop its
// processes in order. Otherwise systemd would kill all processes at once.
//
// A deployment can start a task at any time, so the tasks are listed again until no new one has
// appeared and no worker is left. The end of its scope would stop such a task permanently.
func (o *killOptions) killForShutdown(ctx context.Context) error {
	o.Reason = cmp.Or(o.Reason, "host is shutting down")
	worker.AnnounceShutdown()
	dirs, err := launch.ScopedTasks()
	if err != nil {
		return err
	}
	stopped := make(map[task.Dir]int) // the PID of each task's shim
	var errs []error
	for range maxShutdownRounds {
		for _, dir := range dirs {
			stopped[dir] = shimOf(dir)
		}
		errs = append(errs, o.stopForShutdown(ctx, dirs))
		if o.NoWait {
			break
		}
		dirs, err = awaitLateTasks(ctx, stopped)
		if len(dirs) == 0 {
			break
		}
	}
	return errors.Join(append(errs, err)...)
}

func shimOf(dir task.Dir) int {
	holders, _ := taskdir.ReadLockHolders(dir) // the stop reports the error
	return holders.Shim
}

// awaitLateTasks returns the standalone tasks that were started after the others were stopped. If
// there is none, it waits for the workers that may yet start one.
func awaitLateTasks(ctx context.Context, stopped map[task.Dir]int) ([]task.Dir, error) {
	ctx, cancel := context.WithTimeout(ctx, workerExitTimeout)
	defer cancel()
	for {
		working := worker.AnyInScope() // first, because a worker exits after its task has a shim
		dirs, err := launch.ScopedTasks()
		dirs = slices.DeleteFunc(dirs, func(dir task.Dir) bool {
			shim := shimOf(dir)
			return taskdir.ContainerOf(dir) != nil || shim == 0 || shim == stopped[dir]
		})
		if err != nil || len(dirs) > 0 || !working || !cmdio.Sleep(ctx, workerPollInterval) {
			return dirs, err
		}
	}
}

func (o *killOptions) stopForShutdown(ctx context.Context, dirs []task.Dir) error {
	var longestGrace time.Duration
	for _, dir := range dirs {
		longestGrace = max(longestGrace, o.GracePeriod(dir))
	}
	ctx, cancel := context.WithTimeout(ctx, longestGrace+taskctl.RequestTimeout+shutdownMargin)
	defer cancel()
	err := o.Controller.Kill(ctx, dirs, o.KillOptions)
	if !o.NoWait {
		o.awaitReports(ctx, dirs)
	}
	return err
}

// awaitReports gives the Mesos agent, which systemd stops next, the time to forward the final
// status of its tasks. An executor exits when the agent has stored that status.
func (o *killOptions) awaitReports(ctx context.Context, dirs []task.Dir) {
	dirs = slices.DeleteFunc(slices.Clone(dirs), func(dir task.Dir) bool { return taskdir.ContainerOf(dir) == nil })
	if len(dirs) == 0 {
		return
	}
	exitCtx, cancel := context.WithTimeout(ctx, executorExitTimeout)
	defer cancel()
	for _, dir := range dirs {
		_ = o.Controller.WaitForCleanup(exitCtx, dir) // the agent may be down
	}
	select {
	case <-time.After(forwardTime):
	case <-ctx.Done():
	}
}
