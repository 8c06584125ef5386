package logs

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"os/signal"
	"syscall"

	"github.com/spf13/cobra"

	"github.com/dewarhq/dewar/cli/cmdutil"
	"github.com/dewarhq/dewar/cli/tasks"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/taskdir"
)

type logsOptions struct {
	io     *cmdutil.IOStreams
	finder *tasks.Finder

	lineOptions
	runNumber int
}

// NewLogsCommand returns "dewar logs".
func NewLogsCommand(streams *cmdutil.IOStreams, finder *tasks.Finder) *cobra.Command {
	opts := &logsOptions{io: streams, finder: finder}
	cmd := &cobra.Command{
		Use:   "logs TASK [PROCESS...]",
		Short: "Print or follow the logs of a task",
		Long: `Print the output of all processes of a task, or of the named ones, in time order.

Each line starts with the process name, followed by the run number after a restart.
"|" marks stdout and "!" marks stderr. On a terminal, colors are kept and other
escape sequences are removed.

Logs written by older versions of Dewar have no timestamps. They
are sorted by the time of their last line.

For a job on a cluster, use "dewar job logs".`,
		Example: `  dewar logs -f web
  dewar logs web server --since 20m --grep ERROR`,
		Args: cmdutil.MinArgs(1, "TASK [PROCESS...]"),
		RunE: func(cmd *cobra.Command, args []string) error {
			return opts.run(cmd.Context(), args[0], args[1:])
		},
	}
	opts.addFlags(cmd, "stream new output, across restarts, until the task finishes")
	cmd.Flags().IntVar(&opts.runNumber, "run", 0, "print only run `N` of PROCESS (default: all runs)")
	return cmd
}

func (o *logsOptions) run(ctx context.Context, query string, processes []string) error {
	v, err := o.finder.View(query)
	if err != nil {
		return err
	}
	var errs []error
	for _, process := range processes {
		errs = append(errs, tasks.CheckProcess(v, process))
	}
	selection, err := o.selection()
	if o.cmd.Flags().Changed("run") {
		errs = append(errs, o.selectRun(v, processes, &selection))
	}
	if err := errors.Join(append(errs, err)...); err != nil {
		return cmdutil.UsageError(err)
	}
	selection.Processes = processes
	printer := o.newPrinter(o.io)
	for _, process := range v.State.Processes {
		printer.style(process.Name) // assign colors in a fixed order, whichever process writes first
	}
	return printLines(ctx, v.Dir, selection, printer)
}

// selectRun restricts a selection to the run that --run names.
func (o *logsOptions) selectRun(v *taskdir.View, processes []string, selection *taskdir.LinesOptions) error {
	if len(processes) != 1 {
		return errRunWithoutProcess
	}
	for _, p := range v.State.Processes {
		if last := p.Last(); p.Name == processes[0] && (last == nil || o.runNumber < 0 || o.runNumber > last.Run) {
			return fmt.Errorf("process %s has no run %d", p.Name, o.runNumber)
		}
	}
	matchesText := selection.Match
	selection.Match = func(l taskdir.Line) bool { return l.Run == o.runNumber && (matchesText == nil || matchesText(l)) }
	return nil
}

// printLines prints the selected lines until there are no more or the user interrupts.
func printLines(ctx context.Context, dir task.Dir, selection taskdir.LinesOptions, printer *Printer) error {
	ctx, stop := signal.NotifyContext(ctx, syscall.SIGINT, syscall.SIGTERM, syscall.SIGHUP)
	defer stop()
	emit := printer.add
	if printer.isTerminal { // show each match of a long search as soon as it is found
		emit = printer.Print
	}
	selection.OnIdle = printer.flush
	err := taskdir.Lines(ctx, dir, selection, emit)
	err = cmp.Or(err, printer.flush())
	if ctx.Err() != nil {
		return nil
	}
	return wrapReadError(dir, err)
}

// wrapReadError sets the exit status of an error from reading logs. Requesting a log that
// does not exist is a usage error; failing to read one is not.
func wrapReadError(dir task.Dir, err error) error {
	_, isPathError := errors.AsType[*os.PathError](err)
	_, isErrno := errors.AsType[syscall.Errno](err)
	if err == nil || isPathError || isErrno {
		return tasks.WrapPermissionError(dir, err)
	}
	return cmdutil.UsageError(err)
}
