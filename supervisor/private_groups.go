package supervisor

import (
	"errors"
	"fmt"
	"os"
	"slices"

	"github.com/dewarhq/dewar/sandbox"
	"github.com/dewarhq/dewar/sandbox/container"
	"github.com/dewarhq/dewar/sandbox/userns"
	"github.com/dewarhq/dewar/task"
)

// With private users, each supplementary group from the host needs an entry in the task's ID map.
// A group that cannot have one is omitted and reported, because a change in a directory must not keep
// a task from running.

// liveGroupMap returns the group map of the user namespace that the task's runs share, or nil if
// there is none.
func (t taskContext) liveGroupMap() *userns.IDs {
	if !t.launch.Task.PrivateUsers() {
		return nil
	}
	for _, id := range t.machine.Live() {
		if setup, err := container.Read(t.config.Dir.Run(id)); err == nil && setup.Users != nil {
			return &setup.Users.GIDs
		}
	}
	return nil
}

// checkGroup returns why a supplementary group cannot be mapped, or nil.
func (u *privateUsers) checkGroup(gid int) error {
	if gid == 0 || u.GIDs.HasException(gid) { // it needs no further entry
		return nil
	}
	if err := u.pool.CheckHostIDs(gid); err != nil {
		return err
	}
	if u.GIDs.IsNearlyFull() && !sandbox.IsLocalGroup(gid) {
		return errors.New("the task's ID map is full, so the groups with the highest IDs are missing")
	}
	if u.liveGroups != nil && !u.liveGroups.HasException(gid) {
		return fmt.Errorf("group %d requires a restart of the whole task", gid)
	}
	return nil
}

// insideGID returns the ID that a supplementary group has in the task. A group from a directory must not
// take one of an image's IDs, or a volume's files would change their group with the directory's state.
// It gets a number from the pool instead, which no other mapped group can have.
func (u *privateUsers) insideGID(gid int, l *task.Launch) int {
	if len(l.Images) == 0 || u.OnDisk == 0 {
		return gid
	}
	if gid >= userns.Size || sandbox.IsLocalGroup(gid) {
		return gid
	}
	return u.pool.First + gid
}

// keepGroups removes the host's groups that are not in gids from a process. New groups cannot be
// added, because the task's ID map is fixed.
func (u *privateUsers) keepGroups(process string, gids []int) {
	inner, outer := u.inside[process], u.outside[process]
	for i, gid := range slices.Backward(outer.Groups) { // inner.Groups starts with the same groups
		if os.Geteuid() == 0 && !slices.Contains(gids, gid) {
			inner.Groups = slices.Concat(inner.Groups[:i], inner.Groups[i+1:])
			outer.Groups = slices.Concat(outer.Groups[:i], outer.Groups[i+1:])
		}
	}
	u.inside[process] = inner
	u.outside[process] = outer
}
