package service

import (
	"context"

	v1 "github.com/dewarhq/dewar/scheduler/api/v1"
	"github.com/dewarhq/dewar/scheduler/fsm"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/taskdir"
	"github.com/dewarhq/dewar/view/taskview"
)

// OverviewReader reads the processes of a task on its host.
type OverviewReader interface {
	ReadOverview(ctx context.Context, host string, container taskdir.Container) (taskview.Overview, error)
}

// TaskRuns asks the observer of a task's host for the runs of its processes, which status updates do not
// carry. The result quotes no output, so it requires only the read role.
func (s *Service) TaskRuns(ctx context.Context, p Principal, id string) (v1.TaskRuns, error) {
	var t *fsm.Task
	var framework string
	key := NoJob
	s.store.View(func(state *fsm.State) {
		t = state.Tasks[id]
		framework = state.Framework
		if t != nil {
			key = t.Job
		}
	})
	if err := p.Authorize(Read, key); err != nil {
		return v1.TaskRuns{}, err
	}
	switch {
	case t == nil || t.Agent == "":
		return v1.TaskRuns{}, errorf(NotFound, "", "task %s has not been placed on a host, or has expired", task.Quote(id))
	case s.config.Overviews == nil:
		return v1.TaskRuns{}, errorf(NotFound, "", "access to observers is not configured")
	}
	var overview taskview.Overview
	read := func(ctx context.Context, host string, c taskdir.Container) (err error) {
		overview, err = s.config.Overviews.ReadOverview(ctx, host, c)
		return err
	}
	container := taskdir.Container{Agent: t.Agent, Framework: framework, Executor: t.ExecutorID()}
	failed := queryHosts(ctx, s.usageSlots, map[string]taskdir.Container{t.Host: container}, read)
	if err := failed[t.Host]; err != nil { // not Unavailable, which clients would retry as an outage of the scheduler
		return v1.TaskRuns{}, errorf(NotFound, "", "cannot read the runs on %s: %s", t.Host, task.TruncateMessage(err.Error()))
	}
	return redacted(p, key, convertRuns(overview)), nil
}

func convertRuns(overview taskview.Overview) v1.TaskRuns {
	out := v1.TaskRuns{Runs: []v1.ProcessRun{}}
	for _, process := range overview.Processes {
		for _, run := range process.Runs {
			out.Runs = append(out.Runs, v1.ProcessRun{
				Process: process.Name, Run: run.Run, State: string(run.State), Uptime: run.Uptime.Seconds(), StopSignal: run.StopSignal,
			})
		}
	}
	return out
}
