package job

import (
	"github.com/spf13/cobra"

	"github.com/dewarhq/dewar/cli/jobutil"
	"github.com/dewarhq/dewar/cli/logs"
	"github.com/dewarhq/dewar/cli/remote"
	"github.com/dewarhq/dewar/cli/update"
	"github.com/dewarhq/dewar/host/cmdio"
)

// NewCommand returns "dewar job".
func NewCommand(streams *cmdio.IOStreams, getenv func(string) string) *cobra.Command {
	cmd := &cobra.Command{
		Use:     "job",
		Short:   "Manage jobs on a cluster",
		Example: "  dewar job run jobs.yaml",
		Long:    "A job is a service, batch job or cron job that the scheduler runs on a cluster.\n\n" + jobutil.KeyHelp,
	}
	newClient := jobutil.NewGroup(cmd, streams, getenv)
	loader := jobutil.NewJobLoader(streams, getenv)
	cmd.AddCommand(
		newRunCommand(streams, newClient, loader),
		newCreateCommand(streams, newClient, loader),
		newUpdateCommand(streams, newClient, loader),
		newRevertCommand(streams, newClient),
		newRevisionsCommand(streams, newClient),
		newListCommand(streams, newClient),
		newStatusCommand(streams, newClient),
		newScaleCommand(streams, newClient),
		newRestartCommand(streams, newClient),
		newKillCommand(streams, newClient),
		newStartCommand(streams, newClient),
		newWaitCommand(streams, newClient),
		newRemoveCommand(streams, newClient),
		newHistoryCommand(streams, newClient),
		newWhyCommand(streams, newClient),
		newTopCommand(streams, newClient),
		remote.NewExecCommand(streams, newClient),
		logs.NewJobCommand(streams, newClient),
		newDiffCommand(streams, newClient, loader),
		newInspectCommand(streams, newClient, loader),
		newOpenCommand(streams, newClient, loader, getenv),
		newImportCommand(streams, newClient, loader),
	)
	cmd.AddCommand(update.NewJobAliases(streams, newClient)...)
	return cmd
}
