package fsm

import "slices"

// ServiceLevel is what a task or an instance does for the clients of its job.
type ServiceLevel int

const (
	LevelDown     ServiceLevel = iota // not listed
	LevelDegraded                     // listed, but a process such as a log shipper is down
	LevelReady
)

// Level returns the ServiceLevel of a task, which may be nil.
func (t *Task) Level() ServiceLevel {
	switch {
	case t.Ready():
		return LevelReady
	case t.Listed():
		return LevelDegraded
	}
	return LevelDown
}

// ServingTask returns the task that represents an instance to its clients: the newest one or,
// during an overlap, the older one if that is in better health. The task need not serve, and may be
// pending or terminated. It returns nil if there is none.
func (s *State) ServingTask(slot Slot) *Task {
	inst := s.Instances[slot]
	return s.servingTaskOf(slot, inst, s.Tasks[inst.Task])
}

func (s *State) servingTaskOf(slot Slot, inst *Instance, newest *Task) *Task {
	best := newest
	if !inst.Overlap {
		return best
	}
	for _, t := range s.ActiveTasksOf(slot) {
		if t.Level() > best.Level() {
			best = t
		}
	}
	return best
}

// isKnownToServe reports whether a task is listed and not marked as Unconfirmed. t may be nil. It
// is for Apply; the leader also knows the unconfirmed tasks that are not marked.
func (t *Task) isKnownToServe() bool { return t.Listed() && !t.Unconfirmed }

// UnreachableTask returns the last task that served for an instance, if only the loss of contact
// with its agent has unlisted it, and otherwise nil. The task is PARTITIONED or LOST.
// It is no longer returned once a replacement has been ready, or the instance has been stopped,
// restarted or updated.
func (s *State) UnreachableTask(slot Slot) *Task {
	inst := s.Instances[slot]
	if inst == nil || inst.Wanted != Runs {
		return nil
	}
	for t := s.Tasks[inst.Task]; t != nil && (t.Number >= inst.First || inst.Overlap); t = s.Tasks[t.Ancestor] {
		if t.wasListedUntilUnreachable() {
			return t
		}
		if t.WasReady() {
			break // it has taken over from its ancestors
		}
	}
	return nil
}

func (t *Task) wasListedUntilUnreachable() bool {
	last := len(t.Events) - 1
	if t.partitionTimedOut() {
		last-- // the scheduler has stopped waiting, but Mesos has not reported an exit
	}
	if last < 1 || t.Events[last].Status != TaskPartitioned {
		return false
	}
	before := *t
	before.Status = t.Events[last-1].Status
	return before.Listed()
}

// HasLiveTask reports whether any task of an instance is live.
func (s *State) HasLiveTask(slot Slot) bool {
	return slices.ContainsFunc(s.ActiveTasksOf(slot), (*Task).IsLive)
}
