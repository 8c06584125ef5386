package cluster

import (
	"context"
	"fmt"
	"io"
	"math"
	"os"
	"strconv"

	"github.com/spf13/cobra"

	"github.com/dewarhq/dewar/cli/cmdutil"
	"github.com/dewarhq/dewar/cli/schedutil"
	"github.com/dewarhq/dewar/internal/text"
	"github.com/dewarhq/dewar/scheduler/client"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/view/format"
	"github.com/dewarhq/dewar/view/jobs"
)

type restoreOptions struct {
	streams *cmdutil.IOStreams
	client  schedutil.ClientFunc
	path    string
	dryRun  bool
	yes     bool
}

func newRestoreCommand(streams *cmdutil.IOStreams, newClient schedutil.ClientFunc) *cobra.Command {
	opts := &restoreOptions{streams: streams, client: newClient}
	cmd := &cobra.Command{
		Use:   "restore FILE",
		Short: "Replace the scheduler's entire state with a backup",
		Long:  "Replace the scheduler's entire state with a backup. Running tasks that the backup lacks are killed. On a terminal, the command asks first if the scheduler knows such a task; an empty scheduler knows none.",
		Args:  cmdutil.RangeArgs(1, 1, "a FILE"),
		RunE: func(cmd *cobra.Command, args []string) error {
			opts.path = args[0]
			return schedutil.WithExitCode(runRestore(cmd.Context(), opts))
		},
	}
	cmd.Flags().BoolVar(&opts.dryRun, "dry-run", false, "only list the running tasks that the backup lacks")
	cmd.Flags().BoolVarP(&opts.yes, "yes", "y", false, "do not ask for confirmation")
	return cmd
}

func runRestore(ctx context.Context, opts *restoreOptions) error {
	f, err := os.Open(opts.path)
	if err != nil {
		return schedutil.UsageErrorf("read backup: %w", err)
	}
	defer f.Close()
	info, err := f.Stat()
	if err != nil || !info.Mode().IsRegular() {
		return schedutil.UsageErrorf("read backup: %s is not a regular file", task.Quote(opts.path))
	}
	c, err := opts.client()
	if err != nil {
		return err
	}
	if opts.dryRun || (!opts.yes && schedutil.CanPrompt(opts.streams)) {
		backup, err := summarizeBackup(io.NewSectionReader(f, 0, info.Size()))
		if err != nil {
			return schedutil.UsageErrorf("read backup: %w", err)
		}
		report, killed, err := previewRestore(ctx, c, backup)
		if err != nil {
			return err
		}
		report = fmt.Sprintf("%s has %s\n%s", task.Quote(opts.path), backup, report)
		if opts.dryRun {
			return opts.streams.Printf("%s", report)
		}
		fmt.Fprint(opts.streams.ErrOut, text.PrintableLines(report))
		if killed > 0 {
			if err := schedutil.Prompt(opts.streams, "restore the backup and kill "+text.Count(killed, "task")); err != nil {
				return err
			}
		}
	}
	status, err := c.Restore(ctx, f, info.Size())
	if err != nil {
		return err
	}
	if status.Mesos == "" {
		status.Mesos = `not connected yet; see "dewar cluster status"`
	}
	return opts.streams.Printf("restored the scheduler's state from %s\n\n%s", task.Quote(opts.path), jobs.Cluster(status))
}

// previewRestore describes and counts the running tasks that a restore would kill.
func previewRestore(ctx context.Context, c *client.Client, backup *backupSummary) (report string, killed int, _ error) {
	tasks, err := c.ListTasks(ctx, client.TaskFilter{Limit: math.MaxInt32})
	if err != nil {
		return "", 0, err
	}
	if len(tasks) == 0 {
		return "cannot tell which tasks a restore kills, because the scheduler knows no tasks; any that started after the backup are killed\n", 0, nil
	}
	rows := format.Table{{"INSTANCE", "STATUS", "HOST", "TASK"}}
	for _, t := range tasks {
		if isRunning(t.Status) && !backup.running[t.ID] {
			rows = append(rows, []string{t.Job + "/" + strconv.Itoa(t.Instance), t.Status, t.Host, t.ID})
			killed++
		}
	}
	if killed == 0 {
		return "the backup has every running task that the scheduler knows\n", 0, nil
	}
	return fmt.Sprintf("a restore kills %s that the backup lacks:\n\n%s", text.Count(killed, "running task"), rows), killed, nil
}
