package logs

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"os/signal"
	"slices"
	"syscall"

	"github.com/spf13/cobra"

	"github.com/dewarhq/dewar/cli/cmdutil"
	"github.com/dewarhq/dewar/host/cmdio"
	"github.com/dewarhq/dewar/host/taskctl"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/taskdir"
)

type logsOptions struct {
	io     *cmdio.IOStreams
	finder *taskctl.Finder

	lineOptions
	runNumber int
	events    bool
	all       bool
}

// NewLogsCommand returns "dewar logs".
func NewLogsCommand(streams *cmdio.IOStreams, finder *taskctl.Finder) *cobra.Command {
	opts := &logsOptions{io: streams, finder: finder}
	cmd := &cobra.Command{
		Use:   "logs TASK [PROCESS...]",
		Short: "Print or follow the logs of a task",
		Long: `Print the output of all processes of a task, or of the named ones, in time order.

Each line starts with the process name, followed by the run number after a restart.
"|" marks stdout, "!" stderr and "--" an event.

TIME is an age (20m, "1 hour ago"), a time (now, 03:15, yesterday, "2026-12-24 03:15") or
RFC 3339. A time is local unless UTC or an offset follows. A number is an age in seconds.
A clock time is the latest one or, in --until, the first after a --since time.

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
	cmd.Flags().BoolVar(&opts.events, "events", false, "include starts, exits, OOM kills and health changes")
	cmd.Flags().BoolVar(&opts.all, "all", false, "include earlier tasks of the same name or job instance")
	return cmd
}

func (o *logsOptions) run(ctx context.Context, query string, processes []string) error {
	v, err := o.finder.View(query)
	if err != nil {
		return err
	}
	var errs []error
	for _, process := range processes {
		errs = append(errs, taskctl.CheckProcess(v, process))
	}
	selection, err := o.selection(o.io)
	if o.cmd.Flags().Changed("run") {
		errs = append(errs, o.selectRun(v, processes, &selection))
	}
	if err := errors.Join(append(errs, err)...); err != nil {
		return cmdio.UsageError(err)
	}
	selection.Processes = processes
	printer := o.newPrinter(o.io)
	for _, process := range v.State.Processes {
		printer.style(process.Name) // assign colors in a fixed order, whichever process writes first
	}
	if o.all {
		return o.printAll(ctx, v, selection, printer)
	}
	return printLines(ctx, v.Dir, o.withEvents(selection), printer)
}

// printAll prints the logs of a task's predecessors, and then its own. A task that cannot be read
// does not hide the others.
func (o *logsOptions) printAll(ctx context.Context, v *taskdir.View, selection taskdir.LinesOptions, printer *Printer) error {
	locations, err := o.finder.Locations()
	if err != nil {
		return err
	}
	refs, err := locations.Predecessors(v)
	if err != nil {
		return err
	}
	refs = append(refs, taskdir.TaskRef{ID: v.ID, Dir: v.Dir})
	ctx, stop := signal.NotifyContext(ctx, cmdutil.WithHangup(syscall.SIGINT, syscall.SIGTERM)...)
	defer stop()
	selection.Follow = false
	selections := make([]taskdir.LinesOptions, len(refs))
	for i, ref := range slices.Backward(refs) { // --lines counts from the newest task
		selections[i] = o.withEvents(selection)
		if selection.Last == nil || *selection.Last == 0 {
			continue
		}
		remaining := *selection.Last
		_ = taskdir.Lines(ctx, ref.Dir, o.withEvents(selection), func(taskdir.Line) error { // printing reports errors
			remaining--
			return nil
		})
		selection.Last = &remaining
	}
	selections[len(refs)-1].Follow = o.follow
	for i, ref := range refs {
		printer.task = ref.ID
		err = errors.Join(err, printLines(ctx, ref.Dir, selections[i], printer))
	}
	return err
}

// withEvents applies --events to a selection, which is then valid for one call of taskdir.Lines.
func (o *logsOptions) withEvents(selection taskdir.LinesOptions) taskdir.LinesOptions {
	if !o.events {
		return selection
	}
	formatter := &eventFormatter{selects: func(id task.RunID) bool {
		if o.cmd.Flags().Changed("run") && id.Run != o.runNumber {
			return false
		}
		return len(selection.Processes) == 0 || slices.Contains(selection.Processes, id.Process)
	}}
	selection.Events = formatter.format
	return selection
}

// selectRun restricts a selection to the run that --run names.
func (o *logsOptions) selectRun(v *taskdir.View, processes []string, selection *taskdir.LinesOptions) error {
	if o.all {
		return errors.New("--run cannot be combined with --all")
	}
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
	ctx, stop := signal.NotifyContext(ctx, cmdutil.WithHangup(syscall.SIGINT, syscall.SIGTERM)...)
	defer stop()
	emit := printer.add
	if printer.isTerminal { // show each match of a long search as soon as it is found
		emit = printer.Print
	}
	selection.FollowRestart = true
	selection.OnIdle = printer.flush
	losses := lossReporter{io: printer.io}
	selection.OnLoss = losses.report
	err := taskdir.Lines(ctx, dir, selection, emit)
	err = cmp.Or(err, printer.flush())
	return losses.result(ctx, selection.Follow, wrapReadError(dir, err))
}

// wrapReadError sets the exit status of an error from reading logs. Requesting a log that
// does not exist is a usage error; failing to read one is not.
func wrapReadError(dir task.Dir, err error) error {
	_, isPathError := errors.AsType[*os.PathError](err)
	_, isErrno := errors.AsType[syscall.Errno](err)
	if err == nil || isPathError || isErrno {
		return taskctl.WrapPermissionError(dir, err)
	}
	return cmdio.UsageError(err)
}
