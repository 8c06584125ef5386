package service

import (
	"context"

	v1 "github.com/dewarhq/dewar/scheduler/api/v1"
	"github.com/dewarhq/dewar/scheduler/fsm"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/taskdir"
)

// TaskQuoter quotes the logs of tasks on their hosts.
type TaskQuoter interface {
	QuoteTask(ctx context.Context, host string, container taskdir.Container, process string) (v1.Quotation, error)
}

// TaskQuotation asks the observer of a task's host for the lines that explain its failure. process is the one that
// has failed, or "". The host masks only the secrets that it knows, so this requires the same role as Logs.
func (s *Service) TaskQuotation(ctx context.Context, p Principal, key fsm.Key, id, process string) (v1.Quotation, error) {
	if err := p.Authorize(Deploy, key); err != nil {
		return v1.Quotation{}, err
	}
	var t *fsm.Task
	var framework string
	s.store.View(func(state *fsm.State) {
		t = state.Tasks[id]
		framework = state.Framework
	})
	if t == nil || t.Job != key {
		return v1.Quotation{}, errorf(NotFound, "task", "job %s has no task %s", key, task.Quote(id))
	}
	if t.Agent == "" { // it has no log; after NotFound, a client would suggest reading that
		return v1.Quotation{Lines: []v1.QuotedLine{}}, nil
	}
	if s.config.Quoter == nil {
		return v1.Quotation{}, ErrNoObservers
	}
	ctx, cancel := context.WithTimeout(ctx, usageTimeout)
	defer cancel()
	container := taskdir.Container{Agent: t.Agent, Framework: framework, Executor: t.ExecutorID()}
	quotation, err := s.config.Quoter.QuoteTask(ctx, t.Host, container, process)
	if err != nil { // not Unavailable, which clients would retry as an outage of the scheduler
		return v1.Quotation{}, errorf(NotFound, "", "cannot quote the logs on %s: %s", t.Host, task.TruncateMessage(err.Error()))
	}
	return quotation, nil
}
