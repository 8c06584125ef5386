package remote

import (
	"context"
	"strings"

	"github.com/spf13/cobra"
	"golang.org/x/term"

	"github.com/dewarhq/dewar/cli/cmdutil"
	"github.com/dewarhq/dewar/cli/jobutil"
	"github.com/dewarhq/dewar/host/cmdio"
)

func newRunCommand(streams *cmdio.IOStreams, newClient jobutil.ClientFunc) *cobra.Command {
	opts := &Options{IO: streams, Client: newClient}
	cmd := &cobra.Command{
		Use:   "run KEY[/INSTANCES] COMMAND...",
		Short: "Run a shell command in the sandbox of each instance, one at a time",
		Long:  "Run a shell command in the sandbox of each instance, one at a time. With several instances,\nthe commands get no input, unless it is a terminal.",
		Args:  cmdutil.MinArgs(2, "a KEY and a COMMAND"),
		RunE: func(cmd *cobra.Command, args []string) error {
			return RunCommand(cmd.Context(), opts, args[0], args[1:])
		},
	}
	cmd.Flags().SetInterspersed(false) // flags after the command belong to it
	opts.addFlags(cmd)
	return cmd
}

// RunCommand runs a shell command in the sandbox of each instance that key selects. The exit
// status comes from the first command that failed.
func RunCommand(ctx context.Context, opts *Options, key string, command []string) error {
	tasks, err := opts.findTasks(ctx, key)
	if err != nil {
		return err
	}
	if command[0] == "--" && len(command) > 1 {
		command = command[1:]
	}
	opts.noInput = len(tasks) > 1 && !term.IsTerminal(int(opts.IO.In.Fd())) // the first instance would consume all of it
	var errs []error
	for _, t := range tasks {
		opts := opts
		if opts.PrefixHost {
			opts = opts.withPrefix(t.Host + ":  ")
		} else if len(tasks) > 1 && !opts.DryRun {
			opts.IO.Logf("%s/%d on %s:", t.Job, t.Instance, t.Host)
		}
		errs = append(errs, opts.runScript(ctx, t, opts.sandboxScript(t, strings.Join(command, " "))))
		if w, ok := opts.IO.Out.(*prefixWriter); ok {
			errs = append(errs, w.endLine())
		}
	}
	return jobutil.JoinDistinct(errs...)
}
