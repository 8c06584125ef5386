package scheduler

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/dewarhq/dewar/scheduler/coordinator"
	"github.com/dewarhq/dewar/scheduler/core"
)

// inquire asks the coordinators of jobs, and passes their answers to the leader.
func (t *turns) inquire(questions []core.Question) {
	for _, q := range questions {
		t.asking.Go(func() {
			why := ""
			if yes, err := t.mayGo(t.ctx, q); err != nil {
				why = err.Error()
				if t.ctx.Err() == nil {
					t.Log("ask the coordinator of %s whether %s may go: %v", q.Task.Job, q.Task.ID, err)
				}
			} else if !yes {
				why = "it has answered no"
			}
			t.ask(func(l *core.Leader, _ *core.State) { l.Answer(time.Now(), q, why) })
			select {
			case t.changed <- struct{}{}:
			default:
			}
		})
	}
}

// mayGo asks one coordinator.
func (t *turns) mayGo(ctx context.Context, q core.Question) (bool, error) {
	yes, err := coordinator.MayGo(ctx, t.Coordinators, &q.Config.Job, q.Task.Instance, q.Task.ID, q.Deadline)
	if errors.Is(err, coordinator.ErrNotAllowed) {
		err = fmt.Errorf("%w of this scheduler", err)
	}
	return yes, err
}
