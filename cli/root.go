package cli

import (
	"github.com/spf13/cobra"

	"github.com/dewarhq/dewar/cli/cmdutil"
	"github.com/dewarhq/dewar/cli/jobutil"
	"github.com/dewarhq/dewar/host/taskctl"
	"github.com/dewarhq/dewar/program/config/describe"
)

const rootHelp = `Dewar is a Mesos executor and health-checking process supervisor with a companion
scheduler. This command runs and inspects tasks on a single host and manages the jobs
of a cluster.

TASK is a task's name, its ID, or a unique ID prefix. If several tasks have the same
name, it refers to the one that was started last. Commands that change a task choose the
active one instead; if several are active, use the ID. On an agent,
ROLE/ENV/NAME/INSTANCE is also a name.

Commands that change, enter or wait for a task accept a prefix only of a generated ID, and
only if it includes the year: "web" does not select webhook, but "webhook-2027" does.`

func newRootCommand(inv invocation) *cobra.Command {
	root := cmdutil.RequireSubcommand(&cobra.Command{
		Use:               "dewar",
		Short:             "Run and supervise tasks on a host or a Mesos cluster",
		Long:              rootHelp,
		Version:           inv.build.Version,
		SilenceErrors:     true,
		SilenceUsage:      true,
		DisableAutoGenTag: true,
	})
	root.SetIn(inv.io.In)
	root.SetOut(inv.io.Out)
	root.SetErr(inv.io.ErrOut)

	finder := &taskctl.Finder{Getenv: inv.getenv}
	flags := root.PersistentFlags()
	flags.StringVar(&finder.Root, "root", "", "store tasks in `DIR` (environment: DEWAR_ROOT; default: /var/lib/dewar/tasks for root, otherwise ~/.local/state/dewar/tasks)")
	flags.StringVar(&finder.MesosRoot, "mesos-root", "", "also look for tasks in `DIR`, the Mesos agent's work directory (environment: DEWAR_MESOS_ROOT; default: /var/lib/mesos)")
	flags.BoolVarP(&inv.io.Verbose, "verbose", "v", false, "verbose output")

	for _, group := range commandGroups(inv, finder) {
		root.AddGroup(&cobra.Group{ID: group.title, Title: group.title + ":"})
		for _, cmd := range group.commands {
			cmd.GroupID = group.title
			addTaskCompletion(cmd, finder)
			jobutil.AddCompletions(cmd, inv.getenv)
			root.AddCommand(cmd)
		}
	}
	root.SetHelpCommandGroupID(otherCommands)
	root.SetCompletionCommandGroupID(otherCommands)
	root.InitDefaultHelpCmd()
	root.InitDefaultCompletionCmd()
	root.AddCommand(helpTopics()...)
	root.AddCommand(describe.Command())
	return root
}
