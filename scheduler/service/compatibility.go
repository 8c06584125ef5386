package service

import (
	"fmt"

	"github.com/dewarhq/dewar/mesos/aurora/codec"
	"github.com/dewarhq/dewar/scheduler/fsm"
	"github.com/dewarhq/dewar/task"
)

// submittedJob returns the job that an event creates or updates, or nil.
func submittedJob(e *fsm.Event) *task.Job {
	switch {
	case e.Created != nil:
		return &e.Created.Job
	case e.Updated != nil:
		return &e.Updated.Job
	}
	return nil
}

// jobWarning returns what the submitter of a job should know about how it runs in this cluster,
// or "".
func (s *Service) jobWarning(job *task.Job) string {
	if !s.config.LocalRoot || !job.IsAurora() || job.Role == "root" || job.Task.User != "" {
		return storageWarning(s.store, job)
	}
	return fmt.Sprintf(`job %s runs as root, not as its role %s as under Aurora, because root started this cluster; use "dewar local --switch-user"`, fsm.KeyOf(job), job.Role)
}

// auroraUpdateID returns the ID that the Thrift API gave an update, or "" if it did not start it.
func auroraUpdateID(u *fsm.Update) string {
	var note struct {
		ID string `thrift:"1"`
	}
	if u.Note == nil || codec.Unmarshal(u.Note, &note) != nil {
		return ""
	}
	return note.ID
}
