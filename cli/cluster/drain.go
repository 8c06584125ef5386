package cluster

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"github.com/dewarhq/dewar/cli/cmdutil"
	"github.com/dewarhq/dewar/cli/jobutil"
	"github.com/dewarhq/dewar/host/cmdio"
	"github.com/dewarhq/dewar/internal/text"
	v1 "github.com/dewarhq/dewar/scheduler/api/v1"
	"github.com/dewarhq/dewar/scheduler/client"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/view/jobs"
)

const (
	defaultDrainTimeout = 2 * time.Hour // the scheduler's default, shown in help
	drainPollInterval   = time.Second
)

type drainOptions struct {
	jobutil.Printer
	client  jobutil.ClientFunc
	request v1.Maintenance // without hosts, the command only shows the drains
	wait    bool
}

func newDrainCommand(streams *cmdio.IOStreams, newClient jobutil.ClientFunc) *cobra.Command {
	opts := &drainOptions{Printer: jobutil.Printer{IO: streams}, client: newClient}
	timeout := cmdio.Duration(defaultDrainTimeout)
	var until string
	cmd := &cobra.Command{
		Use:   "drain [HOST...]",
		Short: "Drain hosts for maintenance, or list drains",
		Long: `Move the tasks of the given hosts to other hosts, as fast as each job's sla_policy allows.
After the timeout, all remaining tasks are stopped. No new tasks are placed on the hosts
until you run "dewar cluster activate" or the --until time is reached.

HOST is a full or short host name, or an agent ID. For a host that is already being
drained, only the options that you specify are changed. With --wait, an unknown host is
an error, and nothing is drained. Without HOST, the command lists all drains.`,
		Example: "  dewar cluster drain --wait --until 3h --reason upgrade agent1\n  dewar cluster drain",
		RunE: func(cmd *cobra.Command, hosts []string) (err error) {
			opts.request.Hosts = hosts
			if cmd.Flags().Changed("timeout") {
				opts.request.Timeout = new(time.Duration(timeout).Seconds())
			}
			if len(hosts) > 0 {
				if opts.request.Until, err = parseTime(until, time.Now()); err != nil {
					return cmdio.UsageError(err)
				}
			}
			return jobutil.WithExitCode(runDrain(cmd.Context(), opts))
		},
	}
	cmd.Flags().StringVar(&until, "until", "", "return the hosts to service at `TIME`: 18:30, \"2026-01-31 18:30\", or a duration such as 3h")
	cmd.Flags().Var(&timeout, "timeout", "time after which tasks are stopped regardless of sla_policy; 0 means immediately")
	cmd.Flags().BoolVar(&opts.wait, "wait", false, "wait until no tasks remain and show the progress")
	jobutil.AddReasonFlag(cmd, &opts.request.Reason)
	cmdutil.AddJSONFlag(cmd, &opts.JSON)
	return cmd
}

func runDrain(ctx context.Context, opts *drainOptions) error {
	c, err := opts.client()
	if err != nil {
		return err
	}
	if opts.wait {
		c.OutageTimeout = jobutil.OutageTimeout
	}
	var drains []v1.Drain
	warned := false
	if len(opts.request.Hosts) == 0 {
		drains, err = c.ListDrains(ctx)
	} else {
		if opts.wait {
			if err := requireKnownHosts(ctx, c, opts.request.Hosts); err != nil {
				return err
			}
		}
		warned = warnPinnedInstances(ctx, c, opts)
		drains, err = c.DrainHosts(ctx, opts.request)
		hasUnknown := warnUnknownHosts(opts.IO, drains)
		if hasUnknown && opts.wait { // a drain in advance has taken the short name of a host
			return cmdio.UsageError(errors.New("cannot wait for the drain of an unknown host; remove that drain, and try again"))
		}
	}
	if err != nil {
		return err
	}
	if opts.wait {
		if drains, err = waitForDrains(ctx, c, drains, jobutil.NewProgressDisplay(opts.IO, len(drains), opts.JSON)); err != nil {
			return err
		}
	}
	if warned && !opts.JSON { // do not repeat it
		for i := range drains {
			drains[i].Down = nil
		}
	}
	return opts.Print(v1.Drains{Drains: drains}, jobs.Drains(drains, time.Now()))
}

// warnPinnedInstances names the instances that cannot leave the hosts.
func warnPinnedInstances(ctx context.Context, c *client.Client, opts *drainOptions) (warned bool) {
	all, err := c.ListVolumes(ctx, "")
	if err != nil {
		return false // the drain reports the problem
	}
	for _, host := range opts.request.Hosts {
		if warning := jobs.DrainWarning(host, all.Volumes); warning != "" {
			opts.IO.Logf("warning: %s", text.Printable(warning))
			warned = true
		}
	}
	return warned
}

// waitForDrains waits until no tasks remain on the hosts of initial, and returns their final
// status. It fails if one of the hosts is activated before that.
func waitForDrains(ctx context.Context, c *client.Client, initial []v1.Drain, display *jobutil.ProgressDisplay) ([]v1.Drain, error) {
	ctx, stop := jobutil.NotifyInterrupt(ctx)
	defer stop()
	current := initial
	lastCount := map[string]int{}
	for {
		byHost := map[string]v1.Drain{}
		for _, d := range current {
			byHost[d.Host] = d
		}
		var watched []v1.Drain
		remaining := 0
		for i, first := range initial {
			d, ok := byHost[first.Host]
			if ok {
				watched = append(watched, d)
			} else if n := lastCount[first.Host]; n > 0 {
				return nil, jobutil.ConflictErrorf(`host %s was activated with %s remaining; run "dewar cluster drain %[1]s" to start over`, first.Host, text.Count(n, "task"))
			}
			lastCount[first.Host] = d.Tasks
			remaining += d.Tasks
			display.Update(i, first.Host, jobs.Progress{Reached: max(0, first.Tasks-d.Tasks), Wanted: first.Tasks, Summary: fmt.Sprintf("%d left", d.Tasks)})
		}
		if remaining == 0 {
			return watched, nil
		}
		select {
		case <-time.After(drainPollInterval):
		case <-ctx.Done():
			return nil, fmt.Errorf(`interrupted with %s remaining; the drain continues, see "dewar cluster drain"`, text.Count(remaining, "task"))
		}
		var err error
		if current, err = c.ListDrains(ctx); err != nil {
			return nil, fmt.Errorf(`%w; the drain continues, see "dewar cluster drain --wait"`, err)
		}
	}
}

// parseTime parses a local time, or a duration that is added to now. A time of day means its next
// occurrence. An empty value is the zero time.
func parseTime(value string, now time.Time) (time.Time, error) {
	if value == "" {
		return time.Time{}, nil
	}
	if d, err := task.ParseDuration(value); err == nil && d > 0 {
		return now.Add(time.Duration(d)), nil
	}
	if t, err := time.ParseInLocation("15:04", value, now.Location()); err == nil {
		t = time.Date(now.Year(), now.Month(), now.Day(), t.Hour(), t.Minute(), 0, 0, now.Location())
		if !t.After(now) {
			t = t.AddDate(0, 0, 1)
		}
		return t, nil
	}
	for _, layout := range []string{time.RFC3339, time.DateTime, "2006-01-02 15:04", time.DateOnly} {
		if t, err := time.ParseInLocation(layout, value, now.Location()); err == nil {
			return t, nil
		}
	}
	return time.Time{}, fmt.Errorf(`invalid time %s (examples: 18:30, "2026-01-31 18:30", 3h)`, task.Quote(value))
}
