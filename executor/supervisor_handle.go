package executor

import (
	"context"
	"sync/atomic"

	mesos "github.com/mesos/mesos-go/api/v1/lib"

	"github.com/dewarhq/dewar/executor/session"
	"github.com/dewarhq/dewar/executor/status"
	"github.com/dewarhq/dewar/executor/taskinfo"
	"github.com/dewarhq/dewar/supervisor"
	"github.com/dewarhq/dewar/supervisor/machine"
	"github.com/dewarhq/dewar/supervisor/metrics"
	"github.com/dewarhq/dewar/task/health"
)

// supervisorHandle is the loop's handle to the task's supervisor, which runs in a separate goroutine.
type supervisorHandle struct {
	status    chan session.StatusChanged // the latest status that the loop has not received
	kills     chan machine.KillRequested // capacity 1: only the latest request, which has the shortest grace period, is kept
	replies   chan health.RestartReply   // capacity 1; nil without a restart budget
	settled   chan struct{}              // closed when the supervisor may release the shim
	agent     atomic.Pointer[metrics.Agent]
	done      chan struct{} // closed when the supervisor has returned
	err       error         // the supervisor's result; valid once done is closed
	cancel    context.CancelFunc
	announcer announcer
}

func newSupervisorHandle(ctx context.Context, c supervisor.Config, req taskinfo.Request, a announcer) *supervisorHandle {
	ctx, cancel := context.WithCancel(ctx)
	handle := &supervisorHandle{
		status:    make(chan session.StatusChanged, 1),
		kills:     make(chan machine.KillRequested, 1),
		settled:   make(chan struct{}),
		done:      make(chan struct{}),
		cancel:    cancel,
		announcer: a,
	}
	if req.Launch.RestartBudgetTimeout > 0 {
		handle.replies = make(chan health.RestartReply, 1)
	}
	handle.agent.Store(new(metrics.Agent))
	callbacks := handle.callbacks(ctx, &req)
	callbacks.CgroupsReady = c.Callbacks.CgroupsReady
	c.Callbacks = callbacks
	go func() {
		defer close(handle.done)
		handle.err = supervisor.Run(ctx, c)
	}()
	return handle
}

// callbacks returns the callbacks that connect the supervisor with the loop.
func (h *supervisorHandle) callbacks(ctx context.Context, req *taskinfo.Request) supervisor.Callbacks {
	last := session.StatusChanged{}
	// Like Mesos' own executor, this one reports TASK_RUNNING however soon a command exits.
	mustDeliver := false // last is the first TASK_RUNNING of a command
	send := func(next session.StatusChanged) {
		if mustDeliver {
			select {
			case h.status <- next:
			case <-ctx.Done():
			}
		} else {
			sendLatest(h.status, next)
		}
		mustDeliver = req.Plain && next.Status.GetState() == mesos.TASK_RUNNING && last.Status.GetState() != mesos.TASK_RUNNING
		last = next
	}
	notApplied := ""
	return supervisor.Callbacks{
		NotApplied: func(description string) { notApplied = description },
		StateChanged: func(m *machine.Machine, damage error) {
			next := last
			if damage != nil {
				next.Corruption = damage.Error() // the state is unknown, so the announcement remains
			} else {
				summary := m.Health().At(now().Boot)
				h.announcer.update(m, summary)
				next.Status = status.Status(m, summary, req)
				if !req.Plain && !m.TaskState.IsTerminal() {
					status.AddNotApplied(&next.Status, notApplied)
				}
			}
			if next.Corruption != last.Corruption || last.Status.State == nil || !next.Status.Equal(&last.Status) {
				send(next)
			}
		},
		Kills:          h.kills,
		RestartReplies: h.replies,
		Withdraw:       h.announcer.withdrawFunc(),
		AwaitAcknowledged: func(ctx context.Context) error {
			next := last
			next.Done = true
			send(next)
			select {
			case <-h.settled:
				h.announcer.withdrawAtEnd(ctx)
				return nil
			case <-ctx.Done():
				return context.Cause(ctx)
			}
		},
		Agent: func() metrics.Agent {
			a := *h.agent.Load()
			a.Announced, a.DisconnectedFor = h.announcer.Member != nil, h.announcer.DisconnectedFor()
			return a
		},
		Contained: true,
		MaxDisk:   req.MaxDisk,
	}
}

// sendLatest sends a value on a channel of capacity 1, replacing any value that has not been
// received. The channel must have a single sender.
func sendLatest[T any](ch chan T, value T) {
	select {
	case <-ch:
	default:
	}
	ch <- value
}

func (h *supervisorHandle) kill(k machine.KillRequested) { sendLatest(h.kills, k) }

// deliverReply passes a reply to the supervisor, if there is one and the task has a restart budget.
func (h *supervisorHandle) deliverReply(r health.RestartReply) {
	if h != nil && h.replies != nil {
		sendLatest(h.replies, r)
	}
}

// setAgentMetrics updates the agent-related metrics of the task.
func (h *supervisorHandle) setAgentMetrics(a metrics.Agent) {
	if h != nil && *h.agent.Load() != a {
		h.agent.Store(&a)
	}
}

// settle must be called only once.
func (h *supervisorHandle) settle() { close(h.settled) }

// statusChanges and exited return nil if there is no supervisor.
func (h *supervisorHandle) statusChanges() <-chan session.StatusChanged {
	if h == nil {
		return nil
	}
	return h.status
}

func (h *supervisorHandle) exited() <-chan struct{} {
	if h == nil {
		return nil
	}
	return h.done
}

// close stops the supervisor, waits for it, and returns its error. The task keeps running.
func (h *supervisorHandle) close() error {
	h.cancel()
	<-h.done
	h.announcer.Close()
	return h.err
}
