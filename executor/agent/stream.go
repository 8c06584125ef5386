package agent

import (
	"context"
	"errors"

	"github.com/mesos/mesos-go/api/v1/lib/executor"

	"github.com/dewarhq/dewar/mesos/mesosapi"
)

// runSubscription subscribes, then reports each event and finally the end of the stream.
func (t *transport) runSubscription(ctx context.Context, s *subscription, call *executor.Call, reports chan<- pendingReport) {
	deliver := func(r Report) bool {
		select {
		case <-ctx.Done():
			return false
		case reports <- pendingReport{Report: r, subscription: s}:
			return true
		}
	}
	deliver(Report{Ended: t.readEvents(ctx, call, deliver)})
}

func (t *transport) readEvents(ctx context.Context, call *executor.Call, deliver func(Report) bool) *Disconnect {
	stream, err := t.peer.Subscribe(ctx, call)
	if err != nil {
		ended := &Disconnect{Err: explainRedirect(err)}
		var respErr *mesosapi.ResponseError
		if errors.As(err, &respErr) {
			ended.Status, ended.RetryAfter = respErr.Status, respErr.RetryAfter
		}
		return ended
	}
	defer stream.Close()
	for {
		e, err := nextEvent(stream.Events, t.Log)
		if err != nil {
			return &Disconnect{Err: stream.Explain(err)}
		}
		if !deliver(Report{Event: e}) {
			return nil
		}
	}
}
