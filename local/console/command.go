package console

import (
	"errors"
	"fmt"
	"net/url"
	"os"
	"strings"

	"github.com/spf13/cobra"

	"github.com/dewarhq/dewar/mesos/localctl"
	"github.com/dewarhq/dewar/program"
	"github.com/dewarhq/dewar/scheduler/api"
)

const longHelp = `Run a complete cluster on this host and create the jobs of each FILE in it. The cluster has
several agents, each simulating a separate host, and a scheduler that "dewar job" finds
without any flags. On a terminal, a live view is shown until you press q. Quitting stops
all tasks gracefully; interrupt the command again to kill them.

To see how the scheduler handles failures, kill or freeze an agent or restart the scheduler:
use the keys shown on the terminal, or run a subcommand from another shell.`

// options configure a local cluster.
type options struct {
	Agents int
	Demo   bool
	Dir    string
	Listen string
	Files  []string // job files

	SwitchUser bool
	AgentIPs   bool

	DNSListen, DNSDomain string // the scheduler's flags; empty if they are not set
}

// newCommand returns the command that runs a cluster. Its subcommands act on a running one.
func newCommand() *cobra.Command {
	var o options
	c := &cobra.Command{
		Use:   "dewar-local [FILE…]",
		Short: "Run a test cluster on this host",
		Long:  longHelp,
		Args:  cobra.ArbitraryArgs,
		RunE: func(c *cobra.Command, files []string) error {
			o.Files = files
			s, err := newSettings(c, o)
			if err != nil {
				return err
			}
			return s.run(c.Context())
		},
	}
	f := c.Flags()
	f.SortFlags = false
	f.IntVar(&o.Agents, "agents", 4, "run `N` agents")
	f.BoolVar(&o.AgentIPs, "agent-ips", false, "give each agent its own loopback address, {{task.address}}, so that all of them can offer fixed ports")
	f.BoolVar(&o.Demo, "demo", false, "kill an agent, deploy a broken update, fail a shared dependency, and wait for recovery; without a terminal, exit afterward (status 1 if the cluster did not recover)")
	f.StringVar(&o.Dir, "dir", "", "keep the cluster's state in `DIR`, to resume it later (default: a temporary directory)")
	c.PersistentFlags().StringVar(&o.Listen, "listen", api.DefaultListen, "serve the scheduler on `ADDR`; a new cluster picks another port if this one is in use")
	f.StringVar(&o.DNSListen, "dns-listen", "", "answer DNS queries for jobs on `ADDR`")
	f.StringVar(&o.DNSDomain, "dns-domain", "", "answer DNS queries for names in `DOMAIN` (default: dewar.internal)")
	f.BoolVar(&o.SwitchUser, "switch-user", false, "run each job as its role instead of as the current user (requires root)")
	c.AddCommand(
		controlCommand("kill-agent N", "Kill an agent and its tasks, as if its host had failed"),
		controlCommand("freeze-agent N", "Freeze an agent; its tasks keep running"),
		controlCommand("return-agent N", "Restart a killed agent or resume a frozen one"),
		controlCommand("restart-scheduler", "Kill the scheduler and start a new one"),
		controlCommand(localctl.TokenCommand, "Print the API token (dewar finds it automatically)"),
	)
	return c
}

// clientAddress returns the address at which dewar looks for a scheduler: the one in
// DEWAR_SCHEDULER, or fallback.
func clientAddress(fallback string) string {
	if u, err := url.Parse(os.Getenv("DEWAR_SCHEDULER")); err == nil && u.Host != "" {
		return u.Host
	}
	return fallback
}

// controlCommand returns a command that acts on a running local cluster.
func controlCommand(use, short string) *cobra.Command {
	return &cobra.Command{
		Use:   use,
		Short: short,
		Args: func(c *cobra.Command, args []string) error {
			if len(args) != strings.Count(use, " ") {
				return program.UsageError(fmt.Errorf("usage: %s %s", c.Parent().CommandPath(), use))
			}
			return nil
		},
		RunE: func(c *cobra.Command, args []string) error {
			listen := c.Flag("listen")
			address := listen.Value.String()
			if !listen.Changed {
				address = clientAddress(address)
			}
			output, err := localctl.Send(address, strings.Join(append([]string{c.Name()}, args...), " "))
			if _, rejected := errors.AsType[localctl.RejectedError](err); rejected {
				return program.UsageError(err)
			}
			if err != nil {
				return err
			}
			_, err = fmt.Fprintln(c.OutOrStdout(), output)
			return err
		},
	}
}
