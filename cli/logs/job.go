package logs

import (
	"context"
	"errors"
	"fmt"
	"os/signal"
	"strconv"
	"syscall"

	"github.com/spf13/cobra"

	"github.com/dewarhq/dewar/cli/cmdutil"
	"github.com/dewarhq/dewar/cli/schedutil"
	"github.com/dewarhq/dewar/scheduler/api/v1"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/taskdir"
)

type jobOptions struct {
	io        *cmdutil.IOStreams
	newClient schedutil.ClientFunc

	lineOptions
	processes []string
	previous  bool
}

// NewJobCommand returns "dewar job logs".
func NewJobCommand(streams *cmdutil.IOStreams, newClient schedutil.ClientFunc) *cobra.Command {
	opts := &jobOptions{io: streams, newClient: newClient}
	cmd := &cobra.Command{
		Use:   "logs KEY[/INSTANCES]|TASK-ID",
		Short: "Print or follow the logs of a job",
		Long: `Print the output of the current tasks of a job's instances, merged in time order.
--since and --until include earlier tasks, whose missing logs only cause a warning.
TASK-ID selects one task from "dewar job history".

Each line starts with the instance number; the rest, and TIME, are as in "dewar logs".
--lines counts the lines of all instances together.

--follow continues through restarts, updates and moves to other hosts, and resumes
after a lost connection. Logs that cannot be read are reported on stderr while the
others continue; without --follow, the exit status is then 111.`,
		Example: `  dewar job logs -f -n 20 www/prod/web
  dewar job logs www/prod/web --since 20m --grep ERROR
  dewar job logs www/prod/web/3 --previous`,
		Args: cmdutil.RangeArgs(1, 1, "KEY[/INSTANCES]"),
		RunE: func(cmd *cobra.Command, args []string) error { return opts.run(cmd.Context(), args[0]) },
	}
	opts.addFlags(cmd, "stream new output, also of later tasks, until the job terminates")
	cmd.Flags().StringArrayVar(&opts.processes, "process", nil, "print only the output of process `NAME` (repeatable)")
	cmd.Flags().BoolVar(&opts.previous, "previous", false, "print the logs of the task before the current one of each instance")
	return cmd
}

func (o *jobOptions) run(ctx context.Context, arg string) error {
	selection, err := o.selection(o.io)
	if err != nil {
		return cmdutil.UsageError(err)
	}
	c, err := o.newClient()
	if err != nil {
		return err
	}
	target, selected, err := schedutil.ResolveJobOrTask(ctx, c, arg)
	if err != nil {
		return err
	}
	taskID := ""
	if selected != nil {
		taskID = selected.ID
	}
	query := v1.LogQuery{
		Instances: target.Instances, Processes: o.processes, Grep: o.grep, Since: selection.Since, Until: selection.Until,
		Lines: selection.Last, Previous: o.previous, Follow: o.follow, Task: taskID,
	}
	hasPeriod := !query.Since.IsZero() || !query.Until.IsZero()
	query.Earlier = hasPeriod && !o.previous && taskID == ""
	ctx, stop := signal.NotifyContext(ctx, cmdutil.WithHangup(syscall.SIGINT, syscall.SIGTERM)...)
	defer stop()
	printer := o.newPrinter(o.io)
	var started, incomplete bool
	printBatch := func(batch *v1.LogBatch) error {
		started = true
		for _, w := range batch.Warnings {
			incomplete = incomplete || !w.Earlier
			o.io.Logf("%s", w.Message)
		}
		return printer.printJobLines(batch.Lines)
	}
	err = c.Logs(ctx, target.Key, query, printBatch)
	if !started && schedutil.LacksField(err, "earlier") {
		o.io.Logf("warning: the scheduler is too old to include earlier tasks; upgrade it, or use --previous")
		query.Earlier = false
		err = c.Logs(ctx, target.Key, query, printBatch)
	}
	switch {
	case ctx.Err() != nil:
		return nil
	case schedutil.LacksRoute(err):
		return schedutil.UsageErrorf(`the scheduler is too old for "dewar job logs"; upgrade it, or run "dewar logs" on the agent`)
	case schedutil.LacksField(err, "until"):
		return schedutil.UsageErrorf("the scheduler is too old for --until; upgrade it")
	case err != nil && taskID != "":
		err = schedutil.ExplainOldScheduler(err, "a task ID")
	case err == nil && incomplete && !o.follow:
		return errors.New("some logs could not be read")
	}
	return schedutil.WithExitCode(err)
}

// printJobLines prints lines of a job, with the instance before the process name. Each instance
// has its own color.
func (p *Printer) printJobLines(lines []v1.LogLine) error {
	for i := range lines {
		l := &lines[i]
		var err error
		if p.json {
			err = p.buffered.PrintJSON(l)
		} else {
			instance := strconv.Itoa(l.Instance)
			p.instanceWidth = max(p.instanceWidth, len(instance))
			run := task.RunID{Process: fmt.Sprintf("%-*s %s", p.instanceWidth, instance, l.Process), Run: l.Run}
			err = p.addText(instance, &taskdir.Line{RunID: run, Stream: taskdir.Stream(l.Stream), At: l.Time.Local(), Text: l.Raw()})
		}
		if err != nil {
			return err
		}
	}
	return p.flush()
}
