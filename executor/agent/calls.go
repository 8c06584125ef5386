package agent

import (
	"context"

	"github.com/mesos/mesos-go/api/v1/lib/executor"

	"github.com/dewarhq/dewar/internal/mesosapi"
)

// serve makes calls, one after the other, on a connection that it keeps open.
func (d *transport) serve(ctx context.Context, calls <-chan *executor.Call, reports chan<- report) {
	caller := mesosapi.Caller{Endpoint: &d.at}
	defer caller.Close()
	for {
		select {
		case <-ctx.Done():
			return
		case call := <-calls:
			sent := &Sent{Call: call}
			sent.Status, sent.Err = caller.Call(ctx, call.Type.String(), call)
			sent.Err = stay(sent.Err)
			select {
			case <-ctx.Done():
				return
			case reports <- report{News: News{Sent: sent}}:
			}
		}
	}
}
