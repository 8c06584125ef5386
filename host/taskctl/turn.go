package taskctl

import (
	"fmt"
	"os"
	"slices"

	"github.com/dewarhq/dewar/host/cmdio"
	"github.com/dewarhq/dewar/host/launch"
	"github.com/dewarhq/dewar/internal/filelock"
)

// Turn is what entitles a restart, a replacement or a return to an earlier task to its start. Other
// operations on the name wait for it, and a stop cancels it.
//
// A fault may be limited to one operation, as when its programs have been deleted, and the operator's remedy
// is then another operation. So a worker whose command has given up yields its Turn between attempts. It
// then looks like a worker that was killed: the next operation takes over, and removes its marks.
type Turn struct {
	NameLocks []*os.File
	Marks     func() []*launch.Pending // the current ones, some of which may be nil

	// Deferral takes the place of the marks in a replacement without a worker. It may be nil.
	Deferral *launch.Deferral

	isUnattended bool // the command has given up
}

func (t *Turn) marks() []*launch.Pending {
	if t.Marks == nil {
		return nil
	}
	return t.Marks()
}

// check returns an error that wraps ErrStartCanceled if the Turn is canceled.
func (t *Turn) check() error {
	if t.Deferral != nil && t.Deferral.Canceled() {
		return cmdio.ConflictError(fmt.Errorf("%w: another command has stopped the task", ErrStartCanceled))
	}
	return checkMarks(t.marks())
}

// recordRetry shows other commands why the start is being retried or, if cause is nil, that it no longer is.
func (t *Turn) recordRetry(cause error) {
	for _, mark := range t.marks() {
		_ = mark.RecordRetry(cause) // the fault may prevent that too
	}
}

func (t *Turn) isOnFailedDisk() bool {
	return slices.ContainsFunc(t.marks(), (*launch.Pending).IsOnFailedDisk)
}

// yield lets other operations go first. It requires no new descriptor.
func (t *Turn) yield() error {
	for _, mark := range t.marks() {
		if err := mark.Unlock(); err != nil {
			return err
		}
	}
	for _, lock := range t.NameLocks {
		if err := filelock.UnlockRanges(lock); err != nil {
			return err
		}
	}
	return nil
}

// regain undoes yield, once the operations that went first have finished.
func (t *Turn) regain() error {
	for _, lock := range t.NameLocks {
		if err := filelock.LockRange(lock, 0, 0, func() {}); err != nil {
			return err
		}
	}
	for _, mark := range t.marks() {
		if err := mark.Relock(); err != nil {
			return err
		}
	}
	return nil
}
