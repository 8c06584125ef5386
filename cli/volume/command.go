package volume

import (
	"github.com/spf13/cobra"

	"github.com/dewarhq/dewar/cli/cmdutil"
	"github.com/dewarhq/dewar/cli/schedutil"
	"github.com/dewarhq/dewar/cli/tasks"
)

// deps are what all subcommands require.
type deps struct {
	schedutil.Printer
	finder    *tasks.Finder
	newClient schedutil.ClientFunc
}

// NewCommand returns "dewar volume".
func NewCommand(streams *cmdutil.IOStreams, finder *tasks.Finder, getenv func(string) string) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "volume",
		Short: "Manage the storage of jobs and tasks",
		Long: `A volume holds the data of one storage entry. In a cluster it belongs to one instance
of a job. Under "dewar run" it is local, and belongs to the task's name. Volumes outlive
their tasks and jobs: only "dewar volume rm" deletes data.`,
		Example: "  dewar volume list",
	}
	d := deps{schedutil.Printer{IO: streams}, finder, schedutil.NewGroup(cmd, streams, getenv)}
	cmd.AddCommand(newListCommand(d, getenv), newRemoveCommand(d), newCreateCommand(d), newUseCommand(d))
	return cmd
}
