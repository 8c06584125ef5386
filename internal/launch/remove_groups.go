package launch

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/dewarhq/dewar/sandbox"
	"github.com/dewarhq/dewar/sandbox/cgroup"
	"github.com/dewarhq/dewar/supervisor/shim"
	"github.com/dewarhq/dewar/task"
)

// RemoveGroups removes the control groups that are left of a finished task after its supervisor and shim
// have ended. This is the group that those two were in, if the kernel did not let them leave it.
// RemoveGroups kills nothing. Like Remove, it takes both locks, and then calls still to check that the
// task is over; if still returns an error, nothing is removed. It does nothing while a shim or a
// supervisor lives, or if no groups are left. It does not trust another user's task, not even about
// where its groups are: the error is then a *ForeignError.
func RemoveGroups(ctx context.Context, dir task.Dir, still func(task.Dir) error) error {
	tree, err := remains(dir)
	if err != nil || tree == nil {
		return err
	}
	release, err := lockBoth(dir)
	if held := (*shim.HeldError)(nil); errors.As(err, &held) {
		return nil
	}
	if err == nil {
		err = still(dir)
		inTime, cancel := context.WithTimeout(ctx, vacateWithin)
		defer cancel()
		if err == nil {
			err = tree.RemoveAll(inTime)
		}
		err = errors.Join(err, release())
	}
	if err != nil && !errors.Is(err, context.Canceled) {
		return fmt.Errorf("remove the control groups of %s: %w", dir, err)
	}
	return nil
}

// remains returns the groups of a task, nil if there are none.
func remains(dir task.Dir) (*cgroup.Tree, error) {
	if err := MayKeep(dir); err != nil {
		return nil, err
	}
	g, found, err := sandbox.ReadGroups(dir)
	if err != nil || !found || !g.Used() {
		return nil, err
	}
	boot, err := shim.BootID()
	if err != nil || g.Place.Boot != boot {
		return nil, err
	}
	if tree := cgroup.Open(g.Place); tree.Exists() {
		return tree, nil
	}
	return nil, nil
}

// vacateWithin is the time that the kernel has to allow the removal of a group.
const vacateWithin = time.Second
