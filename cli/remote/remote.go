package remote

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"syscall"

	"github.com/spf13/cobra"

	"github.com/dewarhq/dewar/cli/jobutil"
	"github.com/dewarhq/dewar/host/cmdio"
	"github.com/dewarhq/dewar/internal/text"
	"github.com/dewarhq/dewar/mesos/localctl"
	"github.com/dewarhq/dewar/sandbox"
	"github.com/dewarhq/dewar/scheduler/api/v1"
	"github.com/dewarhq/dewar/task"
)

// NewCommand returns "dewar task".
func NewCommand(streams *cmdio.IOStreams, getenv func(string) string) *cobra.Command {
	cmd := &cobra.Command{
		Use:     "task",
		Short:   "Access the sandboxes of a cluster's tasks over SSH",
		Example: "  dewar task ssh www/prod/web/0",
		Long: "Open a shell, run a command or copy files in the sandbox of a job's instance, using SSH.\n" +
			"On a \"dewar local\" cluster, the commands run directly instead.\n\n" + jobutil.KeyHelp,
	}
	newClient := jobutil.NewGroup(cmd, streams, getenv)
	cmd.AddCommand(newSSHCommand(streams, newClient), newRunCommand(streams, newClient), newSCPCommand(streams, newClient))
	return cmd
}

// Options are the options shared by the commands that use ssh or scp.
type Options struct {
	IO     *cmdio.IOStreams
	Client jobutil.ClientFunc

	User       string // empty means the task's user
	ConfigFile string // ssh configuration file; empty means the default
	ExtraArgs  string // further options for ssh or scp, separated by spaces
	DryRun     bool

	ExpandTemplates bool // bind templates such as {{thermos.ports[http]}} in commands, as Aurora does
	PrefixHost      bool // RunCommand prints all output on stdout and starts each line with the host, as Aurora does

	local   *localctl.Cluster // set by connect if commands run directly on this host
	noInput bool              // commands read from /dev/null
}

func (o *Options) addFlags(cmd *cobra.Command) {
	cmd.Flags().StringVar(&o.User, "user", "", "log in as `USER` (default: the task's user)")
	cmd.Flags().StringVarP(&o.ConfigFile, "ssh-config", "F", "", "read the SSH configuration from `FILE`")
	cmd.Flags().StringVar(&o.ExtraArgs, "ssh-options", "", "pass additional space-separated `OPTIONS` to ssh or scp")
	cmd.Flags().BoolVarP(&o.DryRun, "dry-run", "n", false, "print the command instead of running it")
}

// findTasks returns the newest task of each selected instance that has been placed on a host. It
// returns at least one task.
func (o *Options) findTasks(ctx context.Context, key string) ([]*v1.Task, error) {
	c, err := o.connect()
	if err != nil {
		return nil, err
	}
	var tasks []*v1.Task
	err = jobutil.ForEachJob(ctx, c, []string{key}, func(t jobutil.Target) error {
		status, err := c.JobStatus(ctx, t.Key)
		if err != nil {
			return err
		}
		instances, err := t.Filter(status.Each)
		for _, instance := range instances {
			if instance.Task != nil && instance.Task.Host != "" {
				tasks = append(tasks, instance.Task)
			}
		}
		return err
	})
	switch {
	case err != nil:
		return nil, err
	case len(tasks) == 0:
		return nil, jobutil.ConflictErrorf(`%s is not placed on any host; see "dewar job why %[1]s"`, key)
	}
	return tasks, o.checkSandboxes(tasks...)
}

// checkSandboxes returns an error unless the sandboxes of one or more placed tasks can be used.
func (o *Options) checkSandboxes(tasks ...*v1.Task) error {
	if tasks[0].Directory == "" {
		return errors.New("the scheduler does not know the sandbox directories of its tasks")
	}
	if o.local != nil {
		return checkLocalTasks(o.local, tasks)
	}
	return nil
}

// findTask is findTasks for commands that require exactly one instance.
func (o *Options) findTask(ctx context.Context, key string) (*v1.Task, error) {
	tasks, err := o.findTasks(ctx, key)
	if err != nil {
		return nil, err
	}
	if len(tasks) > 1 {
		return nil, jobutil.UsageErrorf("%s matches %d instances; specify one, such as %s/%d", key, len(tasks), tasks[0].Job, tasks[0].Instance)
	}
	return tasks[0], nil
}

// warnAboutImage warns that the files of a task's image are out of reach. It prints nothing if the
// job's configuration cannot be read.
func (o *Options) warnAboutImage(ctx context.Context, t *v1.Task) {
	c, err := o.connect()
	if err != nil {
		return
	}
	job, err := jobutil.ReadJob(ctx, c, t.Job)
	if err == nil && len(job.Task.ImageNames()) > 0 {
		o.IO.Logf(`warning: this command sees the host's files, not those in the image; for those, use "dewar job exec %s/%d"`, t.Job, t.Instance)
	}
}

// destination returns USER@HOST. It must follow "--" in a command line, because a job's user name
// may look like an option.
func (o *Options) destination(t *v1.Task) string {
	return cmp.Or(o.User, t.User, "root") + "@" + t.Host
}

// sandboxScript returns a shell script that runs command in the sandbox of t.
func (o *Options) sandboxScript(t *v1.Task, command string) string {
	if o.ExpandTemplates {
		values := task.Launch{ID: t.ID, Instance: t.Instance, Hostname: t.Host, Ports: t.Ports}
		command, _ = values.AllBindings().Expand(command) // unknown templates are part of the command
	}
	return "cd " + text.ShellQuote(t.Directory) + " || exit; " + command
}

// runScript runs a shell script on the host of t. sshArgs precede the destination.
func (o *Options) runScript(ctx context.Context, t *v1.Task, script string, sshArgs ...string) error {
	if o.local != nil {
		return o.runDirect(ctx, t, sandbox.Shell, "-c", script)
	}
	return o.execute(ctx, "ssh", append(sshArgs, "--", o.destination(t), script)...)
}

// execute runs ssh or scp with the user's options.
func (o *Options) execute(ctx context.Context, program string, args ...string) error {
	args = append(strings.Fields(o.ExtraArgs), args...)
	if o.ConfigFile != "" {
		args = append([]string{"-F", o.ConfigFile}, args...)
	}
	return o.run(exec.CommandContext(ctx, program, args...))
}

// run runs a command with the standard streams, and returns its exit status as a silent error.
// With DryRun it only prints the command line.
func (o *Options) run(cmd *exec.Cmd) error {
	if o.DryRun {
		return o.IO.Printf("%s\n", shellJoin(cmd.Args))
	}
	cmd.Stdout, cmd.Stderr = o.IO.Out, o.IO.ErrOut
	if !o.noInput {
		cmd.Stdin = o.IO.In
	}
	err := cmd.Run()
	exit, exited := errors.AsType[*exec.ExitError](err)
	switch {
	case exited && exit.ExitCode() >= 0:
		return cmdio.SilentExit(exit.ExitCode())
	case exited && o.local != nil:
		return cmdio.SilentExit(128 + int(exit.Sys().(syscall.WaitStatus).Signal()))
	case errors.Is(err, exec.ErrNotFound):
		return fmt.Errorf("%s not found in PATH (%s)", cmd.Args[0], os.Getenv("PATH"))
	}
	return err
}

// shellJoin returns the command line that a POSIX shell splits into args.
func shellJoin(args []string) string {
	quoted := make([]string, len(args))
	for i, arg := range args {
		quoted[i] = text.ShellQuote(arg)
	}
	return strings.Join(quoted, " ")
}
