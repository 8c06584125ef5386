package service

import (
	"context"
	"time"

	"github.com/dewarhq/dewar/internal/scheduler/fsm"
	"github.com/dewarhq/dewar/internal/since"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/task/file"
)

// formatUpgradeTimeout limits how long a request waits for a node that is unreachable.
const formatUpgradeTimeout = 250 * time.Millisecond

// logFormat returns the format in which a job that is submitted now gets stored. A leader first tries to
// upgrade the log, because a request can arrive before its loop has done that.
func (s *Service) logFormat() int {
	if s.node.IsLeader() {
		ctx, cancel := context.WithTimeout(context.Background(), formatUpgradeTimeout)
		defer cancel()
		_ = s.store.UpgradeFormat(ctx) // the loop logs what prevents it
	}
	return s.store.Format()
}

// JobToStore returns the job of an entry with the new defaults or, while the log has the last release's
// format, with the defaults of that release. It is then an error if the job sets a newer field.
func (s *Service) JobToStore(e *file.Entry) (*task.Job, error) {
	format := s.logFormat()
	if format >= fsm.Format {
		return e.WithNewDefaults().Job, nil
	}
	if field, required := since.NewestField(e.Job); required > fsm.LastReleaseFormat {
		return nil, errorf(Conflict, "jobs[0]", "job %s sets %s, which requires log format %d, but the log has format %d; remove the field, or upgrade all scheduler nodes and remove their max-log-format",
			fsm.KeyOf(e.Job), field, required, format)
	}
	job := *e.Job
	job.Omitted = nil
	job.EnvFileNames = nil
	return &job, nil
}

// NewConfig returns the configuration of a job that is not stored yet, for fsm.SameTasks.
func (s *Service) NewConfig(job task.Job) *fsm.Config { return fsm.NewConfig(job, s.store.Format()) }

// submission is a job file in a request.
type submission struct {
	sent  *task.Job // with the last release's defaults, so it identifies a retry on a node of either release
	job   *task.Job // see JobToStore
	ports []string  // see file.Entry

	envFileNames []string // sent.EnvFileNames, if the log's format can store them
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
