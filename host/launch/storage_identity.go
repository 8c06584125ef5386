package launch

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"github.com/dewarhq/dewar/sandbox"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/taskdir"
)

// The directories of a volume's tasks record its identity (see package sandbox), because volumesDir may
// be on a disk of its own. A task that starts inherits the newest record, and its supervisor waits
// while the volume has vanished. Removing the volume deletes all records.

func (v Volume) storage() task.Storage { return task.Storage{Name: v.Name} }

// taskDirs returns the directories of the tasks that link to the volume.
func (v Volume) taskDirs() (dirs []task.Dir, err error) {
	ids, err := taskdir.IDs(v.Root)
	for _, id := range ids {
		dir := task.Dir(filepath.Join(v.Root, id))
		if target, _ := os.Readlink(v.linkIn(dir)); target == v.linkTarget() {
			dirs = append(dirs, dir)
		}
	}
	return dirs, err
}

// inheritIdentities records in dir the identities that the volumes of l had at their last use.
func inheritIdentities(root string, dir task.Dir, l *task.Launch, handover Handover) error {
	for _, s := range l.Task.Storage {
		identity, err := Volume{root, l.VolumeOwner(), s.Name}.lastIdentity(handover)
		if err != nil {
			return err
		}
		if err := sandbox.RecordIdentity(dir, s, identity); err != nil {
			return err
		}
	}
	return nil
}

// lastIdentity returns the newest record of the volume's identity, or "" if there is none.
func (v Volume) lastIdentity(handover Handover) (identity string, err error) {
	if handover.includes(v) {
		return sandbox.RecordedIdentity(handover.From, v.storage()), nil
	}
	dirs, err := v.taskDirs()
	var newest time.Time
	for _, dir := range dirs {
		if info, err := os.Stat(sandbox.IdentityFile(dir, v.storage())); err == nil && info.ModTime().After(newest) {
			identity = sandbox.RecordedIdentity(dir, v.storage())
			newest = info.ModTime()
		}
	}
	return identity, err
}

// forgetIdentity makes the tasks of the volume accept any directory.
func (v Volume) forgetIdentity() error {
	dirs, err := v.taskDirs()
	for _, dir := range dirs {
		if removeErr := os.Remove(sandbox.IdentityFile(dir, v.storage())); !errors.Is(removeErr, fs.ErrNotExist) {
			err = errors.Join(err, removeErr)
		}
	}
	return err
}

// isAwaitedBy reports whether the volume has vanished, and a task is waiting for it.
func (v Volume) isAwaitedBy(id string) bool {
	dir := task.Dir(filepath.Join(v.Root, id))
	view, err := taskdir.Read(dir)
	return err == nil && view.State.StorageWait != "" && sandbox.HasVanished(dir, v.storage())
}

// missingVolumes returns the volumes that have no directory, although a task has recorded their identity
// or has not finished. A volume may be listed several times.
func missingVolumes(root string) (volumes []Volume, err error) {
	ids, err := taskdir.IDs(root)
	for _, id := range ids {
		dir := task.Dir(filepath.Join(root, id))
		entries, _ := os.ReadDir(string(dir)) // it may have been removed, or belong to another user
		for _, e := range entries {
			target, _ := os.Readlink(filepath.Join(string(dir), e.Name()))
			v := Volume{root, filepath.Base(filepath.Dir(target)), filepath.Base(target)}
			if target != v.linkTarget() {
				continue
			}
			if _, err := os.Lstat(v.Path()); errors.Is(err, fs.ErrNotExist) && (sandbox.RecordedIdentity(dir, v.storage()) != "" || isUnfinished(dir)) {
				volumes = append(volumes, v)
			}
		}
	}
	return volumes, err
}

func isUnfinished(dir task.Dir) bool {
	view, err := taskdir.Read(dir)
	return err == nil && !view.Finished()
}
