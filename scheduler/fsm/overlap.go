package fsm

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/dewarhq/dewar/scheduler/wording"
)

// Stopping a task before its replacement starts leaves the instance down for a while, which a
// service with few instances cannot afford. With update_config.overlap, updates, restarts and
// drains start the replacement first. They set Instance.Overlap and raise Instance.First, so that
// settle creates a new task but spares one old task, the predecessor. killDuplicates stops the
// predecessor once the replacement has passed its watch.
//
// For example, an update with a watch of 45 seconds replaces task #1:
//
//	0:00  #2 is created, and #1 becomes the predecessor (choosePredecessor)
//	0:10  #2 is ready, so both tasks serve, and the watch begins
//	0:55  #2 has passed, so #1 is killed (mayEndOverlap)
//
// Had #2 failed, the rollback would have made #1 the instance's task again (RestorableTask).
//
// An overlap can outlast the operation that began it, for example a failed update, and the next
// operation then finds two tasks. This file decides which of them stays. The aim is never to give
// up a task that serves for one that does not. If the predecessor of an update exits, it is replaced
// (overlap_fallback.go).

// beginOverlap makes settle start a replacement for the task of an instance, which stays meanwhile.
func (ap *applier) beginOverlap(slot Slot) {
	inst := *ap.Instances[slot]
	inst.Overlap = true
	inst.First = ap.TasksCreated + 1
	ap.Instances[slot] = &inst
	ap.touched = append(ap.touched, slot)
}

// stopPredecessor ends an overlap without waiting for the replacement. It does nothing if there is
// no predecessor.
func (ap *applier) stopPredecessor(slot Slot, reason string) {
	old := ap.Predecessor(slot)
	if old == nil {
		return
	}
	inst := *ap.Instances[slot]
	inst.endOverlap()
	ap.Instances[slot] = &inst
	ap.killTasks([]*Task{old}, reason)
}

// Predecessor returns the old task that stays during an overlap, or nil. There can be several
// candidates if a lost task returns. It then prefers a listed one, and otherwise the one whose last
// step (Task.Since) is oldest, since a return is a step.
func (s *State) Predecessor(slot Slot) *Task {
	inst := s.Instances[slot]
	if inst == nil || !inst.Overlap {
		return nil
	}
	var kept *Task
	for _, t := range s.ActiveTasksOf(slot) { // the oldest first
		switch {
		case t.Number >= inst.First || t.Status == TaskKilling || s.isObsolete(t):
		case kept == nil:
			kept = t
		case s.Format < PacedFormat:
		case t.Listed() && !kept.Listed():
			kept = t
		case t.Listed() == kept.Listed() && t.Since().Before(kept.Since()):
			kept = t
		}
	}
	return kept
}

// RestorableTask returns an existing task that is equivalent to a new task of the revision, so that
// the instance needs no new one, or nil. The candidate is the predecessor or, in a rollback, a
// listed task that the update has not replaced. It must be live. It is rejected in an overlap in
// which only the other task serves, if it mayBlockFix and, outside a rollback, unless it
// MeetsWatchCondition.
func (s *State) RestorableTask(slot Slot, revision int, overlap bool) *Task {
	job := s.Jobs[slot.Job]
	t := s.Predecessor(slot)
	if s.Format < PacedFormat {
		if t != nil && t.KillReason == "" && t.Revision == revision {
			return t
		}
		return nil
	}
	rollback := s.IsRollingBack(slot.Job)
	if own := s.Tasks[s.Instances[slot].Task]; t == nil && rollback && own.Listed() && !s.isBeingRolledBack(own) {
		t = own
	}
	switch {
	case !t.IsLive() || t.KillReason != "" || s.mayBlockFix(t):
		return nil
	case revision <= 0 || !SameTasks(s.Config(t), job.Configs[revision]):
		return nil
	case overlap && s.onlyOtherTaskServes(t):
		return nil
	case !rollback && !s.MeetsWatchCondition(t):
		return nil
	}
	return t
}

// cancelOverlap kills the replacement and makes the predecessor the task of its instance again, if
// the overlap has lost its purpose: the predecessor serves, no drain or restart wants it gone, and
// the replacement is equivalent but not ready. That happens when a predecessor recovers, or its
// drain or restart ends. An update keeps a replacement that is placed already, because
// start_timeout limits that wait.
func (ap *applier) cancelOverlap(slot Slot, inst Instance) (canceled bool) {
	old := ap.Predecessor(slot)
	next := ap.Tasks[inst.Task]
	switch {
	case ap.Format < PacedFormat || !old.isKnownToServe() || ap.Drains[old.Host] != nil:
		return false
	case ap.Jobs[slot.Job].Rolling.Overlaps(slot.Instance):
		return false
	case next == nil || next.Ready() || !SameTasks(ap.Config(old), ap.Config(next)):
		return false
	case inst.IsInFlight() && (next.Agent != "" || !ap.MeetsWatchCondition(old)):
		return false
	}
	ap.killTasks([]*Task{next}, ap.message(wording.Duplicate, old.ID))
	inst.endOverlap()
	inst.First = old.Number
	inst.Task = old.ID
	ap.Instances[slot] = &inst
	ap.touched = append(ap.touched, slot)
	return true
}

// touchDrainingOverlaps lets cancelOverlap examine the instances with a predecessor in the drain
// index. Call it after deleting a drain and before rebuilding the index, which still has its tasks.
func (ap *applier) touchDrainingOverlaps() {
	for _, key := range slices.Sorted(maps.Keys(ap.drainingTasks)) {
		for _, ref := range ap.drainingTasks[key] {
			if t := ap.Tasks[ref.id]; ap.Format >= PacedFormat && t == ap.Predecessor(t.Slot()) {
				ap.touched = append(ap.touched, t.Slot())
			}
		}
	}
}

// touchRestartOverlaps lets cancelOverlap examine the overlaps of a job's restart, which is about to end.
func (ap *applier) touchRestartOverlaps(job *Job) {
	if job.Rolling == nil {
		return
	}
	for _, i := range job.Rolling.Overlapping {
		ap.touched = append(ap.touched, Slot{job.Key, i})
	}
}

// choosePredecessor returns the task that is to stay during an update's new overlap, or nil. It is
// the oldest RUNNING or PARTITIONED task that is not being killed and is not useless
// (onlyOtherTaskServes, isObsolete, isIdleStandIn). If a drain has already started a good copy of that
// task on another host, it is the copy. If the instance ReliesOnFallback, a forward update keeps its old task in
// any status, because that may be replacing one that has served.
func (s *State) choosePredecessor(slot Slot) *Task {
	if s.ReliesOnFallback(s.Instances[slot]) && !s.IsRollingBack(slot.Job) {
		if t := s.Predecessor(slot); !s.isIdleStandIn(t) {
			return t
		}
		return nil
	}
	var kept *Task
	for _, t := range s.ActiveTasksOf(slot) { // the oldest first
		switch {
		case t.KillReason != "":
		case t.Status != TaskRunning && t.Status != TaskPartitioned:
		case s.onlyOtherTaskServes(t) || s.isObsolete(t) || s.isIdleStandIn(t):
		case kept == nil:
			kept = t
		case s.Format >= PacedFormat && s.isDrainReplacement(t, kept):
			kept = t
		}
	}
	return kept
}

// isDrainReplacement reports whether t is a ready copy of old, and only old is on a draining host.
// No process of t may have failed, and its direct ancestor must not be FAILED or FINISHED.
func (s *State) isDrainReplacement(t, old *Task) bool {
	moved := s.Drains[old.Host] != nil && s.Drains[t.Host] == nil
	ancestor := s.Tasks[t.Ancestor]
	retried := ancestor != nil && (ancestor.Status == TaskFailed || ancestor.Status == TaskFinished)
	failed := retried || (t.Health != nil && t.Health.Failures > 0)
	return moved && t.Ready() && !failed && SameTasks(s.Config(t), s.Config(old))
}

// rollbackRevision returns the revision to which a rollback restores a wanted instance. In an overlap
// that an earlier update has left behind, that is the predecessor's, unless only the other task serves.
func (s *State) rollbackRevision(slot Slot) int {
	job := s.Jobs[slot.Job]
	if inst := s.Instances[slot]; s.ReliesOnFallback(inst) {
		return inst.Fallback.Revision
	}
	if t := s.leftoverPredecessor(job, slot); t != nil && !s.onlyOtherTaskServes(t) {
		return t.Revision
	}
	return job.RevisionOf(s.Instances[slot])
}

// leftoverPredecessor returns the predecessor of an instance if it differs from the instance's next task.
func (s *State) leftoverPredecessor(job *Job, slot Slot) *Task {
	t := s.Predecessor(slot)
	if s.Format < PacedFormat || t == nil || SameTasks(s.Config(t), job.Configs[job.RevisionOf(s.Instances[slot])]) {
		return nil
	}
	return t
}

// leftoverRevision returns the old revision that an instance runs or may run again in an overlap, or 0.
func (s *State) leftoverRevision(job *Job, slot Slot) int {
	if t := s.leftoverPredecessor(job, slot); t != nil {
		return t.Revision
	}
	if fallback := s.Instances[slot].Fallback; fallback != nil {
		return fallback.Revision
	}
	return 0
}

// overlapDeadline returns when a task that replaces an older one outside an update has passed its
// watch. It has no start_timeout. A drain or a restart has time limits of its own, but in an
// overlap that an update has left behind, both tasks can stay indefinitely.
func (ap *applier) overlapDeadline(inst *Instance, t *Task) time.Time {
	c := ap.Jobs[t.Job].PolicyConfig().Job.Update
	if old := ap.Predecessor(t.Slot()); ap.Format >= PacedFormat && old != nil && !SameTasks(ap.Config(old), ap.Config(t)) {
		c = cmp.Or(ap.Config(t).Job.Update, c) // of the update that began the overlap and has ended
	}
	if ap.Format < HealthFormat || !inst.Overlap || !ap.MeetsWatchCondition(t) {
		return time.Time{}
	}
	var watch time.Duration
	if c != nil {
		watch = time.Duration(c.Watch)
	}
	return ap.watchEnd(t, watch)
}

// onlyOtherTaskServes reports whether a task does not serve, but the other task of its instance does.
func (s *State) onlyOtherTaskServes(t *Task) bool {
	if s.Format < PacedFormat || t.isKnownToServe() {
		return false
	}
	return slices.ContainsFunc(s.ActiveTasksOf(t.Slot()), func(other *Task) bool { return other.ID != t.ID && other.isKnownToServe() })
}

// isObsolete reports whether a task is not worth keeping as a predecessor, because its revision is
// being rolled back and it does not serve.
func (s *State) isObsolete(t *Task) bool { return s.isBeingRolledBack(t) && !t.Listed() }

// isBeingRolledBack reports whether a task has the revision that a rollback is removing. In an overlap,
// such a task never replaces one of another revision, and is itself kept only while it serves.
func (s *State) isBeingRolledBack(t *Task) bool {
	return s.Format >= PacedFormat && s.IsRollingBack(t.Job) && t.Revision == s.Jobs[t.Job].Update.Revision
}
