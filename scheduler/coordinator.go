package scheduler

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/dewarhq/dewar/scheduler/coordinator"
	"github.com/dewarhq/dewar/scheduler/fsm"
	"github.com/dewarhq/dewar/scheduler/leader"
)

// queryCoordinators queries the coordinators of jobs in the background, and passes the results
// to the leader.
func (ll *leaderLoop) queryCoordinators(questions []leader.CoordinatorRequest) {
	for _, q := range questions {
		ll.workers.Go(func() {
			reason := ""
			if allowed, err := ll.queryCoordinator(ll.ctx, q); err != nil {
				reason = err.Error()
				if ll.ctx.Err() == nil {
					ll.Log.Warn(fmt.Sprintf("query the coordinator of %s about stopping %s: %v", q.Task.Job, q.Task.ID, err),
						"job", string(q.Task.Job), "instance", q.Task.Instance, "task", q.Task.ID, "host", q.Task.Host)
				}
			} else if !allowed {
				reason = "permission denied"
			}
			ll.withLeader(func(l *leader.Leader, _ *fsm.State) { l.HandleCoordinatorResponse(time.Now(), q, reason) })
			ll.wake()
		})
	}
}

// queryCoordinator reports whether the coordinator of q's job allows the task to stop.
func (ll *leaderLoop) queryCoordinator(ctx context.Context, q leader.CoordinatorRequest) (bool, error) {
	request := coordinator.Request{Job: &q.Config.Job, Instance: q.Task.Instance, TaskID: q.Task.ID, Deadline: q.Deadline, Transport: ll.CoordinatorTransport}
	if q.Config.Job.IsAurora() && ll.AuroraTask != nil {
		config := q.Config
		ll.Store.View(func(s *fsm.State) {
			if job := s.Jobs[q.Task.Job]; job != nil && job.Configs[q.Task.Revision] != nil {
				config = job.Configs[q.Task.Revision]
			}
		})
		request.Aurora = new(ll.AuroraTask(q.Task, config))
	}
	allowed, err := coordinator.MayStop(ctx, ll.Coordinators, request)
	if errors.Is(err, coordinator.ErrNotAllowed) {
		err = fmt.Errorf("%w of this scheduler", err)
	}
	return allowed, err
}
