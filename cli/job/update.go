package job

import (
	"context"
	"strings"

	"github.com/spf13/cobra"

	"github.com/dewarhq/dewar/cli/cmdutil"
	"github.com/dewarhq/dewar/cli/jobutil"
	"github.com/dewarhq/dewar/host/cmdio"
	v1 "github.com/dewarhq/dewar/scheduler/api/v1"
	"github.com/dewarhq/dewar/scheduler/client"
	"github.com/dewarhq/dewar/task"
)

// UpdateOptions are the options of "dewar job update".
type UpdateOptions struct {
	jobutil.ChangeOptions
	Loader *jobutil.JobLoader
	Path   string
	Keys   []string // may select instances; empty means all jobs of the file
	Reason string
}

func newUpdateCommand(streams *cmdio.IOStreams, newClient jobutil.ClientFunc, loader *jobutil.JobLoader) *cobra.Command {
	opts := &UpdateOptions{ChangeOptions: jobutil.NewChangeOptions(streams, newClient), Loader: loader}
	cmd := &cobra.Command{
		Use:   "update FILE [KEY[/INSTANCES]...]",
		Short: "Start a rolling update from a file",
		Long: `Replace each service instance whose configuration differs from FILE, following the job's
update_config. A job that does not exist yet is created through a rolling update.
If INSTANCES is given, only those instances are updated.

With --wait, the command returns when the update has finished or is paused. The exit
status is 0 if all instances were updated, 5 if the update is paused, and 1 otherwise.
If no task is replaced and the job is not known to work, it waits as "job create" does.`,
		Example: "  dewar job update --wait web.yaml\n  dewar job update web.yaml www/prod/web/0,3",
		Args:    cmdutil.MinArgs(1, "a FILE"),
		RunE: func(cmd *cobra.Command, args []string) error {
			opts.Path, opts.Keys = args[0], args[1:]
			return RunUpdate(cmd.Context(), opts)
		},
	}
	loader.AddFlags(cmd)
	jobutil.AddReasonFlag(cmd, &opts.Reason)
	opts.AddFlags(cmd, 0)
	return cmd
}

// RunUpdate starts an update of each selected job of a file.
func RunUpdate(ctx context.Context, opts *UpdateOptions) error {
	keys, instances, err := splitInstances(opts)
	if err != nil {
		return err
	}
	specs, err := opts.Loader.LoadPinned(ctx, opts.Path, keys)
	if err != nil {
		return err
	}
	for _, spec := range specs {
		if len(specs) > 1 && !spec.Service && spec.CronSchedule == "" {
			return jobutil.UsageErrorf("job %s is a batch job and cannot be updated; use \"dewar job run\", or list the keys of the other jobs after the file name", client.JobKey(spec))
		}
	}
	c, err := opts.Client()
	if err != nil {
		return err
	}
	warned, err := warnBeforeUpdate(ctx, c, opts.IO, specs, instances)
	if err != nil {
		return jobutil.WithExitCode(err)
	}
	var responses []*v1.Done
	for _, spec := range specs {
		key := client.JobKey(spec)
		done, err := c.UpdateJob(ctx, spec, client.UpdateOptions{Instances: instances[key], Reason: opts.Reason})
		if err != nil {
			return jobutil.WithExitCode(err)
		}
		if err := opts.PrintWarnedChange(done, warned[key]); err != nil {
			return err
		}
		responses = append(responses, done)
	}
	return opts.WaitForRollouts(ctx, c, responses)
}

// warnBeforeUpdate prints the scheduler's warning for each job, and returns the warnings by job key.
// It omits an update of selected instances, which undoes no manual scale; the response has its warnings.
func warnBeforeUpdate(ctx context.Context, c *client.Client, streams *cmdio.IOStreams, specs []*task.Job, instances map[string][]int) (map[string]string, error) {
	warnings := map[string]string{}
	for _, spec := range specs {
		key := client.JobKey(spec)
		if len(instances[key]) > 0 {
			continue
		}
		diff, err := c.DiffJob(ctx, spec)
		if err != nil {
			return nil, err
		}
		if diff.Warning != "" {
			streams.Logf("warning: %s", diff.Warning)
			warnings[key] = diff.Warning
		}
	}
	return warnings, nil
}

// splitInstances removes the /INSTANCES suffixes from opts.Keys, and returns them by job key.
func splitInstances(opts *UpdateOptions) (keys []string, instances map[string][]int, err error) {
	instances = map[string][]int{}
	for _, arg := range opts.Keys {
		s, err := opts.Loader.ParseInstances(opts.Path, arg)
		if err != nil {
			return nil, nil, err
		}
		if len(s.Instances) > 0 {
			instances[s.Pattern] = s.Instances
			arg = strings.TrimPrefix(s.Cluster+"/"+s.Pattern, "/")
		}
		keys = append(keys, arg)
	}
	return keys, instances, nil
}
