package query

import (
	"github.com/dewarhq/dewar/internal/text"
	"github.com/dewarhq/dewar/scheduler/fsm"
	"github.com/dewarhq/dewar/task"
)

// ExplainMissingHosts explains why a job with instances: all lacks an instance on some of its hosts. It
// returns "" if none is missing.
func ExplainMissingHosts(s *fsm.State, key fsm.Key) string {
	job := s.Jobs[key]
	if job == nil || job.Update != nil || !job.RunsEverywhere() || !s.HasWantedInstance(job) {
		return ""
	}
	missing, _ := s.CompareWithHosts(job, job.Machines, s.Now)
	if missing == 0 {
		return ""
	}
	if rejection := s.CheckQuota(key, s.ChargedQuota(job, nil).Plus(fsm.QuotaUsage(job.Configs[job.Revision]))); rejection != nil {
		return "no instance on " + text.Count(missing, "host") + ": " + rejection.Message
	}
	return "starting instances on " + text.Count(missing, "more host")
}

// AwaitsHostCount reports whether a job with instances: all is about to get more instances, or its hosts
// have not been counted yet.
func AwaitsHostCount(s *fsm.State, job *fsm.Job) bool {
	if job.Update != nil || !job.RunsEverywhere() || !s.HasWantedInstance(job) {
		return false
	}
	missing, _ := s.CompareWithHosts(job, job.Machines, s.Now)
	return job.Machines == 0 || s.InstancesWithinQuota(job, missing) > 0
}

// PlannedSize returns the number of instances that a job has, or will have in its next cron run.
// A nil job has none.
func PlannedSize(j *fsm.Job) int {
	switch {
	case j == nil:
		return 0
	case j.Cron != nil:
		return max(j.Size, j.Configs[j.Revision].Job.Instances)
	}
	return j.Size
}

// HasRestartBudget reports whether any task of the job may ask for permission to restart.
func HasRestartBudget(j *fsm.Job) bool {
	for _, c := range j.Configs {
		if c.Job.RestartBudget != nil {
			return true
		}
	}
	return false
}

// CurrentVolumes returns the existing volumes that the instance uses for the storage of a job.
func CurrentVolumes(is fsm.InstanceStorage, j *task.Job) (volumes []*fsm.Volume) {
	for _, entry := range j.Task.Storage {
		if v := is.Volume(entry.Name); v != nil && v.State == fsm.VolumeReady {
			volumes = append(volumes, v)
		}
	}
	return volumes
}
