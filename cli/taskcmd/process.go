package taskcmd

import (
	"context"
	"errors"
	"slices"

	"github.com/spf13/cobra"

	"github.com/dewarhq/dewar/cli/cmdutil"
	"github.com/dewarhq/dewar/host/cmdio"
	"github.com/dewarhq/dewar/host/launch"
	"github.com/dewarhq/dewar/host/taskctl"
	"github.com/dewarhq/dewar/supervisor/control"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/taskdir"
)

const waitNote = `

For a process, the command waits until its run has ended, unless it runs inside that task.`

// NewStopCommand returns "dewar stop".
func NewStopCommand(deps Deps) *cobra.Command {
	opts := &actionOptions{Deps: deps}
	cmd := &cobra.Command{
		Use:   "stop TASK [PROCESS]",
		Short: "Stop a task or one of its processes",
		Long: `Stop a task gracefully, like "dewar kill". With PROCESS, stop only that process and
keep it stopped until "dewar start".` + waitNote,
		Example: `  dewar stop web
  dewar stop web server`,
		Args: cmdutil.RangeArgs(1, 2, "TASK [PROCESS]"),
		RunE: func(cmd *cobra.Command, args []string) error {
			if len(args) == 2 {
				return opts.stopProcess(cmd.Context(), args[0], args[1])
			}
			dirs, err := deps.Finder.FindToStop(args)
			if err != nil {
				return err
			}
			return deps.Controller.Kill(cmd.Context(), dirs, taskctl.KillOptions{Grace: taskctl.DefaultGrace, NoWait: opts.noWait, JSON: opts.json})
		},
	}
	cmd.Flags().BoolVar(&opts.noWait, "no-wait", false, "return as soon as the request is recorded")
	cmdutil.AddJSONFlag(cmd, &opts.json)
	return cmd
}

// NewRestartCommand returns "dewar restart".
func NewRestartCommand(deps Deps) *cobra.Command {
	opts := &actionOptions{Deps: deps}
	cmd := &cobra.Command{
		Use:   "restart TASK [PROCESS]",
		Short: "Restart a task or one of its processes",
		Long: `Stop a task gracefully and start it again from the beginning, with the same ID,
sandbox, ports and configuration. To apply a changed task file or env_file, use
"dewar run --replace".

Once the stop has begun, the task is started even if this command is killed, unless
"dewar stop" follows. A task cannot restart itself.

With PROCESS, stop that process if it is running and start a new run. A restart does
not count as a failure.` + waitNote,
		Example: `  dewar restart web
  dewar restart web server`,
		Args: cmdutil.RangeArgs(1, 2, "TASK [PROCESS]"),
		RunE: func(cmd *cobra.Command, args []string) error {
			if opts.noWait && len(args) == 1 {
				return cmdio.UsageError(errors.New("--no-wait requires PROCESS"))
			}
			v, err := deps.Finder.ViewActive(args[0])
			if err != nil {
				return err
			}
			if len(args) == 2 {
				err = opts.restartProcess(cmd.Context(), v, args[1])
			} else {
				err = opts.Controller.Restart(opts.Finder, args[0], v, opts.json)
			}
			if err == nil && !opts.json && hasEnvFromFile(v) {
				deps.IO.Logf(`note: env and env_file keep their original values; to apply changes, use "dewar run --replace"`)
			}
			return err
		},
	}
	cmd.Flags().BoolVar(&opts.noWait, "no-wait", false, "with PROCESS, return as soon as the request is recorded")
	cmdutil.AddJSONFlag(cmd, &opts.json)
	return cmd
}

func (o *actionOptions) restartProcess(ctx context.Context, v *taskdir.View, process string) error {
	if err := taskctl.CheckSpaceForProcessRestart(v, process); err != nil {
		return err
	}
	action, _, err := o.endRun(ctx, v, control.PathRestart, taskctl.Action{Command: "restart", Process: process})
	if err != nil {
		return err
	}
	return o.print(v, action)
}

func (o *actionOptions) stopProcess(ctx context.Context, query, process string) error {
	v, err := o.Finder.ViewActive(query)
	if err != nil {
		return err
	}
	action, ended, err := o.endRun(ctx, v, control.PathStop, taskctl.Action{Command: "stop", Process: process})
	if err != nil {
		return err
	}
	action.Done = ended
	return o.print(v, action)
}

// endRun sends a request that ends the run of a process, and reports whether it has waited for that end.
// Inside the task it does not wait: the caller may be that run, or a hook or check that the stop waits for.
func (o *actionOptions) endRun(ctx context.Context, v *taskdir.View, path string, action taskctl.Action) (_ taskctl.Action, ended bool, err error) {
	waits := !o.noWait && !launch.InsideTask(v)
	action, err = o.Controller.Send(ctx, v, path, control.Process{Process: action.Process}, action)
	if err != nil || !waits {
		return action, false, err
	}
	return action, true, o.Controller.WaitForProcessStop(ctx, v.Dir, action.Process)
}

// hasEnvFromFile reports whether a standalone task sets variables. A launch does not record which
// of them came from an env_file.
func hasEnvFromFile(v *taskdir.View) bool {
	return v.Container == nil && v.Launch != nil && slices.ContainsFunc(v.Launch.Task.Processes, func(p task.Process) bool { return len(p.Env) > 0 })
}

func (o *actionOptions) sendToProcess(ctx context.Context, query, process, command, path string) error {
	return o.send(ctx, query, path, control.Process{Process: process}, taskctl.Action{Command: command, Process: process})
}

// NewSignalCommand returns "dewar signal".
func NewSignalCommand(deps Deps) *cobra.Command {
	opts := &actionOptions{Deps: deps}
	cmd := &cobra.Command{
		Use:   "signal TASK PROCESS [SIG]",
		Short: "Send a signal to a process",
		Long: `Send SIG (default: HUP) to a running process and its descendants, or only to the main
process if the task sets stop_to: main. An exit caused by the signal does not count as
a failure. To spare a server's workers, use "dewar reload".`,
		Example: "  dewar signal web server USR1",
		Args:    cmdutil.RangeArgs(2, 3, "TASK PROCESS [SIG]"),
		RunE: func(cmd *cobra.Command, args []string) error {
			name := "HUP"
			if len(args) == 3 {
				name = args[2]
			}
			sig, err := task.ParseSignal(name)
			if err != nil {
				return cmdio.UsageError(err)
			}
			action := taskctl.Action{Command: "signal", Process: args[1], Signal: sig}
			return opts.send(cmd.Context(), args[0], control.PathSignal, control.Signal{Process: args[1], Signal: sig}, action)
		},
	}
	cmdutil.AddJSONFlag(cmd, &opts.json)
	return cmd
}
