package v1

import "time"

// Cron is the schedule of a cron job and its recent runs.
type Cron struct {
	Job      string      `json:"job"`            // job key
	Schedule string      `json:"schedule"`       // as in crontab(5)
	Timezone string      `json:"timezone"`       // time zone of the schedule
	Held     string      `json:"held,omitempty"` // "paused" or "killed" if no further runs are scheduled
	Next     []time.Time `json:"next"`           // next scheduled times, in the schedule's time zone
	Runs     []CronRun   `json:"runs"`           // retained runs, newest first

	Failing string `json:"failing,omitempty"` // why the job is not succeeding, for display
}

// CronRun is one scheduled or manually started run of a cron job.
type CronRun struct {
	Due    time.Time      `json:"due"`            // scheduled time, in the schedule's time zone; for a manual run, the time of the request
	First  time.Time      `json:"first,omitzero"` // if the run covers several scheduled times, the first of them; due is the last
	Status string         `json:"status"`         // "waits" (queued behind the previous run), "runs", "ended" or "skipped"
	Why    string         `json:"why,omitempty"`  // who started the run, or why it was late, skipped or stopped
	Began  time.Time      `json:"began,omitzero"`
	Ended  time.Time      `json:"ended,omitzero"`
	Tasks  map[string]int `json:"tasks,omitempty"` // number of instances by terminal status; UNKNOWN if an older scheduler has discarded it
}
