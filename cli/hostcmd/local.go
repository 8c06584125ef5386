package hostcmd

import (
	"fmt"
	"os"

	"github.com/spf13/cobra"
	"golang.org/x/sys/unix"

	"github.com/dewarhq/dewar/host/launch"
)

// NewLocalCommand returns "dewar local", which executes dewar-local.
func NewLocalCommand(getenv func(string) string) *cobra.Command {
	return &cobra.Command{
		Use:   "local [FILE...]",
		Short: "Run a local test cluster",
		Long: `Run a simulated Mesos cluster with several agents and a scheduler on this host, and create
the jobs in each FILE. "dewar job" finds the scheduler automatically. Everything stops
when the command exits.

The command requires the dewar-scheduler package. For its options and the subcommands
that inject failures, see "dewar local --help" or dewar-local(8).`,
		Example:            "  dewar local jobs.yaml",
		DisableFlagParsing: true,
		RunE: func(_ *cobra.Command, args []string) error {
			program, err := launch.FindProgram("dewar-local", getenv("DEWAR_LIBEXEC"), getenv("PATH"))
			if err != nil {
				return fmt.Errorf("a local cluster requires dewar-local, from the dewar-scheduler package: %w", err)
			}
			err = unix.Exec(program, append([]string{"dewar local"}, args...), os.Environ())
			return fmt.Errorf("execute %s: %w", program, err)
		},
	}
}
