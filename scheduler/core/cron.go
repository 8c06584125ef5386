package core

import "time"

// Cron is the scheduling state of a cron job. Its rules are in cron_rules.go. The leader
// computes the due times (cron_leader.go), because nodes may have different time zone data.
type Cron struct {
	After      time.Time  `json:"after"` // all runs due up to this time have started or were skipped
	Suspended  Suspension `json:"held,omitempty"`
	Running    *CronRun   `json:"running,omitempty"`
	Waiting    *CronRun   `json:"waiting,omitempty"` // starts when Running has finished
	RecentRuns []*CronRun `json:"past,omitempty"`    // recent finished or skipped runs, oldest first
	Counts     CronCounts `json:"counts,omitzero"`
	Success    time.Time  `json:"success,omitzero"` // when the last successful run finished
}

// CronCounts counts the runs of a job since it was created.
type CronCounts struct {
	Succeeded uint64 `json:"succeeded,omitempty"`
	Failed    uint64 `json:"failed,omitempty"`
	Killed    uint64 `json:"killed,omitempty"`
	Skipped   uint64 `json:"skipped,omitempty"`
	Late      uint64 `json:"late,omitempty"` // runs that were due while there was no leader

	Unknown uint64 `json:"unknown,omitempty" since:"6"`
}

// Suspension is the reason why a cron job is no longer triggered.
type Suspension string

const (
	CronPaused Suspension = "paused"
	CronKilled Suspension = "killed" // the job is deleted with its last task
)

// CronRun is one scheduled run of a cron job and its result.
type CronRun struct {
	Due   time.Time      `json:"due"`             // identifies the run; for a manual run, the time of the request
	First time.Time      `json:"first,omitzero"`  // the first due time if several were merged; Due is the last
	Why   string         `json:"why,omitempty"`   // who started the run, or why it was skipped or stopped
	Began time.Time      `json:"began,omitzero"`  // zero if the run is queued or was skipped
	Ended time.Time      `json:"ended,omitzero"`  // zero while the run is in progress
	Tasks map[Status]int `json:"tasks,omitempty"` // number of instances by final status, or StatusDiscarded
}

const (
	maxPastRuns = 20 // number of finished or skipped runs kept per job

	// misfireThreshold is how late a run may start without counting as missed. It is longer
	// than a leader failover.
	misfireThreshold = time.Minute

	// maxCronRewind is how far the clock may step backward without runs being repeated.
	maxCronRewind = 3 * time.Hour
)

// Scheduled reports whether the job has a cron schedule that was not killed. Such a job is kept
// even if it has no tasks.
func (j *Job) Scheduled() bool { return j.Cron != nil && j.Cron.Suspended != CronKilled }

// expectsRun reports whether the job is Scheduled or has a queued run.
func (j *Job) expectsRun() bool { return j.Scheduled() || (j.Cron != nil && j.Cron.Waiting != nil) }

// isIdle reports whether a job has no active task and no wanted instance.
func (s *State) isIdle(j *Job) bool {
	if index := s.jobs[j.Key]; index != nil && len(index.active) > 0 {
		return false
	}
	return !s.hasWantedInstance(j)
}

// hasWantedInstance reports whether any instance of a job should run.
func (s *State) hasWantedInstance(j *Job) bool {
	for i := range j.Size {
		if inst := s.Instances[Slot{j.Key, i}]; inst != nil && inst.Wanted == Runs {
			return true
		}
	}
	return false
}
