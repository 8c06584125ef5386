package core

// outlastsTasks reports whether a job stays when its last task is deleted. Services and cron jobs
// do, so that a user can start them again.
func (s *State) outlastsTasks(j *Job) bool {
	isBatch := j.Cron == nil && !j.Configs[j.Revision].Job.Service
	return s.Format >= DormantFormat && !isBatch && !j.Expires
}

// IsDormant reports whether a job is stopped, and all its tasks have expired. Such a job is only a
// configuration: it has no reservations, and counts toward no quota or limit.
func (s *State) IsDormant(j *Job) bool {
	return s.Format >= DormantFormat && s.jobs[j.Key] == nil && j.Update == nil && !j.Scheduled()
}
