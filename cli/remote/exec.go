package remote

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/dewarhq/dewar/cli/jobutil"
	"github.com/dewarhq/dewar/host/cmdio"
	"github.com/dewarhq/dewar/scheduler/api/v1"
)

type execOptions struct {
	Options
	key     string
	process string // "" selects the only running process
	command []string

	isNew       bool
	interactive bool
	timeout     cmdio.Duration
}

// NewExecCommand returns "dewar job exec".
func NewExecCommand(streams *cmdio.IOStreams, newClient jobutil.ClientFunc) *cobra.Command {
	opts := &execOptions{Options: Options{IO: streams, Client: newClient}}
	cmd := &cobra.Command{
		Use:   "exec (KEY/INSTANCE | --new KEY) -- CMD...",
		Short: "Run a command in the environment of an instance's process",
		Long: `Run CMD with the user, environment, limits and isolation of a running process of an
instance. No shell interprets the arguments. On a terminal, CMD gets one too.

The command logs in to the instance's host with ssh and runs "sudo dewar exec" there, so
the host's access rules apply. With --user root, it omits sudo. On a "dewar local"
cluster, it uses neither ssh nor sudo.

With --new, CMD runs once in a new task, whether or not the job runs. The task has
the image, user, environment and secrets of one process, and the job's files, artifacts,
host mounts, limits and constraints, but no storage and no traffic. This requires only a
token that may deploy the job. -i adds input and a terminal; it uses ssh, and requires
the sleep program in the job's image. Ctrl-C stops CMD, and so does the scheduler two
minutes after this command has died.

Exit status: as for "dewar exec"; 255 if ssh fails, and 1 if sudo denies access. With
--new, 111 if the task does not start or some output is missing.`,
		Example: `  dewar job exec www/prod/web/0 -- sh
  dewar job exec web/2 --process server -- cat /proc/self/limits
  dewar job exec --new www/prod/web -- bin/rake db:migrate:status
  dewar job exec --new -i www/prod/web -- bin/rails console`,
		Args: func(cmd *cobra.Command, args []string) error {
			if cmd.ArgsLenAtDash() != 1 || len(args) < 2 {
				return errors.New(`job exec requires KEY/INSTANCE -- CMD..., or --new KEY -- CMD...; see "dewar help job exec"`)
			}
			return nil
		},
		RunE: func(cmd *cobra.Command, args []string) error {
			opts.key, opts.command = args[0], args[1:]
			switch {
			case opts.isNew && opts.DryRun:
				return jobutil.UsageErrorf("--dry-run cannot be combined with --new")
			case opts.isNew:
				return opts.runNew(cmd.Context())
			case opts.timeout != 0:
				return jobutil.UsageErrorf("--timeout requires --new")
			}
			return runExec(cmd.Context(), opts)
		},
	}
	cmd.Flags().StringVarP(&opts.process, "process", "p", "", "enter the process `NAME` (default: the only running one; with --new, any if they are alike)")
	cmd.Flags().BoolVar(&opts.isNew, "new", false, "run CMD in a new task")
	cmd.Flags().BoolVarP(&opts.interactive, "interactive", "i", false, "with --new, give CMD standard input and a terminal")
	cmd.Flags().Var(&opts.timeout, "timeout", "with --new, wait at most `DURATION` for the task to start (default: 10m)")
	opts.addFlags(cmd)
	cmd.Flags().Lookup("user").Usage = "log in as `USER` (default: as configured for ssh)"
	cmd.Flags().Lookup("ssh-options").Usage = "pass additional space-separated `OPTIONS` to ssh"
	return cmd
}

func runExec(ctx context.Context, opts *execOptions) error {
	t, err := opts.findTask(ctx, opts.key)
	if err != nil {
		return err
	}
	args := opts.execArgs(t)
	if opts.local != nil {
		self, err := os.Executable()
		if err != nil {
			return fmt.Errorf("find the dewar program: %w", err)
		}
		return opts.runDirect(ctx, nil, self, args...)
	}
	command := slices.Concat([]string{"dewar"}, args)
	if opts.User != "root" {
		command = slices.Insert(command, 0, "sudo")
	}
	// The task's user is not the default login: if it could run "sudo dewar exec", so could the task.
	destination := t.Host
	if opts.User != "" {
		destination = opts.User + "@" + t.Host
	}
	terminalFlag := "-T"
	if _, ok := opts.IO.Terminal(); ok {
		terminalFlag = "-t"
	}
	return opts.execute(ctx, "ssh", terminalFlag, "--", destination, shellJoin(command))
}

// execArgs returns the arguments of the dewar command that enters t on its host. They begin with
// "exec", which is what a sudo rule matches.
func (o *execOptions) execArgs(t *v1.Task) []string {
	args := []string{"exec", t.ID}
	if o.process != "" {
		args = append(args, o.process)
	}
	if end := strings.LastIndex(t.Directory, "/slaves/"+t.Agent+"/"); end > 0 {
		args = append(args, "--mesos-root", t.Directory[:end])
	}
	return slices.Concat(args, []string{"--"}, o.command)
}
