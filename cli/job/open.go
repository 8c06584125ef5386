package job

import (
	"context"
	"os/exec"

	"github.com/spf13/cobra"

	"github.com/dewarhq/dewar/cli/cmdutil"
	"github.com/dewarhq/dewar/cli/jobutil"
	"github.com/dewarhq/dewar/host/cmdio"
	"github.com/dewarhq/dewar/scheduler/client"
)

// OpenOptions are the options of "dewar job open".
type OpenOptions struct {
	IO     *cmdio.IOStreams
	Client jobutil.ClientFunc
	Loader *jobutil.JobLoader
	Getenv func(string) string
	Arg    string // a file or a job key
}

func newOpenCommand(streams *cmdio.IOStreams, newClient jobutil.ClientFunc, loader *jobutil.JobLoader, getenv func(string) string) *cobra.Command {
	opts := &OpenOptions{IO: streams, Client: newClient, Loader: loader, Getenv: getenv}
	return &cobra.Command{
		Use:   "open FILE|KEY",
		Short: "Open job pages in a browser, or print their URLs",
		Args:  cmdutil.RangeArgs(1, 1, "a FILE or a KEY"),
		RunE: func(cmd *cobra.Command, args []string) error {
			opts.Arg = args[0]
			return RunOpen(cmd.Context(), opts)
		},
	}
}

// RunOpen opens the status of each selected job in a browser. Without one, it prints the URLs.
func RunOpen(ctx context.Context, opts *OpenOptions) error {
	keys := []string{opts.Arg}
	if isFile(opts.Arg) {
		specs, err := opts.Loader.Load(opts.Arg, nil)
		if err != nil {
			return err
		}
		keys = nil
		for _, spec := range specs {
			keys = append(keys, client.JobKey(spec))
		}
	}
	c, err := opts.Client()
	if err != nil {
		return err
	}
	browser := cmdutil.FindBrowser(opts.IO, opts.Getenv)
	return jobutil.ForEachJob(ctx, c, keys, func(t jobutil.Target) error {
		address := c.URLs[0] + client.JobPath(t.Key)
		if browser != "" {
			return exec.CommandContext(ctx, browser, address).Run()
		}
		return opts.IO.Printf("%s\n", address)
	})
}
