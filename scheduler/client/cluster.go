package client

import (
	"context"
	"encoding/json"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/dewarhq/dewar/scheduler/api/v1"
)

const clusterPath = "/v1/cluster"

// ClusterStatus returns the status of the scheduler's nodes. It prefers the view of a node that knows
// a leader, and then of one that is a member.
func (c *Client) ClusterStatus(ctx context.Context) (*v1.Cluster, error) {
	status, err := call[v1.Cluster](ctx, c, http.MethodGet, clusterPath, nil)
	for i := 0; err == nil && status.Leader == "" && len(c.URLs) > 1 && i < len(c.URLs); i++ {
		var other v1.Cluster
		if c.getFrom(ctx, c.URLs[i], clusterPath, &other) && (other.Leader != "" || len(other.Peers) > len(status.Peers)) {
			status = &other
		}
	}
	if err == nil && status.Mesos == "" { // only the leader knows
		var fromLeader v1.Cluster
		if c.getFrom(ctx, status.URL, clusterPath, &fromLeader) {
			status.Mesos = fromLeader.Mesos
			status.Warnings = fromLeader.Warnings
		}
	}
	return status, err
}

// leaderTimeout is how long the leader, or another node, may take to complete a follower's response.
const leaderTimeout = 3 * time.Second

// getFrom makes one attempt to read path from the node at base, and reports whether it
// succeeded. Like a redirect, it never sends the token without TLS if the client uses TLS.
func (c *Client) getFrom(ctx context.Context, base, path string, result any) bool {
	isTLS := func(url string) bool { return strings.HasPrefix(url, "https:") }
	if base == "" || !isTLS(base) && slices.ContainsFunc(c.URLs, isTLS) {
		return false
	}
	resp, err := c.roundTrip(ctx, base, request{method: http.MethodGet, path: path, header: c.header(), timeout: leaderTimeout})
	if err != nil {
		return false
	}
	data, err := readResponse(resp)
	return err == nil && resp.StatusCode == http.StatusOK && json.Unmarshal(data, result) == nil
}

// AddPeer adds the node that is waiting to join at address, a HOST:PORT.
func (c *Client) AddPeer(ctx context.Context, address string) (*v1.Cluster, error) {
	return call[v1.Cluster](ctx, c, http.MethodPost, "/v1/cluster/peers", v1.Peer{Address: address})
}

// RemovePeer removes a node permanently.
func (c *Client) RemovePeer(ctx context.Context, id string) (*v1.Cluster, error) {
	return call[v1.Cluster](ctx, c, http.MethodDelete, "/v1/cluster/peers/"+escapeSegment(id), nil)
}

// ListAgents returns the agents that have made offers or run tasks. If the leader is unreachable,
// it returns only the latter.
func (c *Client) ListAgents(ctx context.Context) ([]v1.Agent, error) {
	var list v1.Agents
	err := c.Do(ctx, http.MethodGet, "/v1/agents", nil, &list)
	var fromLeader v1.Agents
	if err == nil && c.getFrom(ctx, list.LeaderURL, "/v1/agents", &fromLeader) {
		return fromLeader.Agents, nil
	}
	return list.Agents, err
}

// DiscoverAgents is like [Client.ListAgents], but also makes the leader request offers. An idle agent that has
// joined in the last minutes then appears within a few seconds, so call it repeatedly. It requires the admin
// role.
func (c *Client) DiscoverAgents(ctx context.Context) ([]v1.Agent, error) {
	var list v1.Agents
	err := c.Do(ctx, http.MethodGet, "/v1/agents?discover=true", nil, &list)
	return list.Agents, err
}

// ListOffers returns the resource offers that the scheduler is holding.
func (c *Client) ListOffers(ctx context.Context) ([]v1.Offer, error) {
	var list v1.Offers
	err := c.Do(ctx, http.MethodGet, "/v1/offers", nil, &list)
	return list.Offers, err
}

// ListDrains returns the hosts that are draining or drained.
func (c *Client) ListDrains(ctx context.Context) ([]v1.Drain, error) {
	var list v1.Drains
	err := c.Do(ctx, http.MethodGet, "/v1/cluster/drains", nil, &list)
	return list.Drains, err
}

// DrainHosts starts to drain hosts and returns their status.
func (c *Client) DrainHosts(ctx context.Context, request v1.Maintenance) ([]v1.Drain, error) {
	var list v1.Drains
	err := c.Do(ctx, http.MethodPost, "/v1/cluster/drain", request, &list)
	return list.Drains, err
}

// ActivateHosts returns drained hosts to service. The result lists the drains that remain.
func (c *Client) ActivateHosts(ctx context.Context, hosts []string) ([]v1.Drain, error) {
	var list v1.Drains
	err := c.Do(ctx, http.MethodPost, "/v1/cluster/activate", v1.Activation{Hosts: hosts}, &list)
	return list.Drains, err
}

// ListQuotas returns the quota of role, or all quotas if it is empty.
func (c *Client) ListQuotas(ctx context.Context, role string) ([]v1.Quota, error) {
	var list v1.Quotas
	err := c.Do(ctx, http.MethodGet, withQuery("/v1/quotas", "role", role), nil, &list)
	return list.Quotas, err
}

// SetQuota replaces the quota of a role. Empty limits remove the quota.
func (c *Client) SetQuota(ctx context.Context, role string, limits v1.Resources) (*v1.Quota, error) {
	return call[v1.Quota](ctx, c, http.MethodPut, QuotaPath(role), limits)
}
