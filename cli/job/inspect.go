package job

import (
	"context"
	"os"

	"github.com/spf13/cobra"

	"github.com/dewarhq/dewar/cli/cmdutil"
	"github.com/dewarhq/dewar/cli/jobutil"
	"github.com/dewarhq/dewar/host/cmdio"
)

type inspectOptions struct {
	streams *cmdio.IOStreams
	client  jobutil.ClientFunc
	loader  *jobutil.JobLoader
	args    []string // a file followed by keys, or only keys
	json    bool
}

func newInspectCommand(streams *cmdio.IOStreams, newClient jobutil.ClientFunc, loader *jobutil.JobLoader) *cobra.Command {
	opts := &inspectOptions{streams: streams, client: newClient, loader: loader}
	cmd := &cobra.Command{
		Use:   "inspect FILE [KEY...] | KEY...",
		Short: "Print the full configuration of jobs",
		Long:  "Print the configuration of the jobs in FILE, or of deployed jobs, with all defaults filled in.",
		Args:  cmdutil.MinArgs(1, "a FILE or a KEY"),
		RunE: func(cmd *cobra.Command, args []string) error {
			opts.args = args
			return runInspect(cmd.Context(), opts)
		},
	}
	loader.AddFlags(cmd)
	cmdutil.AddJSONFlag(cmd, &opts.json)
	return cmd
}

func runInspect(ctx context.Context, opts *inspectOptions) error {
	printConfig := func(v any) error { return cmdutil.PrintYAML(opts.streams, v) }
	if opts.json {
		printConfig = opts.streams.PrintJSON
	}
	if isFile(opts.args[0]) {
		selection, err := opts.loader.Select(opts.args[0], opts.args[1:])
		if err != nil {
			return err
		}
		return printConfig(jobutil.JobFile{Jobs: selection.Printable})
	}
	c, err := opts.client()
	if err != nil {
		return err
	}
	return jobutil.ForEachJob(ctx, c, opts.args, func(t jobutil.Target) error {
		config, err := c.JobConfig(ctx, t.Key)
		if err != nil {
			return err
		}
		return printConfig(config)
	})
}

// isFile reports whether an argument that may be a file or a job key is a file.
func isFile(arg string) bool {
	info, err := os.Stat(arg)
	return err == nil && !info.IsDir()
}
