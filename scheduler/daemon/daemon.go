package daemon

import (
	"errors"
	"os"

	"github.com/spf13/cobra"

	"github.com/dewarhq/dewar/internal/config/describe"
	"github.com/dewarhq/dewar/internal/config/flags"
	"github.com/dewarhq/dewar/internal/program"
	"github.com/dewarhq/dewar/scheduler/api"
	"github.com/dewarhq/dewar/scheduler/store"
)

const longHelp = `Dewar-scheduler keeps jobs running on a Mesos cluster.

Every flag can also be set in the environment (DEWAR_TOKENS for --tokens) or in the
--config file (tokens). Flags override the environment, which overrides the file.`

// Main runs dewar-scheduler with the given arguments and returns its exit status.
func Main(version string, args []string) int { return program.Run(rootCommand(version), args) }

func rootCommand(version string) *cobra.Command {
	s := &settings{}
	s.service.Version = version
	s.store.Version = version
	root := &cobra.Command{
		Use:     programName(),
		Short:   "Keep jobs running on a Mesos cluster",
		Long:    longHelp,
		Version: version,
		Args:    program.NoArgs,
		RunE: func(c *cobra.Command, _ []string) error {
			warnings, err := flags.Fill(c.Flags(), os.Environ())
			if err := errors.Join(err, s.complete()); err != nil {
				return program.UsageError(err)
			}
			api.RaiseMaxProcs()
			logf := newLogf()
			for _, warning := range warnings {
				logf("%s", warning)
			}
			err = serve(c.Context(), s, logf)
			if errors.Is(err, store.ErrOtherCluster) { // a restart does not help
				return &program.ExitError{Status: program.ExitUsage, Err: err}
			}
			return err
		},
	}
	root.Flags().SortFlags = false
	s.addFlags(root.Flags())
	root.AddCommand(localCommand(), recoverCommand(), checkConfiguredCommand(root, s), describe.Command())
	return root
}
