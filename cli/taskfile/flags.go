package taskfile

import "github.com/spf13/cobra"

// AddTaskFlag adds --task to cmd.
func AddTaskFlag(cmd *cobra.Command, name *string) {
	cmd.Flags().StringVar(name, "task", "", "use the task `NAME` if the file defines several")
}
