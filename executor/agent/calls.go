package agent

import (
	"context"

	"github.com/mesos/mesos-go/api/v1/lib/executor"

	"github.com/dewarhq/dewar/mesos/mesosapi"
)

// sendCalls sends calls sequentially on a persistent connection.
func (t *transport) sendCalls(ctx context.Context, calls <-chan *executor.Call, reports chan<- pendingReport) {
	caller := mesosapi.Caller{Endpoint: &t.peer}
	defer caller.Close()
	for {
		select {
		case <-ctx.Done():
			return
		case call := <-calls:
			sent := &CallResult{Call: call}
			sent.Status, sent.Err = caller.Call(ctx, call.Type.String(), call)
			sent.Err = explainRedirect(sent.Err)
			select {
			case <-ctx.Done():
				return
			case reports <- pendingReport{Report: Report{Sent: sent}}:
			}
		}
	}
}
