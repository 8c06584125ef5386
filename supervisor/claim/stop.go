package claim

import (
	"context"
	"errors"
	"syscall"
	"time"

	"github.com/dewarhq/dewar/sandbox/cgroup"
)

// stopper stops the processes of a task that has cgroups, but no shim or supervisor. Several
// programs may do that at once, or continue each other's work.
type stopper struct {
	signaled   string // the ID of the holder that has received its stop signals
	signaledAt time.Time
}

// step sends the stop signals, or kills the processes once stop_timeout has passed. The caller
// repeats it until they are gone.
func (s *stopper) step(ctx context.Context, h *Holder) error {
	tree := cgroup.Open(*h.Cgroups)
	if s.signaled != h.ID {
		first, elapsed := tree.MarkStopping()
		s.signaled = h.ID
		s.signaledAt = time.Now().Add(-elapsed)
		if first { // many programs treat a second signal as "exit immediately"
			var errs []error
			for name, signal := range h.StopSignals {
				errs = append(errs, tree.Process(name).Signal(syscall.Signal(signal.Number())))
			}
			return errors.Join(append(errs, tree.Task().Thaw())...) // the task may have been paused
		}
	}
	if !s.isOverdue(h, 0) {
		return nil
	}
	if err := tree.Task().Thaw(); err != nil { // the first program may have died before it did so
		return err
	}
	return errors.Join(tree.Task().Kill(ctx), tree.Checks().Kill(ctx))
}

// isOverdue reports whether stop_timeout has been exceeded by at least margin.
func (s *stopper) isOverdue(h *Holder, margin time.Duration) bool {
	return time.Since(s.signaledAt)-margin >= time.Duration(h.StopTimeout)
}
