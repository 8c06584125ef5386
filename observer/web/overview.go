package web

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/taskdir"
	"github.com/dewarhq/dewar/view/taskview"
)

// overview caches the state of all tasks for all pages. It is also updated with each sample
// while no page is open, so that the first request does not have to read a thousand journals.
type overview struct {
	taskdir.Locations

	mu         sync.Mutex
	lister     taskdir.Lister
	updatedAt  time.Time // time of the last complete update
	byDir      map[task.Dir]*cachedTask
	sorted     []*cachedTask // broken tasks first
	generation int           // incremented on each visible change
}

const (
	maxOverviewAge = time.Second           // maximum age of the overview
	refreshBudget  = 10 * time.Millisecond // time per update spent on tasks that are only due for a refresh
)

// list returns all tasks, broken ones first. The caller must not modify them.
//
// If limit expires, the remaining cached tasks are not reread, and current is false.
func (o *overview) list(limit time.Duration) (tasks []*cachedTask, current bool, err error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	now := time.Now()
	if now.Sub(o.updatedAt) >= maxOverviewAge {
		err = o.update(now, limit)
	}
	return o.sorted, now.Sub(o.updatedAt) < maxOverviewAge, err
}

func (o *overview) update(now time.Time, limit time.Duration) error {
	expired := func() bool { return time.Since(now) >= limit }
	dirs, err := o.lister.Dirs(o.Locations, now)
	if err != nil {
		return err
	}
	next := make(map[task.Dir]*cachedTask, len(dirs))
	changed := len(dirs) != len(o.byDir)
	read := func(dir task.Dir) {
		if t := loadTask(dir, now); t != nil {
			next[dir] = t
			changed = changed || !t.rendersLike(o.byDir[dir], now)
		}
	}
	var due []*cachedTask
	for _, dir := range dirs {
		t := o.byDir[dir]
		if t != nil && (t.final || expired()) {
			next[dir] = t
		} else if t == nil || t.isStale() {
			read(dir)
		} else {
			next[dir] = t
			if t.isRefreshDue(now) {
				due = append(due, t)
			}
		}
	}
	complete := !expired()
	slices.SortFunc(due, func(a, b *cachedTask) int {
		return cmp.Or(taskview.WorstFirst(a.Status, b.Status), a.readAt.Compare(b.readAt))
	})
	for start := time.Now(); len(due) > 0 && !expired() && time.Since(start) < refreshBudget; due = due[1:] {
		read(due[0].dir)
	}
	if !maps.Equal(next, o.byDir) {
		o.sorted = slices.SortedFunc(maps.Values(next), func(a, b *cachedTask) int {
			return cmp.Or(taskview.CompareBroken(a.Status, b.Status, isListedAsBroken), cmp.Compare(a.ID, b.ID), cmp.Compare(a.dir, b.dir))
		})
	}
	o.byDir = next
	if complete {
		o.updatedAt = time.Now()
	}
	if changed {
		o.generation++
	}
	return nil
}

// containerDir returns the directory of the task in the given Mesos container, as of the last
// update.
func (o *overview) containerDir(id string) (task.Dir, bool) {
	o.mu.Lock()
	defer o.mu.Unlock()
	for _, t := range o.sorted {
		if t.Container != nil && t.Container.ID == id {
			return t.dir, true
		}
	}
	return "", false
}

// healthStamp returns a string that changes when a task's health changes with time alone.
func (o *overview) healthStamp(dir task.Dir) string {
	if _, _, err := o.list(sampleInterval); err != nil {
		return err.Error()
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	t := o.byDir[dir]
	if t == nil {
		return ""
	}
	return fmt.Sprint(t.Summary.Ready, t.Summary.Listed, t.Summary.CrashLoop != "")
}

// stamp returns a string that changes when the state of any task does.
func (o *overview) stamp() string {
	if _, _, err := o.list(sampleInterval); err != nil {
		return err.Error()
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	return fmt.Sprint(o.generation, " ")
}
