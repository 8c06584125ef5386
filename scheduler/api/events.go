package api

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"strconv"
	"time"

	"github.com/dewarhq/dewar/scheduler/api/v1"
	"github.com/dewarhq/dewar/scheduler/service"
	"github.com/dewarhq/dewar/task"
)

// heartbeatInterval is the usual maximum time between two writes to an event stream.
const heartbeatInterval = 15 * time.Second

// maxSmallBatch is the size in bytes up to which a batch is sent without holding a turn, so that
// stalled streams do not delay the heartbeats of others.
const maxSmallBatch = 16 << 10

// streamEvents streams events until the request is canceled.
func (c *call) streamEvents() error {
	after, err := c.cursorParam()
	if err != nil {
		return err
	}
	noFollow, err := c.boolParam("no_follow")
	if err != nil {
		return err
	}
	ctx := c.r.Context()
	sub, err := c.svc.Subscribe(ctx, c.principal, c.query("job"), after)
	if err != nil {
		return err
	}
	c.w.Header().Set("Content-Type", "text/event-stream")
	c.w.Header().Set("Cache-Control", "no-store")
	c.w.Header().Set("X-Accel-Buffering", "no") // otherwise nginx would buffer the events
	heartbeat := c.negotiateHeartbeat(heartbeatInterval)
	// The first batch is sent without waiting, so that the client gets the header.
	for first := true; ; first = false {
		before := sub.Cursor()
		turn, err := c.turns.acquire(ctx, c.w, "the events of "+cmp.Or(c.query("job"), "all jobs"), maxTurns)
		if err != nil && first {
			return err
		}
		if err != nil || sendBatch(ctx, turn, sub) != nil {
			return nil // the client resumes from its cursor, and gets any lasting error then
		}
		if noFollow && sub.Cursor() == before {
			fmt.Fprint(c.w, "event: end\n\n") // if this is lost, the client reconnects
			return nil
		}
		if !noFollow && sub.Wait(ctx, heartbeat) != nil {
			return nil
		}
	}
}

// sendBatch sends the next events, and ends the turn.
func sendBatch(ctx context.Context, turn *turn, sub *service.Subscription) error {
	defer turn.release()
	events, err := sub.Next(ctx)
	if err != nil {
		return err
	}
	data, err := encodeEvents(events, sub.Cursor())
	if err != nil {
		return err
	}
	var w http.ResponseWriter = turn
	if len(data) <= maxSmallBatch {
		turn.release()
		w = turn.ResponseWriter
	}
	if _, err := w.Write(data); err != nil {
		return err
	}
	turn.release() // abortStalled cannot end a flush
	return http.NewResponseController(w).Flush()
}

// cursorParam returns the cursor after which a stream begins, or nil if there is none.
func (c *call) cursorParam() (*uint64, error) {
	field, value := "Last-Event-ID", c.r.Header.Get("Last-Event-ID")
	if value == "" {
		field, value = "after", c.query("after")
	}
	if value == "" {
		return nil, nil
	}
	cursor, err := strconv.ParseUint(value, 10, 64)
	if err != nil {
		return nil, invalidf(field, "invalid %s %s: expected a cursor from a response, or the ID of an event", field, task.Quote(value))
	}
	return &cursor, nil
}

// encodeEvents returns server-sent events. If there are none, it returns only the cursor, which
// clients store without dispatching an event.
func encodeEvents(events []v1.Event, cursor uint64) ([]byte, error) {
	var b bytes.Buffer
	for _, e := range events {
		data, err := json.Marshal(e)
		if err != nil {
			return nil, err
		}
		fmt.Fprintf(&b, "id: %s\ndata: %s\n\n", e.Cursor, data)
	}
	if len(events) == 0 {
		fmt.Fprintf(&b, "id: %d\n\n", cursor)
	}
	return b.Bytes(), nil
}
