package service

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"time"

	v1 "github.com/dewarhq/dewar/scheduler/api/v1"
	"github.com/dewarhq/dewar/scheduler/fsm"
	"github.com/dewarhq/dewar/scheduler/store"
	"github.com/dewarhq/dewar/scheduler/wording"
)

// Subscription is a position in the sequence of events. It is not safe for concurrent use.
type Subscription struct {
	service   *Service
	principal Principal
	match     func(fsm.Key) bool // nil selects all events, including those that concern no job
	cursor    uint64
}

// Subscribe returns a subscription to the events of the jobs that match a pattern, or to all
// events if it is empty. It begins after a cursor, or now if after is nil. If the events that
// follow the cursor are not available, the error has the code CursorExpired.
func (s *Service) Subscribe(ctx context.Context, p Principal, pattern string, after *uint64) (*Subscription, error) {
	match, err := authorizeList(p, pattern)
	if err != nil {
		return nil, err
	}
	sub := &Subscription{service: s, principal: p, cursor: s.node.cursor()}
	if pattern != "" {
		sub.match = match
	}
	if after != nil {
		sub.cursor = *after
	}
	_, err = followWithin(ctx, s.store, sub.cursor, 0)
	if err == nil && s.node.isFutureCursor(ctx, sub.cursor) {
		err = errors.New("this cursor is beyond the end of the log, so it belongs to another scheduler")
	}
	if err != nil {
		return nil, errorf(CursorExpired, "after", "%v; read the jobs again and continue from their cursor", err)
	}
	return sub, nil
}

// Wait returns when there are further events, or after maxWait.
func (sub *Subscription) Wait(ctx context.Context, maxWait time.Duration) error {
	_, err := followWithin(ctx, sub.service.store, sub.cursor, maxWait)
	return err
}

// Next reads a batch of events without waiting, and returns those that match, which may be none.
func (sub *Subscription) Next(ctx context.Context) ([]v1.Event, error) {
	batch, err := followWithin(ctx, sub.service.store, sub.cursor, 0)
	var events []v1.Event
	for i := range batch {
		applied := &batch[i]
		sub.cursor = applied.Cursor
		if sub.matches(applied) {
			events = append(events, sub.convertEvent(applied))
		}
	}
	return events, err
}

// Cursor returns the cursor of the last event that Next has read, whether or not it matched.
func (sub *Subscription) Cursor() uint64 { return sub.cursor }

// followWithin returns the events after cursor, or none if there are none within maxWait.
func followWithin(ctx context.Context, st *store.Store, cursor uint64, maxWait time.Duration) ([]store.AppliedEvent, error) {
	waitCtx, cancel := context.WithTimeout(ctx, maxWait)
	defer cancel()
	batch, err := st.Follow(waitCtx, cursor)
	if errors.Is(err, context.DeadlineExceeded) {
		return nil, ctx.Err()
	}
	return batch, err
}

// isFutureCursor reports whether cursor is beyond the end of the log, which means that it comes
// from another scheduler. A follower cannot tell. A new leader may first have to apply the rest
// of its log.
func (n *Node) isFutureCursor(ctx context.Context, cursor uint64) bool {
	const catchUpTimeout = 2 * time.Second
	isAhead := func() bool { return n.IsLeader() && n.cursor() < cursor }
	if !isAhead() {
		return false
	}
	batch, _ := followWithin(ctx, n.store, cursor, catchUpTimeout) // after an error, there are no events either
	return len(batch) == 0 && isAhead()
}

func (sub *Subscription) matches(applied *store.AppliedEvent) bool {
	if sub.match == nil {
		return true
	}
	matchJob := func(key fsm.Key) bool { return key != NoJob && sub.match(key) }
	return matchJob(JobOf(&applied.Event)) ||
		slices.ContainsFunc(applied.Tasks, func(t *fsm.Task) bool { return matchJob(t.Job) }) ||
		slices.ContainsFunc(applied.Changes, func(c fsm.Change) bool { return matchJob(c.Job) })
}

func (sub *Subscription) convertEvent(applied *store.AppliedEvent) v1.Event {
	out := v1.Event{Cursor: formatCursor(applied.Cursor), At: applied.Event.At, By: applied.Event.By}
	event := applied.Event
	if event.Created != nil {
		created := *event.Created
		created.Origin = nil    // also contains the secrets
		created.Deployment = "" // would confirm a guess at them
		created.PendingJobs = nil
		created.EnvFileNames = nil
		HideSecrets(sub.principal, &created.Job)
		event.Created = &created
	}
	if event.Updated != nil {
		updated := *event.Updated
		updated.Origin, updated.Note = nil, nil
		updated.Deployment = ""
		updated.PendingJobs = nil
		updated.EnvFileNames = nil
		HideSecrets(sub.principal, &updated.Job)
		event.Updated = &updated
	}
	rewordPayload(&event)
	out.Kind, out.Detail = eventPayload(&event)
	for _, t := range applied.Tasks {
		out.Tasks = append(out.Tasks, sub.service.convertTask(t, nil, "", min(1, len(t.Events))))
	}
	for _, change := range applied.Changes {
		out.Changes = append(out.Changes, v1.Change{
			About:   string(change.About),
			Job:     string(change.Job),
			Host:    change.Host,
			Status:  change.Status,
			Message: wording.Reword(change.Message),
		})
	}
	// An event about one job can change others, for example by firing their timers.
	out.Detail = redacted(sub.principal, JobOf(&event), out.Detail)
	out.Tasks = RedactAcrossJobs(sub.principal, out.Tasks, jobOfTask)
	out.Changes = RedactAcrossJobs(sub.principal, out.Changes, func(c v1.Change) fsm.Key { return fsm.Key(c.Job) })
	return out
}

// rewordPayload replaces a payload that has a stored message by a copy with its text.
func rewordPayload(e *fsm.Event) {
	switch {
	case e.Evicted != nil:
		e.Evicted = new(*e.Evicted)
		e.Evicted.Reason = wording.Reword(e.Evicted.Reason)
	case e.UpdateAdvanced != nil:
		e.UpdateAdvanced = new(*e.UpdateAdvanced)
		e.UpdateAdvanced.Failure = wording.Reword(e.UpdateAdvanced.Failure)
	case e.RestartAdvanced != nil:
		e.RestartAdvanced = new(*e.RestartAdvanced)
		e.RestartAdvanced.Failure = wording.Reword(e.RestartAdvanced.Failure)
	}
}

// eventPayload returns the JSON name and value of the event's one populated field.
func eventPayload(e *fsm.Event) (kind string, detail json.RawMessage) {
	payload := *e
	payload.At = time.Time{}
	payload.By = ""
	payload.Request = ""
	data, err := json.Marshal(payload)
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

// JobOf returns the job that an event names, or NoJob.
func JobOf(e *fsm.Event) fsm.Key {
	switch {
	case e.Created != nil:
		return fsm.KeyOf(&e.Created.Job)
	case e.Scaled != nil:
		return e.Scaled.Job
	case e.Restarted != nil:
		return e.Restarted.Job
	case e.RestartCanceled != nil:
		return e.RestartCanceled.Job
	case e.Killed != nil:
		return e.Killed.Job
	case e.Removed != nil:
		return e.Removed.Job
	case e.Updated != nil:
		return fsm.KeyOf(&e.Updated.Job)
	case e.UpdateControlled != nil:
		return e.UpdateControlled.Job
	case e.DeploymentFinished != nil && len(e.DeploymentFinished.Jobs) > 0:
		return e.DeploymentFinished.Jobs[0].Job
	case e.CronControlled != nil:
		return e.CronControlled.Job
	case e.Triggered != nil:
		return e.Triggered.Job
	case e.UpdateAdvanced != nil:
		return e.UpdateAdvanced.Job
	case e.RestartAdvanced != nil:
		return e.RestartAdvanced.Job
	case e.RestartsReviewed != nil:
		return e.RestartsReviewed.Job
	case e.VolumeRemoved != nil:
		return e.VolumeRemoved.Job
	case e.VolumesConfirmed != nil:
		return e.VolumesConfirmed.Job
	case e.VolumeSelected != nil:
		return e.VolumeSelected.Job
	case e.VolumesPlanned != nil:
		return e.VolumesPlanned.Job
	case e.VolumeSeen != nil:
		return e.VolumeSeen.Job
	case e.VolumeDropped != nil:
		return e.VolumeDropped.Job
	case e.IncreaseReserved != nil:
		return e.IncreaseReserved.Job
	case e.HostsCounted != nil:
		return e.HostsCounted.Job
	}
	return NoJob
}

func formatCursor(n uint64) string { return strconv.FormatUint(n, 10) }
