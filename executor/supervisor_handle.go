package executor

import (
	"context"
	"sync/atomic"

	"github.com/dewarhq/dewar/executor/session"
	"github.com/dewarhq/dewar/executor/status"
	"github.com/dewarhq/dewar/executor/taskinfo"
	"github.com/dewarhq/dewar/supervisor"
	"github.com/dewarhq/dewar/supervisor/machine"
	"github.com/dewarhq/dewar/supervisor/metrics"
)

// supervisorHandle is the loop's handle to the task's supervisor, which runs in a goroutine of its own.
type supervisorHandle struct {
	status    chan session.StatusChanged // the latest status that the loop has not received
	kills     chan machine.KillAsked     // of capacity 1: only the last request is kept, which has the shortest grace period
	settled   chan struct{}              // closed when the supervisor may release the shim
	agent     atomic.Pointer[metrics.Agent]
	done      chan struct{} // closed when the supervisor has returned …
	err       error         // … with this error
	cancel    context.CancelFunc
	announcer announcer
}

func newSupervisorHandle(ctx context.Context, c supervisor.Config, o taskinfo.Request, h announcer) *supervisorHandle {
	ctx, cancel := context.WithCancel(ctx)
	s := &supervisorHandle{
		status:    make(chan session.StatusChanged, 1),
		kills:     make(chan machine.KillAsked, 1),
		settled:   make(chan struct{}),
		done:      make(chan struct{}),
		cancel:    cancel,
		announcer: h,
	}
	s.agent.Store(new(metrics.Agent))
	c.Callbacks = s.callbacks(&o)
	go func() {
		defer close(s.done)
		s.err = supervisor.Run(ctx, c)
	}()
	return s
}

// callbacks returns the callbacks that connect the supervisor with the loop.
func (s *supervisorHandle) callbacks(o *taskinfo.Request) supervisor.Callbacks {
	last := session.StatusChanged{}
	return supervisor.Callbacks{
		StateChanged: func(m *machine.Machine, why error) {
			s.announcer.hear(m)
			next := last
			if why != nil {
				next.Damage = why.Error()
			} else {
				next.Status = status.Status(m, o)
			}
			if next.Damage != last.Damage || last.Status.State == nil || !next.Status.Equal(&last.Status) {
				last = next
				put(s.status, last)
			}
		},
		Kills:    s.kills,
		Withdraw: s.announcer.leave(),
		AwaitAcknowledged: func(ctx context.Context) error {
			last.Over = true
			put(s.status, last)
			select {
			case <-s.settled:
				s.announcer.withdrawAtEnd(ctx)
				return nil
			case <-ctx.Done():
				return context.Cause(ctx)
			}
		},
		Agent: func() metrics.Agent {
			a := *s.agent.Load()
			a.Announced, a.Away = s.announcer.Member != nil, s.announcer.Away()
			return a
		},
		Contained: true,
	}
}

// put stores a value in a channel of capacity 1, and replaces one that was not received. Only one
// goroutine may call it for a channel.
func put[T any](box chan T, word T) {
	select {
	case <-box:
	default:
	}
	box <- word
}

func (s *supervisorHandle) kill(k machine.KillAsked) { put(s.kills, k) }

// show updates what the task's metrics say about the agent.
func (s *supervisorHandle) show(a metrics.Agent) {
	if s != nil && *s.agent.Load() != a {
		s.agent.Store(&a)
	}
}

// settle must be called only once.
func (s *supervisorHandle) settle() { close(s.settled) }

// statusChanges and ended return nil if there is no supervisor.
func (s *supervisorHandle) statusChanges() <-chan session.StatusChanged {
	if s == nil {
		return nil
	}
	return s.status
}

func (s *supervisorHandle) ended() <-chan struct{} {
	if s == nil {
		return nil
	}
	return s.done
}

// close ends the supervisor, waits for it, and returns its error. The task continues.
func (s *supervisorHandle) close() error {
	s.cancel()
	<-s.done
	s.announcer.Close()
	return s.err
}
