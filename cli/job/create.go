package job

import (
	"context"

	"github.com/spf13/cobra"

	"github.com/dewarhq/dewar/cli/clusterdeploy"
	"github.com/dewarhq/dewar/cli/cmdutil"
	"github.com/dewarhq/dewar/cli/jobutil"
	"github.com/dewarhq/dewar/host/cmdio"
	"github.com/dewarhq/dewar/scheduler/client"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/view/jobs"
)

// CreateOptions are the options of "dewar job create".
type CreateOptions struct {
	jobutil.ChangeOptions
	Loader *jobutil.JobLoader
	Path   string
	Keys   []string // empty means all jobs of the file
}

func newCreateCommand(streams *cmdio.IOStreams, newClient jobutil.ClientFunc, loader *jobutil.JobLoader) *cobra.Command {
	opts := &CreateOptions{ChangeOptions: jobutil.NewChangeOptions(streams, newClient), Loader: loader}
	cmd := &cobra.Command{
		Use:   "create FILE [KEY...]",
		Short: "Create jobs from a file",
		Long: `Create all jobs in FILE, or only the named ones. If the scheduler would reject one of
them, none is created.

With --wait, the command returns when all instances of a service are ready, or when all
instances of a batch job have finished. The exit status is 1 if an instance of a service
is in a crash loop, or if an instance of a batch job has failed.`,
		Example: "  dewar job create --wait jobs.yaml\n  dewar job create jobs.yaml www/prod/web --bind profile.size=3",
		Args:    cmdutil.MinArgs(1, "a FILE"),
		RunE: func(cmd *cobra.Command, args []string) error {
			opts.Path, opts.Keys = args[0], args[1:]
			return RunCreate(cmd.Context(), opts)
		},
	}
	loader.AddFlags(cmd)
	opts.AddFlags(cmd, jobutil.DefaultWaitTimeout)
	return cmd
}

// RunCreate creates the selected jobs of a file.
func RunCreate(ctx context.Context, opts *CreateOptions) error {
	specs, err := opts.Loader.LoadPinned(ctx, opts.Path, opts.Keys)
	if err != nil {
		return err
	}
	c, err := opts.Client()
	if err != nil {
		return err
	}
	if len(specs) > 1 {
		if err := checkCreate(ctx, c, specs); err != nil {
			return jobutil.WithExitCode(err)
		}
	}
	var created []jobutil.Target
	for _, spec := range specs {
		done, err := c.CreateJob(ctx, spec)
		if err != nil {
			return jobutil.WithExitCode(err)
		}
		if err := opts.PrintChange(done); err != nil {
			return err
		}
		created = append(created, jobutil.Target{Key: client.JobKey(spec), Revision: done.Revision})
	}
	return opts.WaitForJobs(ctx, c, created, jobs.Settled)
}

// checkCreate returns an error if the scheduler would reject one of the jobs.
func checkCreate(ctx context.Context, c *client.Client, specs []*task.Job) error {
	var errs []error
	for _, spec := range specs {
		errs = append(errs, c.CheckCreateJob(ctx, spec))
	}
	if err := jobutil.JoinDistinct(errs...); err != nil {
		return err
	}
	var steps []clusterdeploy.QuotaStep
	for _, spec := range specs {
		diff, err := c.DiffJob(ctx, spec)
		if err != nil {
			return err
		}
		steps = append(steps, clusterdeploy.QuotaStep{Diff: diff})
	}
	return clusterdeploy.CheckQuotaPlan(steps)
}
