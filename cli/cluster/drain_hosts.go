package cluster

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/dewarhq/dewar/host/cmdio"
	v1 "github.com/dewarhq/dewar/scheduler/api/v1"
	"github.com/dewarhq/dewar/scheduler/client"
	"github.com/dewarhq/dewar/task"
)

// discoveryAttempts is for how many polls a drain waits for an unknown host. If the scheduler may not list the
// master's agents, it needs the host's offer, which may go to other frameworks first.
const discoveryAttempts = 10

// requireKnownHosts returns a usage error if one of names is not the name of an agent. The scheduler may not know
// an agent without tasks, so it is first made to look for others at the master.
func requireKnownHosts(ctx context.Context, c *client.Client, names []string) error {
	agents, err := c.ListAgents(ctx)
	if err != nil {
		return err
	}
	unknown := unknownHosts(names, agents)
	for attempt := 0; len(unknown) > 0 && attempt < discoveryAttempts; attempt++ {
		agents, err = c.DiscoverAgents(ctx)
		if err != nil {
			return err
		}
		if unknown = unknownHosts(unknown, agents); len(unknown) > 0 {
			time.Sleep(drainPollInterval)
		}
	}
	if len(unknown) == 0 {
		return nil
	}
	var hosts []string
	for _, a := range agents {
		hosts = append(hosts, a.Host)
	}
	problem := describeUnknownHost(unknown[0], task.NearestHost(unknown[0], hosts))
	return cmdio.UsageError(fmt.Errorf("%s\nnothing was drained; see \"dewar cluster agents\", or omit --wait to drain a host in advance", problem))
}

// unknownHosts returns the names that are not the ID of an agent, its host name or leading labels of that.
func unknownHosts(names []string, agents []v1.Agent) []string {
	known := map[string]bool{}
	for _, a := range agents {
		known[a.ID] = true
		labels := strings.Split(a.Host, ".")
		for i := range labels {
			known[strings.Join(labels[:i+1], ".")] = true
		}
	}
	return slices.DeleteFunc(slices.Clone(names), func(name string) bool { return known[name] })
}

// warnUnknownHosts warns about hosts that may be misspelled, and reports whether there are any. The scheduler
// accepts them, because it does not know hosts that are down or have made no offer.
func warnUnknownHosts(streams *cmdio.IOStreams, drains []v1.Drain) (warned bool) {
	for _, d := range drains {
		if d.Seen {
			continue
		}
		streams.Logf("warning: %s", describeUnknownHost(d.Host, d.Nearest))
		streams.Logf(`the drain is recorded anyway; to remove it, run "dewar cluster activate %s"`, d.Host)
		warned = true
	}
	return warned
}

// describeUnknownHost suggests nearest, unless that is empty.
func describeUnknownHost(host, nearest string) string {
	message := "host " + task.Quote(host) + " is unknown to the scheduler"
	if nearest != "" {
		message += "; did you mean " + task.Quote(nearest) + "?"
	}
	return message
}
