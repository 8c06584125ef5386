package leader

import (
	"maps"
	"slices"
	"time"

	"github.com/dewarhq/dewar/scheduler/fsm"
	"github.com/dewarhq/dewar/scheduler/wording"
)

// lacksAssignment reports whether a task may run, but the State does not have its host or ports. That
// happens if a backup from before its launch is restored. Nothing can find or drain such a task.
func lacksAssignment(s *fsm.State, t *fsm.Task) bool {
	if !t.IsLive() {
		return t.MayBeLaunched()
	}
	c := s.Config(t)
	return t.Host == "" || (len(t.Ports) == 0 && len(c.Ports)+len(c.Job.Task.Ports) > 0)
}

// evictUnassigned adds an event for each task that lacks its assignment.
func (l *Leader) evictUnassigned(now time.Time, d *Decision) {
	if len(l.unassigned) == 0 {
		return
	}
	for _, id := range slices.Sorted(maps.Keys(l.unassigned)) {
		t := l.state.Tasks[id]
		if !lacksAssignment(l.state, t) {
			delete(l.unassigned, id)
			continue
		}
		reason := wording.CodeNoAssignment
		if l.state.HasUnknownResult(t) {
			reason = wording.CodePendingInBackup
		}
		d.Events = append(d.Events, fsm.Event{At: now, Evicted: &fsm.Evicted{Task: id, Reason: reason.With()}})
	}
}
