package aurora

import (
	"github.com/spf13/cobra"

	"github.com/dewarhq/dewar/cli/cmdutil"
	"github.com/dewarhq/dewar/cli/taskfile"
	"github.com/dewarhq/dewar/host/cmdio"
)

// NewConvertCommand returns "dewar convert".
func NewConvertCommand(streams *cmdio.IOStreams, getenv func(string) string) *cobra.Command {
	return &cobra.Command{
		Use:     "convert FILE",
		Short:   "Convert an Aurora or Thermos file to YAML",
		Example: "  dewar convert web.aurora",
		Long: `Print the tasks or jobs in FILE as YAML. Each setting that Dewar does not support is
listed in a comment. Computed values are written out; templates that are bound at launch
are kept.

FILE is Python, with any suffix but .yaml, .yml or .json, or the JSON that aurora prints with
--write-json. Python files are evaluated with python3, or with DEWAR_PYTHON if it is set.`,
		Args: cmdutil.RangeArgs(1, 1, "FILE"),
		RunE: func(_ *cobra.Command, args []string) error {
			loader := taskfile.Loader{IO: streams, Python: getenv("DEWAR_PYTHON"), AnySuffix: true}
			f, err := loader.Load(args[0], nil)
			if err == nil && !f.IsAurora() {
				streams.Logf("warning: %s is not an Aurora or Thermos file, so nothing was converted; for Compose and systemd, see the migration guide (migration/compose-systemd.md in the manual)", args[0])
			}
			if err != nil {
				return err
			}
			return streams.Printf("%s", f.YAML())
		},
	}
}
