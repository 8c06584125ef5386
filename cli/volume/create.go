package volume

import (
	"context"

	"github.com/spf13/cobra"

	"github.com/dewarhq/dewar/cli/cmdutil"
	"github.com/dewarhq/dewar/cli/jobutil"
	"github.com/dewarhq/dewar/scheduler/api/v1"
)

type createOptions struct {
	deps
	all bool
}

func newCreateCommand(d deps) *cobra.Command {
	opts := &createOptions{deps: d}
	cmd := &cobra.Command{
		Use:   "create KEY | --all",
		Short: "Allow new, empty volumes after a backup was restored",
		Long: `The scheduler normally creates volumes by itself. After a backup was restored, an instance
without a volume waits instead, because its volume may be on a host that is unreachable.
This command confirms that the instances may start with empty volumes.`,
		Example: "  dewar volume create www/prod/redis/0\n  dewar volume create --all",
		Args:    cmdutil.RangeArgs(0, 1, "a KEY or --all"),
		RunE: func(cmd *cobra.Command, args []string) error {
			return jobutil.WithExitCode(opts.run(cmd.Context(), args))
		},
	}
	cmd.Flags().BoolVar(&opts.all, "all", false, "confirm for all present and future jobs")
	cmdutil.AddJSONFlag(cmd, &opts.JSON)
	return cmd
}

func (o *createOptions) run(ctx context.Context, args []string) error {
	if o.all != (len(args) == 0) {
		return jobutil.UsageErrorf("specify either a KEY or --all")
	}
	c, err := o.newClient()
	if err != nil {
		return err
	}
	request := v1.VolumeConfirmation{All: o.all}
	if !o.all {
		target, err := jobutil.ResolveOne(ctx, c, args[0])
		if err != nil {
			return err
		}
		request.Job, request.Instances = target.Key, target.Instances
	}
	done, err := c.ConfirmVolumes(ctx, request)
	if err != nil {
		return err
	}
	if o.all {
		return o.Print(done, done.Said+"\n")
	}
	return o.PrintChange(done)
}
