package clusterdeploy

import (
	"context"
	"fmt"

	"github.com/dewarhq/dewar/cli/jobutil"
	v1 "github.com/dewarhq/dewar/scheduler/api/v1"
	"github.com/dewarhq/dewar/scheduler/client"
	"github.com/dewarhq/dewar/view/jobs"
)

// logError is a failure with the quotation of a log. That is not part of its message, so that the command can
// print it first, and end with the cause.
type logError struct {
	error
	log string // see jobutil.FailedTask.QuoteLog
}

func (e logError) Unwrap() error { return e.error }

// withLog attaches the log of a task to the error of its failure.
func (s *step) withLog(ctx context.Context, c *client.Client, err error, failed jobutil.FailedTask) error {
	return logError{error: err, log: failed.QuoteLog(ctx, c, err.Error())}
}

// withCause adds the state of an instance, which may be nil, and the end of its log to an error. It
// works after ctx is done.
func (s *step) withCause(ctx context.Context, c *client.Client, err error, i *v1.Instance) error {
	if i == nil || i.Task == nil {
		return err
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), jobutil.ExplainTimeout)
	defer cancel()
	err = jobutil.WithInstanceCause(ctx, c, err, i)
	failed := jobutil.FailedTask{Job: s.Job, ID: i.Task.ID}
	if i.Health != nil && i.Health.LastFailure != nil {
		failed.Process = i.Health.LastFailure.Process
	}
	return s.withLog(ctx, c, err, failed)
}

// withFailureLog adds the end of the log of an instance's last failure to an error.
func (s *step) withFailureLog(ctx context.Context, c *client.Client, err error, i *v1.Instance) error {
	failed := jobutil.FailedTask{Job: s.Job, ID: i.Task.ID}
	if i.Health != nil && i.Health.LastFailure != nil {
		failed.ID = i.Health.LastFailure.Task
		failed.Process = i.Health.LastFailure.Process
	} else if cause := taskFailure(ctx, c, i.Task); cause != "" {
		err = fmt.Errorf("%w\nlast failure: %s", err, cause)
	}
	return s.withLog(ctx, c, err, failed)
}

// taskFailure returns why a task or its ancestor has failed, or "". It covers the causes that are
// not a process's, such as the disk limit.
func taskFailure(ctx context.Context, c *client.Client, t *v1.Task) string {
	ctx, cancel := context.WithTimeout(ctx, jobutil.ExplainTimeout)
	defer cancel()
	if t.Status != v1.TaskFailed && t.Ancestor != "" {
		if ancestor, err := c.Task(ctx, t.Ancestor); err == nil {
			t = ancestor
		}
	}
	if t.Status != v1.TaskFailed {
		return ""
	}
	return jobs.Message(t.Message)
}
