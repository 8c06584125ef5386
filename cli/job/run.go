package job

import (
	"context"
	"strings"

	"github.com/spf13/cobra"

	"github.com/dewarhq/dewar/cli/clusterdeploy"
	"github.com/dewarhq/dewar/cli/cmdutil"
	"github.com/dewarhq/dewar/cli/jobutil"
	"github.com/dewarhq/dewar/host/cmdio"
)

type runOptions struct {
	clusterdeploy.Options
	loader *jobutil.JobLoader
	keys   []string // empty means all jobs of the file
}

func newRunCommand(streams *cmdio.IOStreams, newClient jobutil.ClientFunc, loader *jobutil.JobLoader) *cobra.Command {
	opts := &runOptions{loader: loader}
	opts.Options = clusterdeploy.Options{Printer: jobutil.Printer{IO: streams}, NewClient: newClient, Load: opts.loadJobs}
	cmd := &cobra.Command{
		Use:        "run FILE [KEY...]",
		SuggestFor: []string{"apply", "deploy", "submit", "up"},
		Short:      "Deploy the jobs of a file and wait until they are ready",
		Long: `Deploy all jobs in FILE, or only the named ones, after checking all of them. The command
is safe to repeat, also after an interruption. It removes no job, and resumes no paused
update or schedule. FILE may be - for stdin.

New and stopped services start together. Changed services are updated in the order of
the file, and cron jobs are scheduled. A batch job starts when the jobs before it are
ready, and the jobs after it wait for its success. It is skipped while the scheduler
retains a success with the same configuration; see "Task history" in
reference/scheduler/jobs.md in the manual.

The exit status is 0 if every service is ready and every batch job has succeeded, 1 after
a failure, 5 if an update is paused or someone else has changed a job, 6 if canaries are
waiting to be promoted, and 111 if the result is unknown. With --json, the last line is
the result. If the command ends early, it lists which jobs are new and which are old, and
the commands that undo the deployment.

With --atomic, a failure returns the services and cron jobs that this command has changed
to their previous revision and size, last first, without canaries and without regard to
--timeout. Batch jobs, new jobs and the deployments of others stay. Nothing is undone if
the exit status is 5, 6 or 111, or if the command is interrupted or killed. If you repeat it
within a day, on any host, and work is left, a failure also undoes the changes of the
earlier attempts.`,
		Example: "  dewar job run shop.yaml\n  dewar job run --dry-run shop.yaml\n  dewar job run --atomic --keep-scale shop.yaml\n  dewar job run --rerun shop.yaml migrate",
		Args:    cmdutil.MinArgs(1, "a FILE"),
		RunE: func(cmd *cobra.Command, args []string) error {
			opts.Path = args[0]
			opts.keys = args[1:]
			return opts.run(cmd.Context())
		},
	}
	loader.AddFlags(cmd)
	jobutil.AddReasonFlag(cmd, &opts.Reason)
	cmdutil.AddJSONFlag(cmd, &opts.JSON)
	cmd.Flags().BoolVar(&opts.DryRun, "dry-run", false, "print the differences and the steps, and change nothing")
	cmd.Flags().BoolVar(&opts.Atomic, "atomic", false, "after a failure, undo the changes to services and cron jobs")
	cmd.Flags().BoolVar(&opts.KeepScale, "keep-scale", false, "keep the number of instances of existing services, whatever the file specifies")
	cmd.Flags().BoolVar(&opts.Rerun, "rerun", false, "also run batch jobs that have already succeeded")
	cmd.Flags().Var(&opts.Timeout, "timeout", "maximum total time (default: each service has its start_timeout to become ready)")
	return cmd
}

// loadJobs reads the selected jobs, and resolves the tags of their images.
func (o *runOptions) loadJobs(ctx context.Context) (jobutil.Selection, error) {
	selection, err := o.loader.Select(o.Path, o.keys)
	if err != nil {
		return selection, err
	}
	return selection, o.loader.PinImages(ctx, selection.Jobs)
}

func (o *runOptions) run(ctx context.Context) error {
	ctx, stop := jobutil.NotifyInterrupt(ctx)
	defer stop()
	result, err := clusterdeploy.Run(ctx, o.Options)
	switch {
	case o.JSON:
		return o.printJSON(result, err)
	case result.Plan != "":
		return o.IO.Printf("%s", result.Plan)
	case result.Summary != "":
		o.IO.Logf("%s", result.Summary)
	}
	o.printLog(result)
	return err
}

// printLog prints the log that a failed deployment quotes.
func (o *runOptions) printLog(result clusterdeploy.Result) {
	if result.Log != "" {
		o.IO.Logf("%s", result.Log)
	}
}

// runResult is the last line of output with --json.
type runResult struct {
	ExitStatus int                       `json:"exit_status"`
	Error      string                    `json:"error,omitempty"`
	Jobs       []clusterdeploy.JobResult `json:"jobs"`
}

// printJSON prints the result of a deployment that has ended with err, and returns its exit status.
func (o *runOptions) printJSON(result clusterdeploy.Result, err error) error {
	line := runResult{ExitStatus: cmdio.ExitCode(err), Jobs: result.Jobs}
	if err != nil {
		line.Error = strings.TrimSuffix(err.Error()+"\n"+result.Log, "\n")
		o.printLog(result)
	}
	return o.IO.PrintResult(line, err)
}
