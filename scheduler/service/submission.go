package service

import (
	"github.com/dewarhq/dewar/scheduler/fsm"
	"github.com/dewarhq/dewar/task"
)

// submission is a job file in a request.
type submission struct {
	sent  *task.Job // without the new defaults, so it identifies a retry on a node of either release
	job   *task.Job // as it is stored, with the new defaults
	ports []string  // see file.Entry
}

// comparedWith returns the form of the job that is compared with its current configuration. New defaults
// alone do not change a batch job, because a deployment would then repeat a migration that has succeeded.
func (sub *submission) comparedWith(current task.Job) *task.Job {
	isBatch := !current.Service && current.CronSchedule == ""
	sent := *sub.sent
	sent.Task = sent.Task.WithUmasksOf(current.Task)
	if isBatch && len(task.DiffJobs(current, sent)) == 0 {
		return &sent
	}
	return sub.job
}

// redaction returns what a diff from the current revision of j to the submitted job hides.
func (sub *submission) redaction(j *fsm.Job) *task.Redaction {
	return &task.Redaction{EnvFileNames: sub.sent.EnvFileNames, OldEnvFileNames: j.Configs[j.Revision].EnvFileNames}
}
