package web

import (
	"context"
	"errors"
	"maps"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	v1 "github.com/dewarhq/dewar/scheduler/api/v1"
	"github.com/dewarhq/dewar/scheduler/fsm"
	"github.com/dewarhq/dewar/scheduler/service"
	"github.com/dewarhq/dewar/view/jobs"
	"github.com/dewarhq/dewar/view/web"
)

const (
	usageRefreshInterval = 5 * time.Second        // of open pages
	minUsageAge          = 2 * time.Second        // a newer measurement is not repeated
	maxUsageAge          = 20 * time.Second       // an older measurement is not shown
	maxUsageWait         = 800 * time.Millisecond // how long a page waits for a task's first measurement
)

// usageCache holds recent measurements of the tasks on open pages, so that browsers share them
// and an observer that does not respond delays no page for long. A measurement has no secrets.
type usageCache struct {
	ctx context.Context // of the site
	svc *service.Service

	mu          sync.Mutex
	tasks       map[string]*cachedUsage // by task ID
	unavailable bool                    // access to observers is not configured
}

// cachedUsage is the latest measurement of a task.
type cachedUsage struct {
	measurement
	at      time.Time     // zero before the first measurement
	pending chan struct{} // closed when the measurement in progress is done; nil if there is none
}

// measurement is a task's usage, and why its host was not measured.
type measurement struct {
	v1.TaskUsage
	hostError string
}

// get returns the measurements of those tasks of one job that have any, and starts new ones.
// pending reports whether a first measurement is still in progress.
func (c *usageCache) get(p service.Principal, tasks []*fsm.Task) (byID map[string]measurement, pending bool) {
	tasks = slices.DeleteFunc(slices.Clone(tasks), func(t *fsm.Task) bool { return !service.IsMeasurable(t) })
	ctx, cancel := context.WithTimeout(c.ctx, maxUsageWait)
	defer cancel()
	for _, done := range c.refresh(p, tasks) {
		select {
		case <-done:
		case <-ctx.Done():
			pending = true
		}
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	byID = map[string]measurement{}
	for _, t := range tasks {
		if u := c.tasks[t.ID]; u != nil && u.ID != "" {
			byID[t.ID] = u.measurement
		}
	}
	return byID, pending && len(byID) < len(tasks)
}

// refresh starts measuring the tasks that need it. For each task that has never been measured, it
// returns a channel that is closed when it has.
func (c *usageCache) refresh(p service.Principal, tasks []*fsm.Task) (first []chan struct{}) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.unavailable {
		return nil
	}
	maps.DeleteFunc(c.tasks, func(_ string, u *cachedUsage) bool { return u.pending == nil && time.Since(u.at) > maxUsageAge })
	var stale []*fsm.Task
	done := make(chan struct{})
	for _, t := range tasks {
		if c.tasks[t.ID] == nil {
			c.tasks[t.ID] = &cachedUsage{}
		}
		u := c.tasks[t.ID]
		if u.pending == nil && time.Since(u.at) > minUsageAge {
			u.pending = done
			stale = append(stale, t)
		}
		if u.at.IsZero() {
			first = append(first, u.pending)
		}
	}
	if len(stale) > 0 {
		go c.measure(p, stale, done) // it outlives the request, but not the service's timeout
	}
	return first
}

// measure measures tasks of one job, stores the results and closes done.
func (c *usageCache) measure(p service.Principal, tasks []*fsm.Task, done chan<- struct{}) {
	defer close(done)
	q := service.UsageQuery{Job: string(tasks[0].Job)}
	for _, t := range tasks {
		q.Instances = append(q.Instances, t.Instance)
	}
	usage, err := c.svc.Usage(c.ctx, p, q) // after an error, pages show no usage
	hostErrors := map[string]string{}
	for _, problem := range usage.Problems {
		hostErrors[problem.Host] = problem.Error
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.unavailable = errors.Is(err, service.ErrNoObservers)
	for _, t := range tasks {
		c.tasks[t.ID] = &cachedUsage{at: time.Now()}
	}
	for _, u := range usage.Tasks {
		if cached := c.tasks[u.ID]; cached != nil {
			cached.measurement = measurement{u, hostErrors[u.Host]}
		}
	}
}

// version returns a string that changes whenever the usage on a page should be refreshed.
func (c *usageCache) version(page string, now time.Time) string {
	c.mu.Lock()
	defer c.mu.Unlock()
	path, _, _ := strings.Cut(page, "?")
	if isJobPage := strings.HasPrefix(path, "/jobs/") && strings.Count(path, "/") == 4; !isJobPage || len(c.tasks) == 0 || c.unavailable {
		return "" // an instance's page is refreshed anyway
	}
	return " " + strconv.FormatInt(now.UnixNano()/int64(usageRefreshInterval), 10)
}

// measureTasks returns the measurements of tasks of one job by ID, and notes about the others.
func (req *pageRequest) measureTasks(tasks []*fsm.Task) (byID map[string]measurement, notes []string) {
	byID, pending := req.usage.get(req.visitor.Principal, tasks)
	if pending {
		notes = append(notes, "measuring resource usage…")
	}
	hostErrors := map[string]string{}
	for _, m := range byID {
		if m.hostError != "" {
			hostErrors[m.Host] = m.hostError
		}
	}
	var problems []v1.UsageProblem
	for _, host := range slices.Sorted(maps.Keys(hostErrors)) {
		problems = append(problems, v1.UsageProblem{Host: host, Error: hostErrors[host]})
	}
	for _, line := range jobs.UsageProblems("tasks", problems) {
		notes = append(notes, sanitize(line))
	}
	return byID, notes
}

// addUsageColumns adds usage to a table that has a row for each task, and returns notes about
// missing values.
func (req *pageRequest) addUsageColumns(table *web.Table, tasks []*fsm.Task) (notes []string) {
	byID, notes := req.measureTasks(tasks)
	if len(byID) == 0 {
		return notes
	}
	column := len(table.Head)
	if table.Head[column-1] == "" { // the message stays last
		column--
	}
	table.Head = slices.Insert(table.Head, column, jobs.UsageHeader...)
	for i, t := range tasks {
		cells := make([]string, len(jobs.UsageHeader))
		if m, ok := byID[t.ID]; ok {
			cells = jobs.UsageCells(&m.TaskUsage)
		}
		table.Rows[i] = slices.Insert(table.Rows[i], column, web.Cells(cells...)...)
	}
	return notes
}

// usageFacts returns the usage of one task as facts, and notes about missing values.
func (req *pageRequest) usageFacts(t *fsm.Task) (facts [][]string, notes []string) {
	byID, notes := req.measureTasks([]*fsm.Task{t})
	m, ok := byID[t.ID]
	if !ok {
		return nil, notes
	}
	if m.Error != "" {
		notes = append(notes, "cannot measure the task: "+sanitize(m.Error))
	}
	for i, cell := range jobs.UsageCells(&m.TaskUsage) {
		if cell != "-" {
			facts = append(facts, []string{[]string{"CPU", "Memory", "Disk"}[i], cell})
		}
	}
	if !m.OOMKilledAt.IsZero() {
		facts = append(facts, []string{"Last OOM kill", formatTime(m.OOMKilledAt) + ": a child process ran out of memory"})
	}
	return facts, notes
}
