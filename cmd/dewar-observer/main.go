// Dewar-observer reports on all tasks of this host. It only reads their directories:
// it does not contact supervisors, changes nothing there, and may be killed at any time.
//
//	dewar-observer [--listen ADDRESS] [--root DIR]    serves /metrics, for Prometheus, and pages
//	dewar-observer metrics [--root DIR]               prints them once
//
// Run one on each agent, as root or as a user who may read the tasks. Every option can
// also be set in the environment (--listen as DEWAR_LISTEN) and in
// /etc/dewar/observer.yaml.
//
// Exit status: 0 it was asked to end, or has printed; 100 misuse; 111 the system
// failed.
package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/signal"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
	"golang.org/x/sys/unix"

	"github.com/dewarhq/dewar/cmd/describe"
	"github.com/dewarhq/dewar/internal/config/flags"
	"github.com/dewarhq/dewar/observer"
)

// version is set by the linker; see the Makefile.
var version = "dev"

const (
	exitDone   = 0
	exitMisuse = 100
	exitSystem = 111
)

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), unix.SIGINT, unix.SIGTERM)
	defer stop()
	os.Exit(run(ctx, os.Args[1:]))
}

// errMisuse marks an error as the caller's fault.
var errMisuse = errors.New("see dewar-observer --help")

func run(ctx context.Context, args []string) int {
	root := command()
	root.SetArgs(args)
	err := root.ExecuteContext(ctx)
	if err == nil {
		return exitDone
	}
	fmt.Fprintf(os.Stderr, "dewar-observer: %v\n", err)
	if errors.Is(err, errMisuse) {
		return exitMisuse
	}
	return exitSystem
}

const long = `Dewar-observer serves metrics of all tasks of this host, at /metrics, and pages for browsers,
which dewar open opens. It reads the tasks' directories, asks no supervisor and changes nothing
there, so it can be stopped at any time.

Every option can stand in the environment instead (--listen as DEWAR_LISTEN),
or in the file of --config (as listen).`

func command() *cobra.Command {
	var listen, given, mesos string
	var logs logSettings
	var settings *pflag.FlagSet
	begun := func(do func(*cobra.Command, observer.Places) error) func(*cobra.Command, []string) error {
		return func(c *cobra.Command, _ []string) error {
			said, err := flags.Fill(settings, os.Environ())
			if err != nil {
				return misuse(err)
			}
			for _, odd := range said {
				fmt.Fprintf(os.Stderr, "dewar-observer: %s\n", odd)
			}
			dir, err := observer.Root(given, os.Getenv)
			if err != nil {
				return misuse(err)
			}
			return do(c, observer.Places{Root: dir, Mesos: observer.MesosRoot(mesos, os.Getenv)})
		}
	}
	root := &cobra.Command{
		Use:           "dewar-observer",
		Short:         "Serve metrics and pages of this host's tasks",
		Long:          long,
		Version:       version,
		Args:          func(c *cobra.Command, args []string) error { return misuse(cobra.NoArgs(c, args)) },
		SilenceErrors: true,
		SilenceUsage:  true,
		RunE: begun(func(c *cobra.Command, places observer.Places) error {
			return logs.beside(c.Context(), places.Mesos, func(ctx context.Context) error { return serve(ctx, listen, places) })
		}),
	}
	root.SetFlagErrorFunc(func(_ *cobra.Command, err error) error { return misuse(err) })
	both := root.PersistentFlags()
	both.StringVar(&given, "root", "", "`directory` of the tasks (default of root: /var/lib/dewar/tasks)")
	both.StringVar(&mesos, "mesos-root", observer.UsualMesosRoot, "work `directory` of the Mesos agent, whose tasks are shown, too")
	flags.AddFile(both, "/etc/dewar/observer.yaml")
	root.Flags().StringVar(&listen, "listen", "127.0.0.1:1338", "`HOST:PORT` to serve at")
	logs.flags(root.Flags())
	settings = pflag.NewFlagSet("", pflag.ContinueOnError) // the options of all commands, since they share one file
	settings.AddFlagSet(both)
	settings.AddFlagSet(root.Flags())
	root.AddCommand(&cobra.Command{
		Use:   "metrics",
		Short: "Print the metrics once",
		Args:  root.Args,
		RunE:  begun(func(c *cobra.Command, places observer.Places) error { return print(c.OutOrStdout(), places) }),
	}, describe.Command())
	return root
}

func misuse(err error) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("%w; %w", err, errMisuse)
}
