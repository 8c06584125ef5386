package quota

import (
	"context"

	"github.com/spf13/cobra"

	"github.com/dewarhq/dewar/cli/cmdutil"
	"github.com/dewarhq/dewar/cli/jobutil"
	"github.com/dewarhq/dewar/host/cmdio"
	"github.com/dewarhq/dewar/scheduler/api/v1"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/view/jobs"
)

// NewCommand returns "dewar quota".
func NewCommand(streams *cmdio.IOStreams, getenv func(string) string) *cobra.Command {
	cmd := &cobra.Command{
		Use:     "quota",
		Short:   "Manage resource quotas",
		Example: "  dewar quota get",
		Long: `A quota limits the total resources of a role's jobs with tier: preferred, and the
reservations of its jobs with storage. A job that would exceed the quota is rejected.
The quota of the role '*' applies to every role that has none of its own.
UNCOUNTED is what the role's other tasks use, which no quota limits.`,
	}
	newClient := jobutil.NewGroup(cmd, streams, getenv)
	cmd.AddCommand(newGetCommand(streams, newClient), newSetCommand(streams, newClient))
	return cmd
}

func newGetCommand(streams *cmdio.IOStreams, newClient jobutil.ClientFunc) *cobra.Command {
	return jobutil.NewQueryCommand(&cobra.Command{
		Use:   "get [ROLE]",
		Short: "Show quotas and their usage",
		Args:  cmdutil.RangeArgs(0, 1, "at most one ROLE"),
	}, streams, newClient, RunGet)
}

// RunGet prints the quota of the role in opts.Args, or all quotas if there is no argument.
func RunGet(ctx context.Context, opts *jobutil.QueryOptions) error {
	c, err := opts.Client()
	if err != nil {
		return err
	}
	role := ""
	if len(opts.Args) > 0 {
		role = opts.Args[0]
	}
	quotas, err := c.ListQuotas(ctx, role)
	if err != nil {
		return err
	}
	return opts.Print(v1.Quotas{Quotas: quotas}, jobs.Quotas(quotas))
}

type setOptions struct {
	jobutil.Printer
	client    jobutil.ClientFunc
	role      string
	limits    v1.Resources
	unlimited bool
}

func newSetCommand(streams *cmdio.IOStreams, newClient jobutil.ClientFunc) *cobra.Command {
	opts := &setOptions{Printer: jobutil.Printer{IO: streams}, client: newClient}
	cmd := &cobra.Command{
		Use:   "set ROLE",
		Short: "Set the quota of a role",
		Long:  "Replace the quota of a role. A resource that is not specified is unlimited.",
		Args:  cmdutil.RangeArgs(1, 1, "a ROLE"),
	}
	flags := cmd.Flags()
	cpu := flags.Float64("cpu", 0, "limit the role to `N` CPUs")
	gpu := flags.Int("gpu", 0, "limit the role to `N` GPUs")
	ram := flags.String("ram", "", "limit the role's memory to `SIZE`, such as 64GB")
	disk := flags.String("disk", "", "limit the role's disk space to `SIZE`, such as 2TB")
	flags.BoolVar(&opts.unlimited, "unlimited", false, "remove the quota")
	cmdutil.AddJSONFlag(cmd, &opts.JSON)
	cmd.RunE = func(cmd *cobra.Command, args []string) (err error) {
		opts.role = args[0]
		if flags.Changed("cpu") {
			opts.limits.CPU = cpu
		}
		if flags.Changed("gpu") {
			opts.limits.GPU = gpu
		}
		if opts.limits.RAM, err = parseLimit("ram", *ram); err != nil {
			return err
		}
		if opts.limits.Disk, err = parseLimit("disk", *disk); err != nil {
			return err
		}
		return runSet(cmd.Context(), opts)
	}
	return cmd
}

// parseLimit parses the value of a size flag. It returns nil for an empty value.
func parseLimit(flag, value string) (*int64, error) {
	if value == "" {
		return nil, nil
	}
	size, err := task.ParseSize(value)
	if err != nil {
		return nil, jobutil.UsageErrorf("--%s: %w", flag, err)
	}
	return new(int64(size)), nil
}

func runSet(ctx context.Context, opts *setOptions) error {
	if opts.unlimited != (opts.limits == v1.Resources{}) {
		return jobutil.UsageErrorf("specify either limits (example: --cpu 40 --ram 256GB) or --unlimited")
	}
	c, err := opts.client()
	if err != nil {
		return err
	}
	quota, err := c.SetQuota(ctx, opts.role, opts.limits)
	if err != nil {
		return jobutil.WithExitCode(err)
	}
	return opts.Print(quota, jobs.Quotas([]v1.Quota{*quota}))
}
