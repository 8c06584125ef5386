package job

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/dewarhq/dewar/cli/cmdutil"
	"github.com/dewarhq/dewar/cli/jobutil"
	"github.com/dewarhq/dewar/host/cmdio"
	"github.com/dewarhq/dewar/internal/safefile"
	v1 "github.com/dewarhq/dewar/scheduler/api/v1"
	"github.com/dewarhq/dewar/scheduler/client"
	"github.com/dewarhq/dewar/task/file"
	"github.com/dewarhq/dewar/view/jobs"
)

type killOptions struct {
	jobutil.ChangeOptions
	keys   []string
	reason string
	now    bool
}

func newKillCommand(streams *cmdio.IOStreams, newClient jobutil.ClientFunc) *cobra.Command {
	opts := &killOptions{ChangeOptions: jobutil.NewChangeOptions(streams, newClient)}
	cmd := &cobra.Command{
		Use:     "stop KEY[/INSTANCES]...",
		Aliases: []string{"kill"},
		Short:   "Stop jobs or instances",
		Long: `Stop jobs, or some of their instances. They stay stopped until "dewar job start" or
the next deployment, and a service or cron job exists until "dewar job rm". With --wait,
the command returns when all tasks have exited, even tasks of earlier revisions. It
exits with status 4 if a task is on an unreachable host, and so may still be running.
On a terminal, it asks before a pattern stops several jobs; its alias kill does not.

Stopping a job aborts its update, and the instances keep their revisions. The command
then prints how to return to the previous release.

Stopping a whole cron job also suspends its schedule. Stopping individual instances
leaves the schedule in place.`,
		Args: cmdutil.MinArgs(1, "at least one KEY"),
		RunE: func(cmd *cobra.Command, args []string) error {
			opts.keys = args
			if cmd.CalledAs() == "stop" {
				opts.Confirm.Action = "stop"
				opts.Confirm.Patterns = true
			}
			err := runKill(cmd.Context(), opts)
			if cmdio.ExitCode(err) == cmdio.ExitUsage {
				return withKeysOfFile(err, args[0])
			}
			return err
		},
	}
	cmd.Flags().BoolVar(&opts.now, "now", false, "kill at once, also tasks that are already stopping")
	jobutil.AddReasonFlag(cmd, &opts.reason)
	opts.Confirm.AddFlag(cmd, "kill")
	opts.AddFlags(cmd, jobutil.DefaultWaitTimeout)
	return cmd
}

func runKill(ctx context.Context, opts *killOptions) error {
	return opts.ChangeJobs(ctx, opts.keys, jobs.Terminated, func(c *client.Client, t jobutil.Target) (*v1.Done, error) {
		return c.KillJob(ctx, t.Key, v1.Kill{Instances: t.Instances, Reason: opts.reason, Now: opts.now})
	})
}

// withKeysOfFile adds the keys of a job file to the error about an argument, if that is such a file.
func withKeysOfFile(err error, arg string) error {
	data, readErr := safefile.ReadLimited(arg, file.MaxSize)
	if readErr != nil {
		return err
	}
	f, parseErr := file.Parse(arg, data)
	if parseErr != nil {
		return err
	}
	keys := f.Keys(nil)
	if len(keys) == 0 {
		return err
	}
	if slices.ContainsFunc(keys, func(key string) bool { return strings.Contains(key, "{{") }) {
		return fmt.Errorf("%w\n%s is a file; specify the keys of its jobs, which \"dewar job list\" shows", err, arg)
	}
	return fmt.Errorf("%w\n%s is a file; specify the keys of its jobs: %s", err, arg, strings.Join(keys, " "))
}
