package fsm

// Removed deletes a stopped job with its revisions and task history.
type Removed struct {
	Job    Key    `json:"job"`
	Reason string `json:"reason,omitempty"`
}

// remove deletes a job that has no active task and will not start one by itself.
func (ap *applier) remove(r *Removed) *RejectedError {
	job, _, rejection := ap.findInstances(r.Job, nil)
	switch {
	case rejection != nil:
		return rejection
	case job.Update != nil, job.expectsRun(), ap.HasWantedInstance(job):
		return reject(Conflict, `job %s is not stopped; run "dewar job stop --wait %[1]s" first`, r.Job)
	case !ap.IsIdle(job):
		return reject(Conflict, `job %s still has tasks that are stopping; run "dewar job wait %[1]s" first`, r.Job)
	}
	for _, t := range ap.TasksOf(r.Job) {
		ap.deleteTask(t) // the last one may take the job with it
	}
	if job := ap.Jobs[r.Job]; job != nil {
		ap.deleteJob(job)
	}
	return nil
}
