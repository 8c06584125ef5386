package jobutil

import (
	"context"
	"strings"

	"github.com/spf13/cobra"

	"github.com/dewarhq/dewar/cli/cmdutil"
	"github.com/dewarhq/dewar/host/cmdio"
	"github.com/dewarhq/dewar/scheduler/api/v1"
	"github.com/dewarhq/dewar/scheduler/client"
)

// Printer prints responses as text, separated by blank lines, or as one line of JSON each.
type Printer struct {
	IO   *cmdio.IOStreams
	JSON bool

	separator string
}

// Print prints value if p.JSON is set, and otherwise formatted.
func (p *Printer) Print(value any, formatted string) error {
	if p.JSON {
		return p.IO.PrintJSON(value)
	}
	err := p.IO.Printf("%s%s", p.separator, formatted)
	p.separator = "\n"
	return err
}

// PrintChange prints the response to a request that changed a job.
func (p *Printer) PrintChange(done *v1.Done) error { return p.PrintWarnedChange(done, "") }

// PrintWarnedChange is like PrintChange, but does not repeat a warning that was printed before
// the request.
func (p *Printer) PrintWarnedChange(done *v1.Done, printed string) error {
	if rest := strings.TrimPrefix(strings.TrimPrefix(done.Warning, printed), "; "); rest != "" {
		p.IO.Logf("warning: %s", rest)
	}
	if p.JSON {
		return p.IO.PrintJSON(done)
	}
	return p.IO.Printf("job %s: %s\n", done.Job, done.Said)
}

// QueryOptions are the options of a command that only prints the scheduler's responses.
type QueryOptions struct {
	Client ClientFunc
	Printer
	Args     []string
	FullKeys bool // Args never contain short names
}

// NewQueryCommand completes cmd as a read-only command with a --json flag that calls run.
func NewQueryCommand(cmd *cobra.Command, streams *cmdio.IOStreams, newClient ClientFunc, run func(context.Context, *QueryOptions) error) *cobra.Command {
	opts := &QueryOptions{Client: newClient, Printer: Printer{IO: streams}}
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		opts.Args = args
		return WithExitCode(run(cmd.Context(), opts))
	}
	cmdutil.AddJSONFlag(cmd, &opts.JSON)
	return cmd
}

// ForEachJob calls fn for each job that o.Args select, like the function ForEachJob. Without
// arguments, it calls fn for all jobs.
func (o *QueryOptions) ForEachJob(ctx context.Context, fn func(*client.Client, Target) error) error {
	c, err := o.Client()
	if err != nil {
		return err
	}
	if len(o.Args) == 0 {
		return forAllJobs(ctx, c, fn)
	}
	resolve := resolveArg
	if o.FullKeys {
		resolve = resolveFullKey
	}
	targets, err := resolveAll(ctx, c, o.Args, resolve)
	if err != nil {
		return err
	}
	return forEachTarget(targets, func(t Target) error { return fn(c, t) })
}

func forAllJobs(ctx context.Context, c *client.Client, fn func(*client.Client, Target) error) error {
	list, err := c.ListJobs(ctx, "")
	if err != nil {
		return err
	}
	for _, job := range list {
		if err := fn(c, Target{Key: job.Key}); err != nil && !client.IsNotFound(err) { // removed in the meantime
			return err
		}
	}
	return nil
}

// AddReasonFlag adds --reason to a command that changes the cluster.
func AddReasonFlag(cmd *cobra.Command, reason *string) {
	cmd.Flags().StringVar(reason, "reason", "", "record `TEXT` as the reason for the change")
}
