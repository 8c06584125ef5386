package job

import (
	"context"

	"github.com/spf13/cobra"

	"github.com/dewarhq/dewar/cli/cmdutil"
	"github.com/dewarhq/dewar/cli/jobutil"
	"github.com/dewarhq/dewar/host/cmdio"
	"github.com/dewarhq/dewar/view/jobs"
)

// DiffOptions are the options of "dewar job diff".
type DiffOptions struct {
	IO     *cmdio.IOStreams
	Client jobutil.ClientFunc
	Loader *jobutil.JobLoader
	Path   string
	Keys   []string // empty means all jobs of the file
	JSON   bool
}

func newDiffCommand(streams *cmdio.IOStreams, newClient jobutil.ClientFunc, loader *jobutil.JobLoader) *cobra.Command {
	opts := &DiffOptions{IO: streams, Client: newClient, Loader: loader}
	cmd := &cobra.Command{
		Use:   "diff FILE [KEY...]",
		Short: "Compare a job file with the deployed jobs",
		Long: `Print one line for each difference between the jobs in FILE and the deployed jobs.
A cmdline with several lines is compared line by line.
The exit status is 0 if there are no differences, and 1 if there are.`,
		Args: cmdutil.MinArgs(1, "a FILE"),
		RunE: func(cmd *cobra.Command, args []string) error {
			opts.Path, opts.Keys = args[0], args[1:]
			differs, err := RunDiff(cmd.Context(), opts)
			if err == nil && differs {
				return cmdio.SilentExit(cmdio.ExitFailed)
			}
			return err
		},
	}
	loader.AddFlags(cmd)
	cmdutil.AddJSONFlag(cmd, &opts.JSON)
	return cmd
}

// RunDiff prints how the selected jobs of a file differ from the deployed ones, and reports
// whether any does.
func RunDiff(ctx context.Context, opts *DiffOptions) (differs bool, err error) {
	specs, err := opts.Loader.LoadPinned(ctx, opts.Path, opts.Keys)
	if err != nil {
		return false, err
	}
	c, err := opts.Client()
	if err != nil {
		return false, err
	}
	var keys []string
	for _, spec := range specs {
		diff, err := c.DiffJob(ctx, spec)
		if err != nil {
			return false, jobutil.WithExitCode(err)
		}
		if diff.Warning != "" {
			opts.IO.Logf("warning: %s", diff.Warning)
		}
		keys = append(keys, diff.Job)
		differs = differs || diff.New || len(diff.Lines) > 0
		printer := jobutil.Printer{IO: opts.IO, JSON: opts.JSON}
		if err := printer.Print(diff, jobs.Diff(diff)); err != nil {
			return false, err
		}
	}
	if len(opts.Keys) == 0 {
		printUnlistedJobs(ctx, opts.IO, c, keys)
	}
	return differs, nil
}
