package executor

import (
	"context"
	"time"

	"github.com/dewarhq/dewar/executor/announce"
	"github.com/dewarhq/dewar/supervisor/machine"
	"github.com/dewarhq/dewar/task/health"
)

// announcer announces the task in ZooKeeper while it is listed.
type announcer struct {
	*announce.Member // nil: the task is not announced
	early            bool
}

// update adds or removes the announcement. With early, as with Aurora's announcer, a task is
// announced from its first process until it is stopped, whatever its health.
func (a announcer) update(m *machine.Machine, summary health.Summary) {
	if a.early {
		a.Set(m.TaskState == machine.Active && m.Kill == nil && m.HasStarted())
		return
	}
	a.Set(summary.Listed)
}

// withdrawFunc returns the callback that the supervisor calls before it stops the task, or nil
// if none is needed.
func (a announcer) withdrawFunc() func(context.Context) error {
	if a.Member == nil {
		return nil
	}
	return a.Leave
}

// withdrawAtEnd removes the announcement of a terminated task, giving up after a second.
// ZooKeeper then removes it when the session times out.
func (a announcer) withdrawAtEnd(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	if err := a.Leave(ctx); err != nil {
		a.Log("%v", err)
	}
}
