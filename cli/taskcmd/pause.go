package taskcmd

import (
	"github.com/spf13/cobra"

	"github.com/dewarhq/dewar/cli/cmdutil"
	"github.com/dewarhq/dewar/host/taskctl"
	"github.com/dewarhq/dewar/supervisor/control"
)

// NewPauseCommand returns "dewar pause".
func NewPauseCommand(deps Deps) *cobra.Command {
	opts := &actionOptions{Deps: deps}
	cmd := &cobra.Command{
		Use:   "pause TASK",
		Short: "Freeze all processes of a task",
		Long: `Freeze all processes of a task, and start no new ones, until "dewar unpause". The
processes keep their memory, sockets and locks. The pause survives a crash of the shim
or supervisor. A paused task can still be killed.

The command waits until all processes are frozen, or cancels the pause after two seconds.

Pausing requires the cgroup freezer; see "dewar doctor".`,
		Example: "  dewar pause web",
		Args:    cmdutil.RangeArgs(1, 1, "TASK"),
		RunE: func(cmd *cobra.Command, args []string) error {
			return opts.send(cmd.Context(), args[0], control.PathPause, control.Pause{}, taskctl.Action{Command: "pause", Done: true})
		},
	}
	cmdutil.AddJSONFlag(cmd, &opts.json)
	return cmd
}

// NewUnpauseCommand returns "dewar unpause".
func NewUnpauseCommand(deps Deps) *cobra.Command {
	opts := &actionOptions{Deps: deps}
	cmd := &cobra.Command{
		Use:     "unpause TASK",
		Short:   "Unfreeze a paused task",
		Long:    `Unfreeze a paused task. The pause does not count toward ready_timeout.`,
		Example: "  dewar unpause web",
		Args:    cmdutil.RangeArgs(1, 1, "TASK"),
		RunE: func(cmd *cobra.Command, args []string) error {
			return opts.send(cmd.Context(), args[0], control.PathUnpause, control.Unpause{}, taskctl.Action{Command: "unpause", Done: true})
		},
	}
	cmdutil.AddJSONFlag(cmd, &opts.json)
	return cmd
}
