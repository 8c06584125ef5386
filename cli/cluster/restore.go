package cluster

import (
	"context"
	"fmt"
	"io"
	"os"

	"github.com/spf13/cobra"

	"github.com/dewarhq/dewar/cli/cmdutil"
	"github.com/dewarhq/dewar/cli/jobutil"
	"github.com/dewarhq/dewar/host/cmdio"
	"github.com/dewarhq/dewar/internal/text"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/view/jobs"
)

type restoreOptions struct {
	streams *cmdio.IOStreams
	client  jobutil.ClientFunc
	path    string
	dryRun  bool
	yes     bool
}

func newRestoreCommand(streams *cmdio.IOStreams, newClient jobutil.ClientFunc) *cobra.Command {
	opts := &restoreOptions{streams: streams, client: newClient}
	cmd := &cobra.Command{
		Use:   "restore FILE",
		Short: "Replace the scheduler's entire state with a backup",
		Long:  "Replace the scheduler's entire state with a backup. Jobs that the backup lacks are removed, and running tasks that it lacks are killed. Unless the scheduler has no jobs, the command lists them and asks for confirmation; without a terminal, it requires --yes.",
		Args:  cmdutil.RangeArgs(1, 1, "a FILE"),
		RunE: func(cmd *cobra.Command, args []string) error {
			opts.path = args[0]
			return jobutil.WithExitCode(runRestore(cmd.Context(), opts))
		},
	}
	cmd.Flags().BoolVar(&opts.dryRun, "dry-run", false, "only list the jobs and running tasks that the backup lacks")
	cmd.Flags().BoolVarP(&opts.yes, "yes", "y", false, "do not ask for confirmation")
	return cmd
}

func runRestore(ctx context.Context, opts *restoreOptions) error {
	f, err := os.Open(opts.path)
	if err != nil {
		return jobutil.UsageErrorf("read backup: %w", err)
	}
	defer f.Close()
	info, err := f.Stat()
	if err != nil || !info.Mode().IsRegular() {
		return jobutil.UsageErrorf("read backup: %s is not a regular file", task.Quote(opts.path))
	}
	c, err := opts.client()
	if err != nil {
		return err
	}
	if opts.dryRun || !opts.yes {
		preview, err := previewRestore(ctx, c, opts.path, io.NewSectionReader(f, 0, info.Size()))
		if err != nil {
			return err
		}
		if opts.dryRun {
			return opts.streams.Printf("%s", preview)
		}
		if err := confirmRestore(opts.streams, preview); err != nil {
			return err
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

// confirmRestore prints a preview, and returns an error unless the scheduler is empty or the user confirms it.
func confirmRestore(streams *cmdio.IOStreams, preview *restorePreview) error {
	fmt.Fprint(streams.ErrOut, text.PrintableLines(preview.String()))
	if preview.currentJobs == 0 {
		return nil
	}
	if !jobutil.CanPrompt(streams) {
		return jobutil.UsageErrorf("the scheduler has %s, so a restore requires confirmation, but stdin is not a terminal; to %s, use --yes",
			text.Count(preview.currentJobs, "job"), preview.request())
	}
	return jobutil.Prompt(streams, preview.request())
}
