package pages

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/dewarhq/dewar/internal/cli/show"
	"github.com/dewarhq/dewar/observer"
	"github.com/dewarhq/dewar/task"
)

// overview has the states of all tasks. All pages share it. It is also updated with each sample while
// nobody looks, so that the first page need not read a thousand journals.
type overview struct {
	observer.Places

	mu    sync.Mutex
	at    time.Time // when it was last updated
	known map[task.Dir]*known
	all   []*known // the broken ones first
	edits int      // how often something has changed
}

const (
	fresh      = time.Second           // how old an overview may be
	agedWithin = 10 * time.Millisecond // how long an update reads tasks that have only aged
)

// tasks returns the states of all tasks, the broken ones first. They must not be changed.
//
// Known tasks that it has no time for within a limit stay as they were, and current is false.
func (o *overview) tasks(limit time.Duration) (all []*known, current bool, err error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	now := time.Now()
	if now.Sub(o.at) >= fresh {
		err = o.update(now, limit)
	}
	return o.all, now.Sub(o.at) < fresh, err
}

func (o *overview) update(now time.Time, limit time.Duration) error {
	late := func() bool { return time.Since(now) >= limit }
	dirs, err := o.Dirs()
	if err != nil {
		return err
	}
	next := make(map[task.Dir]*known, len(dirs))
	edited := len(dirs) != len(o.known)
	read := func(dir task.Dir) {
		if k := readKnown(dir, now); k != nil {
			next[dir], edited = k, edited || !k.looksLike(o.known[dir], now)
		}
	}
	var aged []*known
	for _, dir := range dirs {
		k := o.known[dir]
		if k != nil && late() {
			next[dir] = k
		} else if k == nil || k.outdated() {
			read(dir)
		} else if next[dir] = k; k.aged(now) {
			aged = append(aged, k)
		}
	}
	complete := !late()
	slices.SortFunc(aged, func(a, b *known) int { return cmp.Or(show.WorstFirst(a.Status, b.Status), a.read.Compare(b.read)) })
	for begun := time.Now(); len(aged) > 0 && !late() && time.Since(begun) < agedWithin; aged = aged[1:] {
		read(aged[0].dir)
	}
	if !maps.Equal(next, o.known) {
		o.all = slices.SortedFunc(maps.Values(next), func(a, b *known) int {
			return cmp.Or(show.WorstFirst(a.Status, b.Status), cmp.Compare(a.ID, b.ID), cmp.Compare(a.dir, b.dir))
		})
	}
	if o.known = next; complete {
		o.at = time.Now()
	}
	if edited {
		o.edits++
	}
	return nil
}

// contained returns the directory of a task in a Mesos container, if it was there at the last update.
func (o *overview) contained(id string) (task.Dir, bool) {
	o.mu.Lock()
	defer o.mu.Unlock()
	for _, k := range o.all {
		if k.Container != nil && k.Container.ID == id {
			return k.dir, true
		}
	}
	return "", false
}

// stamp returns a text that changes when the state of a task does.
func (o *overview) stamp() string {
	if _, _, err := o.tasks(between); err != nil {
		return err.Error()
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	return fmt.Sprint(o.edits, " ")
}
