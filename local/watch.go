package local

import (
	"cmp"
	"context"
	"net/http"
	"time"

	"github.com/dewarhq/dewar/scheduler/api/v1"
	"github.com/dewarhq/dewar/scheduler/client"
)

// Watcher reports the events and job status changes of a cluster.
type Watcher struct {
	Client  *client.Client
	OnEvent func(v1.Event)       // called for each new event, in order
	OnJobs  func([]v1.JobStatus) // called with the status of all jobs after a batch of events, one call at a time; may be nil
}

// minRefreshInterval is the minimum interval between two calls of OnJobs.
const minRefreshInterval = 100 * time.Millisecond

// The delay after a failed request for events doubles from minRetryDelay to maxRetryDelay.
const (
	minRetryDelay = 100 * time.Millisecond
	maxRetryDelay = time.Second
)

// Run watches until ctx is done and then returns nil. It retries if the scheduler does not
// respond.
func (w *Watcher) Run(ctx context.Context) error {
	changed := make(chan struct{}, 1)
	done := make(chan struct{})
	go func() {
		defer close(done)
		if w.OnJobs != nil {
			w.refreshJobs(ctx, changed)
		}
	}()
	w.followEvents(ctx, changed)
	<-done
	return nil
}

// followEvents reports each event until ctx is done.
func (w *Watcher) followEvents(ctx context.Context, changed chan struct{}) {
	cursor := cmp.Or(w.currentCursor(ctx), "0")
	delay := minRetryDelay
	for {
		err := w.Client.Follow(ctx, cursor, "", func(e v1.Event) error {
			cursor = e.Cursor
			delay = minRetryDelay
			w.OnEvent(e)
			notify(changed)
			return nil
		})
		if client.StatusCode(err) == http.StatusGone { // the events after the cursor were already deleted
			cursor = w.currentCursor(ctx)
			notify(changed)
		}
		select {
		case <-ctx.Done():
			return
		case <-time.After(delay):
		}
		delay = min(2*delay, maxRetryDelay)
	}
}

func notify(ch chan struct{}) {
	select {
	case ch <- struct{}{}:
	default:
	}
}

// refreshJobs fetches the status of all jobs after each event, until ctx is done.
func (w *Watcher) refreshJobs(ctx context.Context, changed chan struct{}) {
	for {
		select {
		case <-ctx.Done():
			return
		case <-changed:
		}
		jobs, err := FetchJobs(ctx, w.Client)
		if err == nil {
			w.OnJobs(jobs)
		} else {
			notify(changed) // the scheduler was unavailable for longer than the client's timeout, so retry
		}
		select {
		case <-ctx.Done():
			return
		case <-time.After(minRefreshInterval):
		}
	}
}

// FetchJobs returns the status of all jobs.
func FetchJobs(ctx context.Context, c *client.Client) (jobs []v1.JobStatus, err error) {
	list, err := c.ListJobs(ctx, "")
	if err != nil {
		return nil, err
	}
	for _, j := range list {
		status, err := c.JobStatus(ctx, j.Key)
		if err != nil {
			return nil, err
		}
		jobs = append(jobs, *status)
	}
	return jobs, nil
}

// currentCursor returns a cursor from which to follow events, or "" if none is known.
func (w *Watcher) currentCursor(ctx context.Context) string {
	if jobs, err := FetchJobs(ctx, w.Client); err == nil && len(jobs) > 0 {
		return jobs[0].Cursor
	}
	return ""
}
