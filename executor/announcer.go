package executor

import (
	"context"
	"time"

	"github.com/dewarhq/dewar/executor/announce"
	"github.com/dewarhq/dewar/executor/status"
	"github.com/dewarhq/dewar/supervisor/machine"
)

// announcer announces the task in ZooKeeper while it serves.
type announcer struct {
	*announce.Member // nil: the task is not announced
	early            bool
}

// hear updates the announcement when the task's state has changed. If m is nil, the state is
// unknown, and the announcement remains.
func (h announcer) hear(m *machine.Machine) {
	if h.Member != nil && m != nil {
		h.Set(status.Serves(m, h.early))
	}
}

// leave returns the callback that the supervisor calls before it stops the task; nil: none is
// needed.
func (h announcer) leave() func(context.Context) error {
	if h.Member == nil {
		return nil
	}
	return h.Leave
}

// withdrawAtEnd removes the announcement of a task that is over, if that is possible within a second.
// Otherwise ZooKeeper removes it after the session timeout.
func (h announcer) withdrawAtEnd(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	if err := h.Leave(ctx); err != nil {
		h.Log("%v", err)
	}
}
