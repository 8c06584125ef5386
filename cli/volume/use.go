package volume

import (
	"context"
	"fmt"
	"slices"

	"github.com/spf13/cobra"

	"github.com/dewarhq/dewar/cli/cmdutil"
	"github.com/dewarhq/dewar/cli/jobutil"
	"github.com/dewarhq/dewar/scheduler/api/v1"
)

type useOptions struct {
	deps
	id  string
	yes bool
}

func newUseCommand(d deps) *cobra.Command {
	opts := &useOptions{deps: d}
	cmd := &cobra.Command{
		Use:   "use ID",
		Short: "Return an instance to an unused volume",
		Long: `Make an instance use one of its unused volumes, such as one that was abandoned. Its other
volumes on that host are selected too. A running instance is restarted. Nothing is deleted:
the volumes that it used before are listed as unused.`,
		Example: "  dewar volume use www-prod-redis-0-data-1nmj5d8q8fe7u",
		Args:    cmdutil.RangeArgs(1, 1, "the ID of a volume"),
		RunE: func(cmd *cobra.Command, args []string) error {
			opts.id = args[0]
			return jobutil.WithExitCode(opts.run(cmd.Context()))
		},
	}
	cmd.Flags().BoolVarP(&opts.yes, "yes", "y", false, "do not ask for confirmation")
	return cmd
}

func (o *useOptions) run(ctx context.Context) error {
	if o.id == "" {
		return jobutil.UsageErrorf("ID must not be empty")
	}
	c, err := o.newClient()
	if err != nil {
		return err
	}
	all, err := c.ListVolumes(ctx, "")
	if err != nil {
		return err
	}
	// If the volume is not listed, the scheduler reports why.
	if i := slices.IndexFunc(all.Volumes, func(v v1.Volume) bool { return v.ID == o.id }); i >= 0 && !o.yes {
		v := all.Volumes[i]
		if err := o.confirm(fmt.Sprintf("switch %s to this volume", instanceKey(v)), []string{describeVolume(v)}); err != nil {
			return err
		}
	}
	done, err := c.UseVolume(ctx, o.id)
	if err != nil {
		return err
	}
	return o.PrintChange(done)
}
