package api

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"

	"github.com/dewarhq/dewar/scheduler/api/v1"
	"github.com/dewarhq/dewar/scheduler/service"
)

func (c *call) listOffers() (any, error)    { return c.svc.Offers(c.r.Context(), c.principal) }
func (c *call) listDrains() (any, error)    { return c.svc.Drains(c.principal) }
func (c *call) listQuotas() (any, error)    { return c.svc.Quotas(c.principal, c.query("role")) }
func (c *call) clusterStatus() (any, error) { return c.svc.Cluster(c.r.Context(), c.principal) }

func (c *call) listAgents() (any, error) {
	discover, err := c.boolParam("discover")
	if err != nil {
		return nil, err
	}
	if discover {
		return c.svc.DiscoverAgents(c.principal)
	}
	return c.svc.Agents(c.principal)
}

// clusterOperation returns the handler for an operation on the cluster, with a JSON body.
func clusterOperation[In, Out any](op func(*service.Service, context.Context, service.Caller, In) (Out, error)) func(*call) (any, error) {
	return func(c *call) (any, error) {
		in, err := decodeBody[In](c.body)
		if err != nil {
			return nil, err
		}
		return op(c.svc, c.r.Context(), c.caller(), in)
	}
}

func (c *call) setQuota() (any, error) {
	limits, err := decodeBody[v1.Resources](c.body)
	if err != nil {
		return nil, err
	}
	return c.svc.SetQuota(c.r.Context(), c.caller(), cmp.Or(c.r.PathValue("role"), c.query("role")), limits)
}

func (c *call) removePeer() (any, error) {
	return c.svc.RemovePeer(c.r.Context(), c.caller(), c.r.PathValue("id"))
}

func (c *call) backup() (any, error) {
	c.w.Header().Set("Content-Type", "application/jsonl")
	c.w.WriteHeader(http.StatusOK)
	// Encoding a large job can take longer than a client waits for the header.
	err := http.NewResponseController(c.w).Flush()
	if err == nil {
		err = c.svc.Backup(c.principal, c.w)
	}
	if err != nil {
		// The client sees that the backup is incomplete, because its last line is missing.
		c.config.Log.Warn(fmt.Sprintf("send a backup: %v", err))
	}
	return nil, errResponseWritten
}

func (c *call) restore() (any, error) {
	cluster, err := c.svc.Restore(c.r.Context(), c.principal, c.r.Body)
	if body, ok := c.r.Body.(*deadlineBody); err != nil && ok && body.err != nil && !errors.Is(body.err, io.EOF) {
		return nil, bodyError(body.err)
	}
	return cluster, err
}

func (c *call) checkHealth() (any, error) { return c.writeHealth(c.svc.Node().Health()) }

func (c *call) checkLeader() (any, error) {
	health, _ := c.svc.Node().Health()
	return c.writeHealth(health, c.svc.Node().IsWorkingLeader())
}

// writeHealth responds with status 200 if ok, and 503 otherwise.
func (c *call) writeHealth(h v1.Health, ok bool) (any, error) {
	if ok {
		return h, nil
	}
	c.writeJSON(http.StatusServiceUnavailable, h)
	return nil, errResponseWritten
}

func (c *call) openAPI() (any, error) { return json.RawMessage(v1.OpenAPI), nil }
