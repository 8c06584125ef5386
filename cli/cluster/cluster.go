package cluster

import (
	"context"
	"time"

	"github.com/spf13/cobra"

	"github.com/dewarhq/dewar/cli/cmdutil"
	"github.com/dewarhq/dewar/cli/jobutil"
	"github.com/dewarhq/dewar/host/cmdio"
	"github.com/dewarhq/dewar/scheduler/api/v1"
	"github.com/dewarhq/dewar/view/jobs"
)

// NewCommand returns "dewar cluster".
func NewCommand(streams *cmdio.IOStreams, getenv func(string) string) *cobra.Command {
	cmd := &cobra.Command{Use: "cluster", Short: "Manage scheduler nodes, agents, backups and tokens", Example: "  dewar cluster status"}
	newClient := jobutil.NewGroup(cmd, streams, getenv)
	cmd.AddCommand(
		newStatusCommand(streams, newClient),
		newAgentsCommand(streams, newClient),
		newOffersCommand(streams, newClient),
		newDrainCommand(streams, newClient),
		newActivateCommand(streams, newClient),
		newEventsCommand(streams, newClient),
		newPeersCommand(streams, newClient),
		newBackupCommand(streams, newClient),
		newRestoreCommand(streams, newClient),
		newTokenCommand(streams),
	)
	return cmd
}

var noArgs = cmdutil.RangeArgs(0, 0, "no arguments")

func newStatusCommand(streams *cmdio.IOStreams, newClient jobutil.ClientFunc) *cobra.Command {
	cmd := &cobra.Command{Use: "status", Short: "Show the status of the scheduler nodes", Args: noArgs}
	return jobutil.NewQueryCommand(cmd, streams, newClient, runStatus)
}

func runStatus(ctx context.Context, opts *jobutil.QueryOptions) error {
	c, err := opts.Client()
	if err != nil {
		return err
	}
	status, err := c.ClusterStatus(ctx)
	if err != nil {
		return err
	}
	return opts.Print(status, jobs.Cluster(status))
}

func newAgentsCommand(streams *cmdio.IOStreams, newClient jobutil.ClientFunc) *cobra.Command {
	cmd := &cobra.Command{Use: "agents", Short: "List the Mesos agents and their states", Args: noArgs}
	return jobutil.NewQueryCommand(cmd, streams, newClient, runAgents)
}

func runAgents(ctx context.Context, opts *jobutil.QueryOptions) error {
	c, err := opts.Client()
	if err != nil {
		return err
	}
	agents, err := c.ListAgents(ctx)
	if err != nil {
		return err
	}
	return opts.Print(v1.Agents{Agents: agents}, jobs.Agents(agents, time.Now()))
}

func newOffersCommand(streams *cmdio.IOStreams, newClient jobutil.ClientFunc) *cobra.Command {
	cmd := &cobra.Command{Use: "offers", Short: "List the current resource offers", Args: noArgs}
	return jobutil.NewQueryCommand(cmd, streams, newClient, runOffers)
}

func runOffers(ctx context.Context, opts *jobutil.QueryOptions) error {
	c, err := opts.Client()
	if err != nil {
		return err
	}
	offers, err := c.ListOffers(ctx)
	if err != nil {
		return err
	}
	return opts.Print(v1.Offers{Offers: offers}, jobs.Offers(offers))
}
