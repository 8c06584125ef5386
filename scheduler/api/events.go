package api

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"time"

	"github.com/dewarhq/dewar/scheduler/api/v1"
	"github.com/dewarhq/dewar/scheduler/core"
	"github.com/dewarhq/dewar/scheduler/store"
	"github.com/dewarhq/dewar/task"
)

// beat is the maximum time between two writes to a stream.
const beat = 15 * time.Second

// events streams events until the client disconnects or the server ends.
func (c *call) events() (any, error) {
	match, err := c.matching()
	if err != nil {
		return nil, err
	}
	cursor, err := c.cursor()
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithCancel(c.Context())
	defer cancel()
	defer context.AfterFunc(c.ending, cancel)()
	news, err := c.there(cursor)
	if err == nil && c.ahead(cursor) {
		err = errors.New("no event has had this cursor yet: it is of another scheduler")
	}
	if err != nil {
		return nil, refusal(http.StatusGone, "after", "%v: look at the jobs, and go on from their cursor", err)
	}
	c.w.Header().Set("Content-Type", "text/event-stream")
	c.w.Header().Set("Cache-Control", "no-store")
	c.w.Header().Set("X-Accel-Buffering", "no") // otherwise nginx would buffer the events
	for {
		if cursor, err = c.tell(cursor, news, match); err != nil {
			return nil, errSaid // the client has disconnected
		}
		soon, cancel := context.WithTimeout(ctx, beat)
		news, err = c.Store.Follow(soon, cursor)
		cancel()
		if err != nil && (ctx.Err() != nil || !errors.Is(err, context.DeadlineExceeded)) {
			return nil, errSaid // when the client connects again, it gets the reason
		}
	}
}

// ahead reports whether no event has had this cursor yet; then it comes from another
// scheduler. A node that does not lead cannot know. A new leader may first have to apply
// the rest of its log.
func (c *call) ahead(cursor uint64) bool {
	const reading = 2 * time.Second
	if c.Store.Age() > 0 || c.Store.View(func(*core.State) {}) >= cursor {
		return false
	}
	soon, cancel := context.WithTimeout(c.Context(), reading)
	defer cancel()
	_, err := c.Store.Follow(soon, cursor)
	return err != nil && c.Store.Age() == 0 && c.Store.View(func(*core.State) {}) < cursor
}

// there returns the events after a cursor that exist already, without waiting.
func (c *call) there(cursor uint64) ([]store.News, error) {
	over, cancel := context.WithCancel(context.Background())
	cancel()
	news, err := c.Store.Follow(over, cursor)
	if errors.Is(err, context.Canceled) {
		return nil, nil
	}
	return news, err
}

func (c *call) cursor() (uint64, error) {
	field, text := "Last-Event-ID", c.Header.Get("Last-Event-ID")
	if text == "" {
		field, text = "after", c.URL.Query().Get("after")
	}
	if text == "" {
		return c.Store.View(func(*core.State) {}), nil
	}
	n, err := strconv.ParseUint(text, 10, 64)
	if err != nil {
		return 0, refusal(http.StatusBadRequest, field, "%s is %s, which is no cursor: it comes from an answer, or is the id of an event", field, task.Quote(text))
	}
	return n, nil
}

// tell sends the events that match, and returns the next cursor. If none matches, it
// sends only the cursor, which clients store without an event.
func (c *call) tell(cursor uint64, news []store.News, match func(core.Key) bool) (uint64, error) {
	var b bytes.Buffer
	for i := range news {
		n := &news[i]
		cursor = n.Cursor
		if !concerns(n, match, c.URL.Query().Get("job") == "") {
			continue
		}
		data, err := json.Marshal(c.event(n))
		if err != nil {
			return cursor, err
		}
		fmt.Fprintf(&b, "id: %d\ndata: %s\n\n", n.Cursor, data)
	}
	if b.Len() == 0 {
		fmt.Fprintf(&b, "id: %d\n\n", cursor)
	}
	if _, err := c.w.Write(b.Bytes()); err != nil {
		return cursor, err
	}
	return cursor, http.NewResponseController(c.w).Flush()
}

func concerns(n *store.News, match func(core.Key) bool, all bool) bool {
	key := About(&n.Event)
	return all || key != "" && match(key) || slices.ContainsFunc(n.Tasks, func(t *core.Task) bool { return match(t.Job) }) ||
		slices.ContainsFunc(n.Changes, func(c core.Change) bool { return c.Job != "" && match(c.Job) })
}

func (c *call) event(n *store.News) v1.Event {
	out := v1.Event{Cursor: cursorText(n.Cursor), At: n.Event.At, By: n.Event.By}
	event := n.Event
	if event.Created != nil {
		created := *event.Created
		created.Origin = nil // it has the secrets, too
		c.hideSecrets(&created.Job)
		event.Created = &created
	}
	if event.Updated != nil {
		updated := *event.Updated
		updated.Origin, updated.Note = nil, nil
		c.hideSecrets(&updated.Job)
		event.Updated = &updated
	}
	out.Kind, out.Detail = said(&event)
	for _, t := range n.Tasks {
		out.Tasks = append(out.Tasks, c.taskOf(t, nil, "", min(1, len(t.Events))))
	}
	for _, change := range n.Changes {
		out.Changes = append(out.Changes, v1.Change{About: string(change.About), Job: string(change.Job), Host: change.Host, Status: change.Status, Message: change.Message})
	}
	return out
}

// said returns the name and the value of the event's field that is set.
func said(e *core.Event) (kind string, detail json.RawMessage) {
	only := *e
	only.At, only.By, only.Request = time.Time{}, "", ""
	data, err := json.Marshal(only)
	var fields map[string]json.RawMessage
	if err == nil {
		err = json.Unmarshal(data, &fields)
	}
	delete(fields, "at")
	for kind, detail := range fields {
		return kind, detail
	}
	return fmt.Sprint(err), json.RawMessage("{}")
}

// About returns the job that a user's event is about, or "".
func About(e *core.Event) core.Key {
	switch {
	case e.Created != nil:
		return core.KeyOf(&e.Created.Job)
	case e.Scaled != nil:
		return e.Scaled.Job
	case e.Restarted != nil:
		return e.Restarted.Job
	case e.Killed != nil:
		return e.Killed.Job
	case e.Updated != nil:
		return core.KeyOf(&e.Updated.Job)
	case e.UpdateControlled != nil:
		return e.UpdateControlled.Job
	case e.CronControlled != nil:
		return e.CronControlled.Job
	case e.Triggered != nil:
		return e.Triggered.Job
	case e.Covered != nil:
		return e.Covered.Job
	}
	return ""
}
