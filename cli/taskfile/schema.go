package taskfile

import (
	"github.com/spf13/cobra"

	"github.com/dewarhq/dewar/cli/cmdutil"
	"github.com/dewarhq/dewar/host/cmdio"
	"github.com/dewarhq/dewar/task/file"
)

// NewSchemaCommand returns "dewar schema".
func NewSchemaCommand(streams *cmdio.IOStreams) *cobra.Command {
	cmd := &cobra.Command{
		Use:     "schema",
		Short:   "Print the JSON Schema for task files",
		Example: "  dewar schema > dewar.schema.json",
		Args:    cmdutil.NoArgs,
		RunE:    func(*cobra.Command, []string) error { return streams.Printf("%s\n", file.Schema()) },
	}
	cmdutil.AddJSONFlag(cmd, new(bool)) // accepted for consistency; the output is always JSON
	return cmd
}
