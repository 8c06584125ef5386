package cluster

import (
	"context"

	"github.com/spf13/cobra"

	"github.com/dewarhq/dewar/cli/cmdutil"
	"github.com/dewarhq/dewar/cli/jobutil"
	"github.com/dewarhq/dewar/host/cmdio"
	"github.com/dewarhq/dewar/internal/text"
	"github.com/dewarhq/dewar/scheduler/api/v1"
	"github.com/dewarhq/dewar/scheduler/client"
	"github.com/dewarhq/dewar/view/jobs"
)

func newPeersCommand(streams *cmdio.IOStreams, newClient jobutil.ClientFunc) *cobra.Command {
	cmd := cmdutil.RequireSubcommand(&cobra.Command{Use: "peers", Short: "Add and remove scheduler nodes"})
	cmd.AddCommand(
		newMembershipCommand(&cobra.Command{
			Use:   "add ADDR",
			Short: "Add a node that was started with --join",
			Long:  "Add a node that was started with --join. ADDR is the HOST:PORT on which it listens for other nodes.",
			Args:  cmdutil.RangeArgs(1, 1, "an ADDR"),
		}, streams, newClient, (*client.Client).AddPeer, "added"),
		newMembershipCommand(&cobra.Command{
			Use:   "remove NODE",
			Short: "Remove a node permanently",
			Args:  cmdutil.RangeArgs(1, 1, "a NODE"),
		}, streams, newClient, (*client.Client).RemovePeer, "removed"),
		newStatusCommand(streams, newClient),
	)
	return cmd
}

type membershipChange func(c *client.Client, ctx context.Context, node string) (*v1.Cluster, error)

// newMembershipCommand completes cmd as a command that calls change, confirms it with the
// past-tense verb, and prints the resulting nodes.
func newMembershipCommand(cmd *cobra.Command, streams *cmdio.IOStreams, newClient jobutil.ClientFunc, change membershipChange, verb string) *cobra.Command {
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		c, err := newClient()
		if err != nil {
			return err
		}
		status, err := change(c, cmd.Context(), args[0])
		if err != nil {
			return jobutil.WithExitCode(err)
		}
		return streams.Printf("%s node %s\n\n%s", verb, text.Printable(args[0]), jobs.Cluster(status))
	}
	return cmd
}
