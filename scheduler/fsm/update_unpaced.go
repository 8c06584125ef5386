package fsm

import "slices"

// Up to 0.15, Apply chose the instances of an update itself (fillBatch), until one of the conditions in this
// file made the update paced. They remain so that the logs of those releases replay to the same State. If such
// an update is still in progress, the next Mesos session hands it to the leader (restartTimeouts).

// IsPaced reports whether the leader chooses the instances of the job's update in progress.
func (s *State) IsPaced(job *Job) bool {
	if s.Format < PacedFormat {
		return false
	}
	u := job.Update
	return u.Paced || u.IsRollingBack() || job.UpdateConfig().SLAAware || job.LatestConfig().HasStorage()
}

// anyUnready reports whether an update must become paced because a wanted instance that awaits its
// turn is not ready. At the start of the update, the instances that it does not change count too,
// because they may be unknown.
func (s *State) anyUnready(key Key, u *Update) bool {
	index := s.jobs[key]
	if index == nil {
		return false
	}
	atStart := u.Next == 0 && len(u.Order) > 0
	if s.Format >= UnknownFormat && atStart && index.ready < index.wanted {
		return true
	}
	return slices.ContainsFunc(u.Waiting(), func(i int) bool {
		return i < min(u.To, len(index.isWanted)) && index.isWanted[i] && !index.isReady[i]
	})
}

// nearsVerdict reports whether an update NeedsVerdict, and could reach a removal or its end with the
// instances that it may start now. It must then be paced.
func (u *Update) nearsVerdict(job *Job) bool {
	if !u.NeedsVerdict() {
		return false
	}
	c := job.UpdateConfig()
	size, _ := c.Batch(u.Batch)
	nextSize, _ := c.Batch(u.Batch + 1)
	ahead := u.Next + max(size, nextSize)
	return !u.HasWaiting() || u.Removes(u.Order[min(ahead, len(u.Order))-1])
}
