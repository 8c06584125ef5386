package fsm

import (
	"time"

	"github.com/dewarhq/dewar/internal/cron"
)

// Cron is the scheduling state of a cron job. Its rules are in cron_rules.go. The leader
// computes the due times (leader/cron.go), because nodes may have different time zone data.
type Cron struct {
	After      time.Time  `json:"after"` // all runs due up to this time have started or were skipped
	Suspended  Suspension `json:"held,omitempty"`
	Running    *CronRun   `json:"running,omitempty"`
	Waiting    *CronRun   `json:"waiting,omitempty"` // starts when Running has finished
	RecentRuns []*CronRun `json:"past,omitempty"`    // recent finished or skipped runs, oldest first
	Counts     CronCounts `json:"counts,omitzero"`
	Success    time.Time  `json:"success,omitzero"` // when the last successful run finished

	// UTCOffset is copied from the Triggered event that has set After, or nil; see DueAfter.
	UTCOffset *int `json:"utc_offset,omitempty" since:"12"`

	// Restored is when the job was restored from a backup, until it is next due. Runs that were due by
	// then are skipped.
	Restored time.Time `json:"restored,omitzero" since:"12"`
}

// DueAfter returns the time after which runs of the job's schedule are due. It is After, unless the rules
// of the time zone have changed so that the last run would be due again.
func (c *Cron) DueAfter(schedule *cron.Schedule) time.Time {
	if c.UTCOffset == nil {
		return c.After
	}
	return schedule.Translate(c.After, *c.UTCOffset)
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

// IsIdle reports whether a job has no active task and no wanted instance.
func (s *State) IsIdle(j *Job) bool {
	if index := s.jobs[j.Key]; index != nil && len(index.active) > 0 {
		return false
	}
	return !s.HasWantedInstance(j)
}

// HasWantedInstance reports whether any instance of a job should run.
func (s *State) HasWantedInstance(j *Job) bool {
	for i := range j.Size {
		if inst := s.Instances[Slot{j.Key, i}]; inst != nil && inst.Wanted == Runs {
			return true
		}
	}
	return false
}

// StatusDiscarded stands for the status of an instance whose last task was deleted before
// ResultsFormat, or HasUnknownResult.
const StatusDiscarded Status = "UNKNOWN"

// RunResult returns the result of a cron run from its instances by final status: TaskFailed,
// TaskKilled, StatusDiscarded or TaskFinished. It returns "" if there are none.
func RunResult[S ~string](instances map[S]int) Status {
	if instances[S(TaskLost)] > 0 {
		return TaskFailed
	}
	for _, status := range []Status{TaskFailed, TaskKilled, StatusDiscarded, TaskFinished} {
		if instances[S(status)] > 0 {
			return status
		}
	}
	return ""
}
