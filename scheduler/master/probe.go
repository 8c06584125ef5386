package master

import (
	"context"
	"net/http"

	"github.com/mesos/mesos-go/api/v1/lib/scheduler"

	"github.com/dewarhq/dewar/mesos/mesosapi"
)

// Probe reports whether this node reaches the leading master, and that master accepts its
// credentials. It affects no subscription. Unlike the other methods, it blocks, and may be called
// from any goroutine.
//
// It sends a call that names no framework. Only a master that leads and has recovered gets as far
// as rejecting that with status 400.
func (c *Conn) Probe(ctx context.Context) bool {
	err := c.finder.tryMasters(ctx, func(master string) error {
		caller := mesosapi.Caller{Endpoint: c.config.newPeer(master)}
		defer caller.Close()
		status, err := caller.Call(ctx, "REVIVE", &scheduler.Call{Type: scheduler.Call_REVIVE})
		if status == http.StatusBadRequest {
			return nil
		}
		return err
	})
	return err == nil
}
