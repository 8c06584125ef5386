package logs

import (
	"context"
	"errors"
	"os/signal"
	"syscall"

	"github.com/spf13/cobra"

	"github.com/dewarhq/dewar/cli/cmdutil"
	"github.com/dewarhq/dewar/host/cmdio"
	"github.com/dewarhq/dewar/host/taskctl"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/taskdir"
)

type tailOptions struct {
	io     *cmdio.IOStreams
	finder *taskctl.Finder

	follow    bool
	stderr    bool
	runNumber *int // nil means the latest
	lines     *int // nil means all
	json      bool
}

// NewTailCommand returns "dewar tail".
func NewTailCommand(streams *cmdio.IOStreams, finder *taskctl.Finder) *cobra.Command {
	opts := &tailOptions{io: streams, finder: finder}
	var runNumber, lines int
	cmd := &cobra.Command{
		Use:   "tail TASK [PROCESS]",
		Short: "Print or follow the raw log of one process",
		Long: `Print the stdout or stderr of the latest run of a process, without prefixes.
With --follow, continue across log rotation and restarts until its last run exits.

If PROCESS is omitted and the task has several processes, print all of them in the
format of "dewar logs".`,
		Example: `  dewar tail web server
  dewar tail web server --stderr --run 0`,
		Args: cmdutil.RangeArgs(1, 2, "TASK [PROCESS]"),
		RunE: func(cmd *cobra.Command, args []string) error {
			if lines < 0 {
				return cmdio.UsageError(errNegativeLines)
			}
			if cmd.Flags().Changed("run") {
				opts.runNumber = &runNumber
			}
			if cmd.Flags().Changed("lines") {
				opts.lines = &lines
			}
			return opts.run(cmd.Context(), args)
		},
	}
	flags := cmd.Flags()
	flags.BoolVarP(&opts.follow, "follow", "f", false, "stream new output, across restarts")
	flags.BoolVar(&opts.stderr, "stderr", false, "print stderr instead of stdout")
	flags.IntVar(&runNumber, "run", 0, "print run `N` instead of the latest")
	flags.IntVarP(&lines, "lines", "n", 0, "start with the last `N` lines (default: all)")
	cmdutil.AddJSONFlag(cmd, &opts.json)
	return cmd
}

func (o *tailOptions) run(ctx context.Context, args []string) error {
	dir, err := o.finder.Find(args[0])
	if err != nil {
		return err
	}
	if len(args) == 2 {
		return o.tailProcess(ctx, dir, args[1])
	}
	if v, err := taskdir.Read(dir); err == nil && v.Launch != nil && len(v.Launch.Task.Processes) > 1 {
		return o.tailAll(ctx, dir)
	}
	return o.tailProcess(ctx, dir, "")
}

func (o *tailOptions) tailAll(ctx context.Context, dir task.Dir) error {
	if o.runNumber != nil {
		return cmdio.UsageError(errRunWithoutProcess)
	}
	selection := taskdir.LinesOptions{Follow: o.follow, Last: o.lines}
	if o.stderr {
		selection.Streams = []taskdir.Stream{taskdir.Stderr}
	}
	printer := NewPrinter(o.io)
	printer.json = o.json
	return printLines(ctx, dir, selection, printer)
}

// tailProcess prints one log. An empty name selects the task's only process.
func (o *tailOptions) tailProcess(ctx context.Context, dir task.Dir, process string) error {
	selection := taskdir.TailOptions{Process: process, Stream: taskdir.Stdout, Follow: o.follow, Run: o.runNumber, Last: o.lines}
	if o.stderr {
		selection.Stream = taskdir.Stderr
	}
	ctx, stop := signal.NotifyContext(ctx, cmdutil.WithHangup(syscall.SIGINT, syscall.SIGTERM)...)
	defer stop()
	out, flush := o.io.ProcessOutput()
	jsonOut := &jsonWriter{io: o.io, line: jsonLine{Stream: selection.Stream}}
	if o.json {
		out, flush = jsonOut, jsonOut.flush
	}
	first := true
	selection.OnRunStart = func(id task.RunID) error {
		err := flush()
		if !first && !o.json {
			o.io.Logf("==> %s <==", id)
		}
		first = false
		jsonOut.line.Process, jsonOut.line.Run = id.Process, id.Run
		return err
	}
	losses := lossReporter{io: o.io}
	selection.OnLoss = losses.report
	err := taskdir.Tail(ctx, dir, selection, out)
	err = errors.Join(err, flush())
	return losses.result(ctx, o.follow, wrapReadError(dir, err))
}
