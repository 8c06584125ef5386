package volume

import (
	"github.com/spf13/cobra"

	"github.com/dewarhq/dewar/cli/jobutil"
	"github.com/dewarhq/dewar/host/cmdio"
	"github.com/dewarhq/dewar/host/taskctl"
)

// deps are what all subcommands require.
type deps struct {
	jobutil.Printer
	finder    *taskctl.Finder
	newClient jobutil.ClientFunc
}

// NewCommand returns "dewar volume".
func NewCommand(streams *cmdio.IOStreams, finder *taskctl.Finder, getenv func(string) string) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "volume",
		Short: "Manage the storage of jobs and tasks",
		Long: `A volume holds the data of one storage entry. In a cluster it belongs to one instance
of a job. Under "dewar run" it is local, and belongs to the task's name. Volumes outlive
their tasks and jobs: only "dewar volume rm" deletes data.`,
		Example: "  dewar volume list",
	}
	d := deps{jobutil.Printer{IO: streams}, finder, jobutil.NewGroup(cmd, streams, getenv)}
	cmd.AddCommand(newListCommand(d, getenv), newRemoveCommand(d), newCreateCommand(d), newUseCommand(d))
	return cmd
}
