package daemon

import (
	"context"
	"fmt"
	"os"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/dewarhq/dewar/internal/config/describe"
	"github.com/dewarhq/dewar/internal/config/flags"
	"github.com/dewarhq/dewar/internal/mtls"
	"github.com/dewarhq/dewar/internal/program"
	"github.com/dewarhq/dewar/taskdir"
)

const longHelp = `Dewar-observer serves Prometheus metrics (at /metrics) and a web UI (see "dewar open") for all
tasks on this host. It only reads the task directories and never contacts a supervisor, so it
can be stopped at any time.

Every flag can also be set in the environment (DEWAR_LISTEN for --listen) or in the
--config file (listen). Flags override the environment, which overrides the file.`

// Main runs dewar-observer with the given arguments and returns its exit status.
func Main(version string, args []string) int { return program.Run(rootCommand(version), args) }

func rootCommand(version string) *cobra.Command {
	var listen, rootDir, mesosRoot string
	var logs logSettings
	var settings *pflag.FlagSet
	withLocations := func(fn func(*cobra.Command, taskdir.Locations) error) func(*cobra.Command, []string) error {
		return func(c *cobra.Command, _ []string) error {
			warnings, err := flags.Fill(settings, os.Environ())
			if err != nil {
				return program.UsageError(err)
			}
			for _, warning := range warnings {
				fmt.Fprintf(os.Stderr, "dewar-observer: %s\n", warning)
			}
			dir, err := taskdir.Root(rootDir, os.Getenv)
			if err != nil {
				return program.UsageError(err)
			}
			return fn(c, taskdir.Locations{Root: dir, Mesos: taskdir.MesosRoot(mesosRoot, os.Getenv)})
		}
	}
	root := &cobra.Command{
		Use:     "dewar-observer",
		Short:   "Serve metrics and a web UI for the tasks on this host",
		Long:    longHelp,
		Version: version,
		Args:    program.NoArgs,
		RunE: withLocations(func(c *cobra.Command, locations taskdir.Locations) error {
			return logs.serveDuring(c.Context(), locations.Mesos, func(ctx context.Context, certificates *mtls.Loader) error {
				return serve(ctx, listen, locations, certificates)
			})
		}),
	}
	persistent := root.PersistentFlags()
	persistent.StringVar(&rootDir, "root", "", "read tasks from `DIR` (default for root: /var/lib/dewar/tasks)")
	persistent.StringVar(&mesosRoot, "mesos-root", taskdir.DefaultMesosRoot, "also include the tasks in `DIR`, the Mesos agent's work directory")
	flags.AddFile(persistent, "/etc/dewar/observer.yaml")
	root.Flags().StringVar(&listen, "listen", "127.0.0.1:1338", "serve the metrics and the web UI on `ADDR`")
	logs.addFlags(root.Flags())
	flags.AddAliases(root.Flags())
	settings = pflag.NewFlagSet("", pflag.ContinueOnError) // the options of all commands, since they share one file
	settings.AddFlagSet(persistent)
	settings.AddFlagSet(root.Flags())
	root.AddCommand(&cobra.Command{
		Use:   "metrics",
		Short: "Print the metrics once",
		Args:  root.Args,
		RunE: withLocations(func(c *cobra.Command, locations taskdir.Locations) error {
			return printMetrics(c.OutOrStdout(), locations)
		}),
	}, describe.Command())
	return root
}
