package inspect

import (
	"context"
	"errors"

	"github.com/spf13/cobra"

	"github.com/dewarhq/dewar/cli/cmdutil"
	"github.com/dewarhq/dewar/host/cmdio"
	"github.com/dewarhq/dewar/host/taskctl"
	"github.com/dewarhq/dewar/supervisor/control"
	"github.com/dewarhq/dewar/supervisor/metrics"
	"github.com/dewarhq/dewar/taskdir"
)

// NewMetricsCommand returns "dewar metrics".
func NewMetricsCommand(streams *cmdio.IOStreams, finder *taskctl.Finder) *cobra.Command {
	return &cobra.Command{
		Use:   "metrics TASK",
		Short: "Print a task's metrics in Prometheus format",
		Long: `Print a task's runs, failures, health checks, resource usage and limits in the
Prometheus text format. The values come from the supervisor or, if none is running,
from the task directory. To scrape all tasks on a host, use dewar-observer.`,
		Example: "  dewar metrics web",
		Args:    cmdutil.RangeArgs(1, 1, "TASK"),
		RunE: func(cmd *cobra.Command, args []string) error {
			v, err := finder.View(args[0])
			if err != nil {
				return err
			}
			body, err := fetchMetrics(cmd.Context(), v)
			if err != nil {
				return err
			}
			return streams.Printf("%s", body)
		},
	}
}

func fetchMetrics(ctx context.Context, v *taskdir.View) ([]byte, error) {
	ctx, cancel := context.WithTimeout(ctx, taskctl.RequestTimeout)
	defer cancel()
	body, err := control.Fetch(ctx, v.Dir, control.PathMetrics, nil)
	if !errors.Is(err, control.ErrNoSupervisor) {
		return body, err
	}
	var buf metrics.Text
	err = v.Metrics(buf.Add, nil)
	return buf.Bytes(), err
}
