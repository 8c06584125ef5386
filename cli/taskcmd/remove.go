package taskcmd

import (
	"errors"
	"path/filepath"

	"github.com/spf13/cobra"

	"github.com/dewarhq/dewar/cli/cmdutil"
)

// NewRemoveCommand returns "dewar rm".
func NewRemoveCommand(deps Deps) *cobra.Command {
	return &cobra.Command{
		Use:   "rm TASK...",
		Short: "Remove finished tasks and their logs",
		Long: `Remove the directories of finished tasks and print their IDs. Only their agent removes Mesos
tasks.`,
		Example: "  dewar rm web",
		Args:    cmdutil.MinArgs(1, "TASK..."),
		RunE: func(cmd *cobra.Command, args []string) error {
			dirs, err := deps.Finder.FindAllActive(args)
			if err != nil {
				return err
			}
			var errs []error
			for _, dir := range dirs {
				err := deps.Controller.Remove(cmd.Context(), dir)
				if err == nil {
					err = deps.IO.Printf("removed %s\n", filepath.Base(string(dir)))
				}
				errs = append(errs, err)
			}
			return errors.Join(errs...)
		},
	}
}
