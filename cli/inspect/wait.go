package inspect

import (
	"cmp"
	"context"
	"errors"
	"sync"

	"github.com/spf13/cobra"

	"github.com/dewarhq/dewar/cli/cmdutil"
	"github.com/dewarhq/dewar/host/cmdio"
	"github.com/dewarhq/dewar/host/taskctl"
	"github.com/dewarhq/dewar/internal/text"
	"github.com/dewarhq/dewar/supervisor/machine"
	"github.com/dewarhq/dewar/taskdir"
)

// waitResult is the output of "dewar wait --json" for one task.
type waitResult struct {
	ID     string            `json:"id"`
	State  machine.TaskState `json:"state"`
	Reason string            `json:"reason,omitempty"`
	Ready  *bool             `json:"ready,omitempty"` // with --ready, unless the task has finished
}

type waitOptions struct {
	io         *cmdio.IOStreams
	finder     *taskctl.Finder
	controller *taskctl.Controller

	ready   bool
	timeout cmdio.Duration
	json    bool
}

// NewWaitCommand returns "dewar wait".
func NewWaitCommand(streams *cmdio.IOStreams, finder *taskctl.Finder, controller *taskctl.Controller) *cobra.Command {
	opts := &waitOptions{io: streams, finder: finder, controller: controller}
	cmd := &cobra.Command{
		Use:   "wait TASK...",
		Short: "Wait for tasks to finish or become ready",
		Long: `Wait for all named tasks to finish and print their results.

With --ready, a ready task counts as SUCCESS, and one in a crash loop as FAILED, although
it keeps running. Failures are explained on stderr.

If a task has no shim or supervisor, the command waits for "dewar resume".

Exit status: 0 if all tasks succeeded; otherwise the result of the first task on the command
line that did not: 1 FAILED, 3 KILLED, 4 LOST.`,
		Example: "  dewar wait migrate",
		Args:    cmdutil.MinArgs(1, "TASK..."),
		RunE:    func(cmd *cobra.Command, args []string) error { return opts.run(cmd.Context(), args) },
	}
	cmd.Flags().BoolVar(&opts.ready, "ready", false, "wait only until the tasks are ready")
	cmd.Flags().Var(&opts.timeout, "timeout", "exit with status 111 after `DURATION`, stopping nothing")
	cmdutil.AddJSONFlag(cmd, &opts.json)
	return cmd
}

func (o *waitOptions) run(ctx context.Context, queries []string) error {
	dirs, err := o.finder.FindAllToWait(queries)
	if err != nil {
		return err
	}
	ctx, cancel := taskctl.WithTimeout(ctx, o.timeout)
	defer cancel()
	wait := o.controller.Wait
	if o.ready {
		wait = o.controller.WaitReady
	}
	views := make([]*taskdir.View, len(dirs))
	errs := make([]error, len(dirs))
	var wg sync.WaitGroup
	for i, dir := range dirs {
		wg.Go(func() {
			if o.ready && o.io.IsStderrTTY() { // cron would mail the output
				defer taskctl.ReportProgress(o.io, dir, taskctl.TimeoutAdvice(ctx))()
			}
			views[i], errs[i] = wait(ctx, dir)
		})
	}
	wg.Wait()
	code := cmdio.ExitSuccess
	for i, v := range views {
		if errs[i] != nil {
			continue
		}
		taskCode := cmdio.StateExitCode(v.State.State)
		if o.ready {
			taskCode = taskctl.ReadinessExitCode(v)
			if taskCode != cmdio.ExitSuccess {
				taskctl.PrintExplanation(o.io, o.finder, v)
			}
		}
		code = cmp.Or(code, taskCode)
		result := waitResult{ID: v.ID, State: v.State.State, Reason: v.State.Reason}
		if !v.Finished() {
			result.Ready = new(taskCode == cmdio.ExitSuccess)
		}
		errs[i] = o.print(result)
	}
	if err := errors.Join(errs...); err != nil {
		return err
	}
	return cmdio.SilentExit(code)
}

func (o *waitOptions) print(result waitResult) error {
	switch {
	case o.json:
		return o.io.PrintJSON(result)
	case result.Ready != nil && *result.Ready:
		return o.io.Printf("task %s is ready\n", result.ID)
	case result.Ready != nil:
		return o.io.Printf("task %s is failing\n", result.ID)
	case result.Reason != "":
		return o.io.Printf("task %s %s: %s\n", result.ID, result.State, text.Printable(result.Reason))
	}
	return o.io.Printf("task %s %s\n", result.ID, result.State)
}
