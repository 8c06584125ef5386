package web

import (
	"context"
	"maps"
	"sync"
	"time"

	"github.com/dewarhq/dewar/scheduler/fsm"
	"github.com/dewarhq/dewar/taskdir"
	"github.com/dewarhq/dewar/view/taskview"
)

const (
	minOverviewAge  = time.Second            // a newer overview is not read again
	maxOverviewAge  = 20 * time.Second       // an older overview is not shown
	maxOverviewWait = 800 * time.Millisecond // how long a page waits for an observer
	overviewTimeout = 5 * time.Second        // of a request to an observer
)

// Overviews reads the processes and checks of a task on a host.
type Overviews interface {
	ReadOverview(ctx context.Context, host string, container taskdir.Container) (taskview.Overview, error)
}

// overviewCache holds the overviews of the tasks on open pages. Browsers share them, so a task has at
// most one request in progress. They are not redacted.
type overviewCache struct {
	ctx    context.Context // of the site
	source Overviews       // nil if access to observers is not configured

	mu    sync.Mutex
	tasks map[string]*cachedOverview // by task ID
}

// cachedOverview is the result of the latest request for a task.
type cachedOverview struct {
	overview taskview.Overview
	failed   bool
	at       time.Time     // zero before the first result
	pending  chan struct{} // closed when the request in progress is done; nil if there is none
}

// fetch begins to read the overview of a task, and returns a function that waits briefly for it. If the
// observer is slow, that function returns the previous overview. If the last request has failed, it
// does not wait, so an absent observer delays a page only once. Without a result, the overview is empty.
func (c *overviewCache) fetch(framework string, t *fsm.Task) (wait func() taskview.Overview) {
	if c.source == nil || t.Agent == "" {
		return func() taskview.Overview { return taskview.Overview{} }
	}
	deadline := time.Now().Add(maxOverviewWait)
	entry, done := c.refresh(framework, t)
	return func() taskview.Overview {
		if done != nil {
			select {
			case <-done:
			case <-time.After(time.Until(deadline)):
			}
		}
		c.mu.Lock()
		defer c.mu.Unlock()
		if time.Since(entry.at) > maxOverviewAge {
			return taskview.Overview{}
		}
		return entry.overview
	}
}

// refresh returns a task's entry, and starts a request if that is due. done is nil if there is no
// request worth waiting for.
func (c *overviewCache) refresh(framework string, t *fsm.Task) (entry *cachedOverview, done <-chan struct{}) {
	c.mu.Lock()
	defer c.mu.Unlock()
	maps.DeleteFunc(c.tasks, func(_ string, e *cachedOverview) bool { return e.pending == nil && time.Since(e.at) > maxOverviewAge })
	entry = c.tasks[t.ID]
	if entry == nil {
		entry = &cachedOverview{}
		c.tasks[t.ID] = entry
	}
	if entry.pending == nil && time.Since(entry.at) > minOverviewAge {
		entry.pending = make(chan struct{})
		container := taskdir.Container{Agent: t.Agent, Framework: framework, Executor: t.ExecutorID()}
		go c.read(entry, t.Host, container) // it outlives the page's request
	}
	if entry.failed {
		return entry, nil
	}
	return entry, entry.pending
}

// read queries an observer, and stores the result in entry. Pages do not show the error, because their
// usage and their log already report an observer that cannot be reached.
func (c *overviewCache) read(entry *cachedOverview, host string, container taskdir.Container) {
	ctx, cancel := context.WithTimeout(c.ctx, overviewTimeout)
	defer cancel()
	overview, err := c.source.ReadOverview(ctx, host, container)
	c.mu.Lock()
	defer c.mu.Unlock()
	close(entry.pending)
	*entry = cachedOverview{failed: err != nil, at: time.Now()}
	if err == nil {
		entry.overview = overview
	}
}
