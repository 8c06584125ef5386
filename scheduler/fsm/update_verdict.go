package fsm

// NeedsVerdict reports whether the leader must confirm that the revision serves before a forward update
// removes an instance or ends. A forced resume excuses the failures so far.
func (u *Update) NeedsVerdict() bool {
	return u.Served && !u.IsRollingBack() && u.HasUnexcusedFailures()
}

// ServesRevision reports whether an instance is known to serve with the revision of its job's update,
// or with an equivalent one.
func (s *State) ServesRevision(job *Job, instance int) bool {
	t := s.ServingTask(Slot{job.Key, instance})
	return t.isKnownToServe() && SameTasks(s.Config(t), job.LatestConfig())
}
