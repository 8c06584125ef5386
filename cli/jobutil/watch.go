package jobutil

import (
	"cmp"
	"context"
	"errors"
	"net/http"
	"sync"
	"time"

	"golang.org/x/sync/semaphore"

	"github.com/dewarhq/dewar/host/cmdio"
	v1 "github.com/dewarhq/dewar/scheduler/api/v1"
	"github.com/dewarhq/dewar/scheduler/client"
)

const (
	// OutageTimeout is how long a command without --timeout waits for a scheduler that does not respond.
	OutageTimeout = 2 * time.Minute

	watchDelay        = 100 * time.Millisecond // lets a burst of events cause only one status request
	maxPollsPerSecond = 50                     // for all jobs of a Watcher together
)

// Watcher follows any number of jobs with a bounded number of connections. It polls, because reasons,
// restarts and staleness change without an event. Event streams only shorten the delay.
type Watcher struct {
	client   *client.Client
	jobs     int
	requests *semaphore.Weighted
	streams  *semaphore.Weighted
}

// NewWatcher returns a watcher for the given number of jobs.
func NewWatcher(c *client.Client, jobs int) *Watcher {
	return &Watcher{
		client:   c,
		jobs:     jobs,
		requests: semaphore.NewWeighted(cmdio.MaxParallel),
		streams:  semaphore.NewWeighted(cmdio.MaxParallel),
	}
}

// CheckFunc judges the status of a job. If recheck is positive, the result may change after that time.
type CheckFunc func(*v1.JobStatus) (done bool, recheck time.Duration, err error)

// RecheckNow is the recheck of a CheckFunc that requires a new status immediately.
const RecheckNow time.Duration = -1

// Watch calls check with each new status of a job, until it returns true or an error. If ctx is done
// first, it returns the cause.
func (w *Watcher) Watch(ctx context.Context, key string, check CheckFunc) error {
	interval := max(delayInterval, time.Duration(w.jobs)*time.Second/maxPollsPerSecond)
	for w.requests.Acquire(ctx, 1) == nil {
		var done bool
		var recheck time.Duration
		status, err := w.client.JobStatus(ctx, key)
		if err == nil {
			done, recheck, err = check(status)
		}
		w.requests.Release(1)
		if err != nil {
			return cmp.Or(context.Cause(ctx), err)
		}
		if done {
			return nil
		}
		if recheck != RecheckNow {
			w.waitForEvent(ctx, status, min(cmp.Or(recheck, interval), interval))
		}
	}
	return context.Cause(ctx)
}

var errStatusOutdated = errors.New("the status is outdated")

// waitForEvent returns after an event of the job, or after timeout. It ignores errors, because the next
// status request reports those that matter.
func (w *Watcher) waitForEvent(ctx context.Context, status *v1.JobStatus, timeout time.Duration) {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	if w.streams.Acquire(ctx, 1) != nil {
		return
	}
	err := w.client.Follow(ctx, status.Cursor, status.Key, func(v1.Event) error { return errStatusOutdated })
	w.streams.Release(1)
	if errors.Is(err, errStatusOutdated) || client.StatusCode(err) == http.StatusGone {
		timeout = watchDelay
	}
	cmdio.Sleep(ctx, timeout)
}

// forEach calls wait for all jobs at once, and joins the errors. When one call gives up on the
// scheduler, so do the others.
func (w *Watcher) forEach(ctx context.Context, wait func(ctx context.Context, i int) error) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	errs := make([]error, w.jobs)
	var wg sync.WaitGroup
	for i := range w.jobs {
		wg.Go(func() {
			errs[i] = wait(ctx, i)
			if errors.Is(errs[i], client.ErrUnavailable) {
				cancel(errs[i])
			}
		})
	}
	wg.Wait()
	return JoinDistinct(errs...)
}

// WatchJob is Watcher.Watch for a single job. It makes c outlast outages, so c must not be in use.
func WatchJob(ctx context.Context, c *client.Client, key string, check func(*v1.JobStatus) (bool, error)) error {
	c.OutageTimeout = cmp.Or(c.OutageTimeout, OutageTimeout)
	return NewWatcher(c, 1).Watch(ctx, key, func(status *v1.JobStatus) (bool, time.Duration, error) {
		done, err := check(status)
		return done, 0, err
	})
}
