package core

import "github.com/dewarhq/dewar/scheduler/place"

// StatusesOf returns, by instance, the status of a job's newest tasks; "" for one that has none. It
// may be shorter than the job. It belongs to the State; do not change or keep it.
func (s *State) StatusesOf(j *Job) []Status {
	if index := s.jobs[j.Key]; index != nil {
		return index.statuses[:min(j.Size, len(index.statuses))]
	}
	return nil
}

// Allows reports whether an action is possible in the update's status.
func (u *Update) Allows(a Action) bool { return updateTable[u.Status][a] != "" }

// Free returns the room that agents have offered last.
func (l *Leader) Free() []place.Free {
	if l.pool == nil {
		return nil
	}
	return l.pool.Free()
}
