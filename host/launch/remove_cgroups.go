package launch

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/dewarhq/dewar/internal/filelock"
	"github.com/dewarhq/dewar/internal/proc"
	"github.com/dewarhq/dewar/sandbox"
	"github.com/dewarhq/dewar/sandbox/cgroup"
	"github.com/dewarhq/dewar/task"
)

// RemoveCgroups removes the cgroups left by a finished task after its supervisor and shim have
// exited, that is, the cgroup they ran in if the kernel did not let them leave it. It kills
// nothing. Like Remove, it acquires both locks and then calls recheck to confirm that the task
// has finished; if recheck fails, nothing is removed. It is a no-op if a shim or supervisor is
// running or no cgroups remain. For another user's task, whose recorded cgroup paths cannot be
// trusted, it returns an *OwnerError.
func RemoveCgroups(ctx context.Context, dir task.Dir, recheck func(task.Dir) error) error {
	tree, err := leftoverCgroups(dir)
	if err != nil || tree == nil {
		return err
	}
	release, err := lockBoth(dir)
	if _, ok := errors.AsType[*filelock.HeldError](err); ok {
		return nil
	}
	if err == nil {
		err = recheck(dir)
		removeCtx, cancel := context.WithTimeout(ctx, cgroupRemoveTimeout)
		defer cancel()
		if err == nil {
			err = tree.RemoveAll(removeCtx)
		}
		err = errors.Join(err, release())
	}
	if err != nil && !errors.Is(err, context.Canceled) {
		return fmt.Errorf("remove the cgroups of %s: %w", dir, err)
	}
	return nil
}

// leftoverCgroups returns the task's cgroups, or nil if none remain.
func leftoverCgroups(dir task.Dir) (*cgroup.Tree, error) {
	if err := CheckOwner(dir); err != nil {
		return nil, err
	}
	g, found, err := sandbox.ReadCgroups(dir)
	if err != nil || !found || !g.Used() {
		return nil, err
	}
	boot, err := proc.BootID()
	if err != nil || g.Location.Boot != boot {
		return nil, err
	}
	if tree := cgroup.Open(g.Location); tree.Exists() {
		return tree, nil
	}
	return nil, nil
}

// cgroupRemoveTimeout is how long to wait for the kernel to allow removing a cgroup.
const cgroupRemoveTimeout = time.Second
