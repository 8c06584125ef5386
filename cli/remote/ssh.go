package remote

import (
	"context"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"github.com/dewarhq/dewar/cli/cmdutil"
	"github.com/dewarhq/dewar/cli/jobutil"
	"github.com/dewarhq/dewar/host/cmdio"
	"github.com/dewarhq/dewar/internal/text"
	"github.com/dewarhq/dewar/scheduler/api/v1"
	"github.com/dewarhq/dewar/task"
)

// SSHOptions are the options of "dewar task ssh".
type SSHOptions struct {
	Options
	Key         string
	Tunnels     []string // PORT:NAME
	Command     string   // empty means a login shell
	AnyInstance bool     // if Key selects several instances, use a running one
}

func newSSHCommand(streams *cmdio.IOStreams, newClient jobutil.ClientFunc) *cobra.Command {
	opts := &SSHOptions{Options: Options{IO: streams, Client: newClient}}
	cmd := &cobra.Command{
		Use:   "ssh KEY/INSTANCE",
		Short: "Open a shell in the sandbox of an instance",
		Args:  cmdutil.RangeArgs(1, 1, "a KEY/INSTANCE"),
		RunE: func(cmd *cobra.Command, args []string) error {
			opts.Key = args[0]
			return RunSSH(cmd.Context(), opts)
		},
	}
	cmd.Flags().StringArrayVarP(&opts.Tunnels, "tunnel", "L", nil, "forward a local port to a named port of the task, as `PORT:NAME`")
	cmd.Flags().StringVarP(&opts.Command, "command", "c", "", "run `COMMAND` instead of a shell")
	opts.addFlags(cmd)
	return cmd
}

// RunSSH opens a shell, or runs a command on a terminal, in the sandbox of an instance.
func RunSSH(ctx context.Context, opts *SSHOptions) error {
	t, err := opts.chooseTask(ctx)
	if err != nil {
		return err
	}
	opts.warnAboutImage(ctx, t)
	args := []string{"-t"}
	for _, tunnel := range opts.Tunnels {
		localPort, name, _ := strings.Cut(tunnel, ":")
		if t.Ports[name] == 0 {
			return jobutil.UsageErrorf(`invalid tunnel %s: expected PORT:NAME, with a port name from "dewar job status %s"`, task.Quote(tunnel), opts.Key)
		}
		if opts.local != nil {
			opts.IO.Logf("a local cluster needs no tunnel: port %s is at localhost:%d", name, t.Ports[name])
		}
		args = append(args, "-L", fmt.Sprintf("%s:%s:%d", localPort, t.Host, t.Ports[name]))
	}
	script := "cd " + text.ShellQuote(t.Directory) + ` && exec "${SHELL:-/bin/sh}" -l`
	if opts.Command != "" {
		script = opts.sandboxScript(t, opts.Command)
	}
	return opts.runScript(ctx, t, script, args...)
}

func (o *SSHOptions) chooseTask(ctx context.Context) (*v1.Task, error) {
	if !o.AnyInstance {
		return o.findTask(ctx, o.Key)
	}
	tasks, err := o.findTasks(ctx, o.Key)
	if err != nil {
		return nil, err
	}
	for _, t := range tasks {
		if t.Status == v1.TaskRunning {
			return t, nil
		}
	}
	return tasks[0], nil
}
