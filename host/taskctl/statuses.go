package taskctl

import (
	"maps"
	"slices"
	"time"

	"github.com/dewarhq/dewar/taskdir"
	"github.com/dewarhq/dewar/view/taskview"
)

// Filters for Statuses.
const (
	FilterActive   = "active"
	FilterFinished = "finished"
	FilterFailing  = "failing"
)

// minCachedTasks is the number of tasks below which a listing is fast without the cache, and
// leaves it to a larger one.
const minCachedTasks = 20

// Statuses returns the status of each task that matches filter, or of every task if filter
// is empty, sorted by ID. The status of a finished task has no Processes.
func (f *Finder) Statuses(filter string) ([]taskview.Status, error) {
	locations, err := f.Locations()
	if err != nil {
		return nil, err
	}
	refs, err := locations.Tasks()
	if err != nil {
		return nil, err
	}
	var cache *statusCache
	if len(refs) >= minCachedTasks {
		cache = openStatusCache(f.Getenv)
	}
	return slices.DeleteFunc(readStatuses(refs, cache, time.Now()), func(s taskview.Status) bool {
		switch filter {
		case FilterFailing:
			return !s.Broken()
		case FilterFinished:
			return !s.State.IsTerminal()
		case FilterActive:
			return s.State.IsTerminal()
		}
		return false
	}), nil
}

// readStatuses returns the statuses of the tasks that still exist. It updates cache, which may
// be nil, to hold the settled ones.
func readStatuses(refs []taskdir.TaskRef, cache *statusCache, now time.Time) []taskview.Status {
	var old map[string]*cachedStatus
	if cache != nil {
		old = cache.load()
	}
	current := make(map[string]*cachedStatus, len(old))
	statuses := make([]taskview.Status, 0, len(refs))
	for _, ref := range refs {
		var stamp taskdir.Stamp
		if cache != nil {
			stamp = taskdir.ReadStamp(ref.Dir, now)
		}
		if entry := old[string(ref.Dir)]; entry != nil && stamp != 0 && entry.Stamp == stamp {
			current[string(ref.Dir)] = entry
			statuses = append(statuses, entry.Status)
			continue
		}
		v, err := taskdir.ReadRef(ref)
		if err != nil {
			continue // removed since it was listed
		}
		s := taskview.NewStatus(v, now)
		s.StartRetry = v.ReadStartRetry()
		if v.Finished() {
			s.Processes = nil
		} else {
			s.OutdatedSecrets = v.OutdatedSecrets()
			s.PendingUndo = v.ReadPendingUndo()
		}
		if stamp != 0 && v.Settled() && !v.HasPendingStart() && survivesJSON(s) {
			current[string(ref.Dir)] = &cachedStatus{stamp, s}
		}
		statuses = append(statuses, s)
	}
	if !maps.Equal(current, old) {
		_ = cache.save(current) // a failure only makes the next listing slower
	}
	return statuses
}
