package daemon

import (
	"context"
	"fmt"
	"os"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/dewarhq/dewar/internal/logging"
	"github.com/dewarhq/dewar/internal/mtls"
	"github.com/dewarhq/dewar/program"
	"github.com/dewarhq/dewar/program/config/describe"
	"github.com/dewarhq/dewar/program/config/flags"
	"github.com/dewarhq/dewar/taskdir"
)

const longHelp = `Dewar-observer serves Prometheus metrics (at /metrics) and a web UI (see "dewar open") for all
tasks on this host. It only reads the task directories and never contacts a supervisor, so it
can be stopped at any time.

Every flag can also be set in the environment (DEWAR_LISTEN for --listen) or in the
--config file (listen). Flags override the environment, which overrides the file.`

// Main runs dewar-observer with the given arguments and returns its exit status.
func Main(version string, args []string) int {
	log := &logging.Log{Program: "dewar-observer"}
	defer log.Close()
	return program.Run(rootCommand(version, log), args)
}

func rootCommand(version string, log *logging.Log) *cobra.Command {
	var listen, rootDir, mesosRoot string
	var logs logSettings
	var settings *pflag.FlagSet
	// configure reads the environment and the settings file.
	configure := func() (locations taskdir.Locations, warnings []string, err error) {
		warnings, err = flags.Fill(settings, os.Environ())
		if err != nil {
			return locations, nil, program.UsageError(err)
		}
		locations.Mesos = taskdir.MesosRoot(mesosRoot, os.Getenv)
		locations.Root, err = taskdir.Root(rootDir, os.Getenv)
		return locations, warnings, program.UsageError(err)
	}
	root := &cobra.Command{
		Use:     "dewar-observer",
		Short:   "Serve metrics and a web UI for the tasks on this host",
		Long:    longHelp,
		Version: version,
		Args:    program.NoArgs,
		RunE: func(c *cobra.Command, _ []string) error {
			locations, warnings, err := configure()
			logger := log.OpenStderr()
			c.SetErr(log.ExitWriter())
			for _, warning := range warnings {
				logger.Warn(warning)
			}
			if err != nil {
				return err
			}
			return logs.serveDuring(c.Context(), locations.Mesos, logger, func(ctx context.Context, certificates *mtls.Loader) error {
				return serve(ctx, listen, locations, certificates, logger)
			})
		},
	}
	persistent := root.PersistentFlags()
	persistent.StringVar(&rootDir, "root", "", "read tasks from `DIR` (default for root: /var/lib/dewar/tasks)")
	persistent.StringVar(&mesosRoot, "mesos-root", taskdir.DefaultMesosRoot, "also include the tasks in `DIR`, the Mesos agent's work directory")
	flags.AddFile(persistent, "/etc/dewar/observer.yaml")
	root.Flags().StringVar(&listen, "listen", "127.0.0.1:1338", "serve the metrics and the web UI on `ADDR`")
	logs.addFlags(root.Flags())
	log.AddFlags(root.Flags())
	settings = pflag.NewFlagSet("", pflag.ContinueOnError) // the options of all commands, since they share one file
	settings.AddFlagSet(persistent)
	settings.AddFlagSet(root.Flags())
	root.AddCommand(&cobra.Command{
		Use:   "metrics",
		Short: "Print the metrics once",
		Args:  root.Args,
		RunE: func(c *cobra.Command, _ []string) error {
			locations, warnings, err := configure()
			for _, warning := range warnings {
				fmt.Fprintf(os.Stderr, "dewar-observer: %s\n", warning)
			}
			if err != nil {
				return err
			}
			return printMetrics(c.OutOrStdout(), locations)
		},
	}, describe.Command())
	return root
}
