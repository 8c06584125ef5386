package query

import "github.com/dewarhq/dewar/scheduler/fsm"

// Canaries returns the newest tasks of the instances that are the canaries of the job's update,
// by instance. It returns nil once they have been promoted or are being rolled back.
func Canaries(s *fsm.State, j *fsm.Job) map[int]*fsm.Task {
	u := j.Update
	if u == nil || u.IsRollingBack() {
		return nil
	}
	if promoted := u.Batch > 1 || (u.Batch == 1 && u.Begun > 0); promoted {
		return nil
	}
	canaries := map[int]*fsm.Task{}
	for _, i := range u.Started() {
		inst := s.Instances[fsm.Slot{Job: j.Key, Instance: i}]
		if len(canaries) == j.UpdateConfig().Canary {
			break
		}
		if inst == nil || inst.Wanted == fsm.Absent {
			continue
		}
		if t := s.Tasks[inst.Task]; t != nil && t.Revision == u.Revision {
			canaries[i] = t
		}
	}
	return canaries
}

// HasHolds reports whether any instance of a job is held.
func HasHolds(s *fsm.State, job *fsm.Job) bool {
	return job.Update != nil && len(s.HeldInstances(job)) > 0
}
