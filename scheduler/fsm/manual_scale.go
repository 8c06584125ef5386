package fsm

import "time"

// ManualScale records that a job's size comes from a Scaled event and not from its job file. The
// next complete update other than a revert clears it.
type ManualScale struct {
	From int       `json:"from"` // the size before the first such event
	At   time.Time `json:"at"`   // time of the last one
	By   string    `json:"by,omitempty"`
}

// withManualScale returns a copy of a job that records a change to the given size.
func (ap *applier) withManualScale(old *Job, size int) Job {
	job := *old
	if ap.Format < RevisionsFormat || size == job.Size {
		return job
	}
	job.Scale = &ManualScale{From: job.Size, At: ap.now, By: ap.by}
	if old.Scale != nil {
		job.Scale.From = old.Scale.From
	}
	if job.Scale.From == size {
		job.Scale = nil
	}
	return job
}
