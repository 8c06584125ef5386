package launch

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"github.com/dewarhq/dewar/internal/filelock"
	"github.com/dewarhq/dewar/internal/safefile"
	"github.com/dewarhq/dewar/internal/sorting"
	"github.com/dewarhq/dewar/sandbox"
	"github.com/dewarhq/dewar/sandbox/acl"
	"github.com/dewarhq/dewar/sandbox/mounts"
	"github.com/dewarhq/dewar/sandbox/privacy"
	"github.com/dewarhq/dewar/sandbox/userns"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/taskdir"
)

// volumesDir is the directory of the task root that holds the storage of standalone tasks, in
// <task name>/<storage name>. Its name is not a valid task ID.
//
// A volume is in use while the directory of an unfinished task links to it. Whoever makes such
// a task appear, or removes a volume, first locks volumesDir.
const volumesDir = ".storage"

const traversableMode = 0o711

// Volume is the directory behind one storage entry of all standalone tasks with the same name.
type Volume struct {
	Root string // the task root
	Task string // the name of the tasks
	Name string
}

// Path returns the directory that holds the data.
func (v Volume) Path() string { return filepath.Join(v.Root, volumesDir, v.Task, v.Name) }

// linkIn returns the path of the volume's symlink in a task directory.
func (v Volume) linkIn(dir task.Dir) string {
	return filepath.Join(string(dir), v.storage().ContainerPath())
}

// linkTarget is relative, so that the task root can be moved.
func (v Volume) linkTarget() string { return filepath.Join("..", volumesDir, v.Task, v.Name) }

// VolumeInUseError reports that an unfinished task has a volume.
type VolumeInUseError struct {
	Volume Volume
	ID     string // of the task
	OneOff bool   // the task runs a command, which a stop could leave half done
}

func (e *VolumeInUseError) Error() string {
	if e.OneOff {
		return fmt.Sprintf(`storage %s of %s is in use by "dewar exec" (task %s); wait until that command has exited`, e.Volume.Name, task.Quote(e.Volume.Task), e.ID)
	}
	return fmt.Sprintf(`storage %s of %s is in use by task %s; run "dewar stop %[3]s" first`, e.Volume.Name, task.Quote(e.Volume.Task), e.ID)
}

// ListVolumes returns the volumes under root, including missing ones, sorted by task name and name.
func ListVolumes(root string) ([]Volume, error) {
	tasks, err := os.ReadDir(filepath.Join(root, volumesDir))
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("list volumes: %w", err)
	}
	volumes, err := missingVolumes(root)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("list volumes: %w", err)
	}
	for _, t := range tasks {
		if !t.IsDir() {
			continue
		}
		entries, err := os.ReadDir(filepath.Join(root, volumesDir, t.Name()))
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return nil, fmt.Errorf("list volumes: %w", err)
		}
		for _, e := range entries {
			if task.CheckStorageName(e.Name()) == nil {
				volumes = append(volumes, Volume{root, t.Name(), e.Name()})
			}
		}
	}
	sorting.Stable(volumes, func(a, b Volume) int { return cmp.Or(cmp.Compare(a.Task, b.Task), cmp.Compare(a.Name, b.Name)) })
	return slices.Compact(volumes), nil
}

// ActiveTask returns the ID of the unfinished task that has the volume, or "".
func (v Volume) ActiveTask() (string, error) {
	err := v.checkUnusedExcept("")
	if inUse, ok := errors.AsType[*VolumeInUseError](err); ok {
		return inUse.ID, nil
	}
	return "", err
}

// checkUnusedExcept returns a *VolumeInUseError if an unfinished task with another ID has the volume.
func (v Volume) checkUnusedExcept(except string) error {
	dirs, err := v.taskDirs()
	if err != nil {
		return err
	}
	for _, dir := range dirs {
		id := filepath.Base(string(dir))
		if id == except || taskdir.EndsFinished(dir) {
			continue
		}
		view, err := taskdir.Read(dir)
		if err == nil && !view.Finished() {
			return &VolumeInUseError{Volume: v, ID: id, OneOff: view.Launch != nil && view.Launch.OneOff}
		}
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return fmt.Errorf("check whether task %s uses storage %s: %w", id, v.Name, err)
		}
	}
	return nil
}

// CheckRemovable returns the error with which Remove would reject the volume.
func (v Volume) CheckRemovable() error {
	err := v.checkUnusedExcept("")
	if inUse, ok := errors.AsType[*VolumeInUseError](err); ok && v.isAwaitedBy(inUse.ID) {
		return nil
	}
	if err != nil {
		return err
	}
	return mounts.CheckNone(v.Path())
}

// Remove deletes the volume and its data. It returns a *VolumeInUseError if a task has it, and a
// *mounts.MountedError if it is or contains a mount. If the volume is a symlink, only the link is
// deleted. A task that is waiting because the volume has vanished gets an empty one.
func (v Volume) Remove() error {
	lock, err := lockVolumes(v.Root)
	if err != nil {
		return err
	}
	defer lock.Close()
	err = v.checkUnusedExcept("")
	if inUse, ok := errors.AsType[*VolumeInUseError](err); ok && v.isAwaitedBy(inUse.ID) {
		return errors.Join(v.create(), v.forgetIdentity())
	}
	if err != nil {
		return err
	}
	if err := mounts.CheckNone(v.Path()); err != nil {
		return err
	}
	// After an interruption, no task must find a part of the data.
	trash := filepath.Join(v.Root, volumesDir, v.Task, ".removed")
	err = userns.RemoveAll(trash)
	if err == nil {
		err = os.Rename(v.Path(), trash)
	}
	if err == nil || errors.Is(err, fs.ErrNotExist) {
		err = errors.Join(v.forgetIdentity(), userns.RemoveAll(trash))
	}
	if err != nil {
		return fmt.Errorf("remove storage %s of %s: %w", v.Name, task.Quote(v.Task), err)
	}
	privacy.RemoveParent(filepath.Dir(trash))
	return nil
}

func lockVolumes(root string) (*os.File, error) {
	dir := filepath.Join(root, volumesDir)
	if err := makeDir(dir, traversableMode); err != nil {
		return nil, fmt.Errorf("create the directory for storage: %w", err)
	}
	lock, err := filelock.Open(dir, filelock.Exclusive)
	if err != nil {
		return nil, fmt.Errorf("lock the directory for storage: %w", err)
	}
	return lock, nil
}

// makeDir durably creates a directory, unless it exists.
func makeDir(dir string, mode fs.FileMode) error {
	err := os.Mkdir(dir, mode)
	if errors.Is(err, fs.ErrExist) {
		return nil
	}
	if err != nil {
		return err
	}
	return errors.Join(os.Chmod(dir, mode), safefile.SyncDir(filepath.Dir(dir))) // independent of the umask
}

// claimVolumes creates the new volumes of l and links them into dir, which is in root. No
// other task can claim them before release is called; by then, dir must hold an unfinished task.
func claimVolumes(root string, dir task.Dir, l *task.Launch, handover Handover) (release func(), err error) {
	if len(l.Task.Storage) == 0 {
		return func() {}, nil
	}
	lock, err := lockVolumes(root)
	if err != nil {
		return nil, err
	}
	if err := protectVolumes(filepath.Join(root, volumesDir, l.VolumeOwner()), l); err != nil {
		return nil, errors.Join(err, lock.Close())
	}
	for _, s := range l.Task.Storage {
		if err := (Volume{root, l.VolumeOwner(), s.Name}).claim(dir, l.ID, handover); err != nil {
			return nil, errors.Join(err, lock.Close())
		}
	}
	return func() { lock.Close() }, nil
}

// protectVolumes creates the parent of a task's volumes. The supervisor decides who may enter it, but a
// new one is closed at once, because a process that has opened a volume would keep access to it.
//
// A task that names no user creates it with imageMode if it has images, which write under their own IDs.
// That also keeps them from a later task whose only user is root. A task that names a user needs the
// wider mode if it cannot be admitted by an ACL.
func protectVolumes(parent string, l *task.Launch) error {
	const imageMode = 0o710 // an administrator's 0700 is never widened
	hasUser := l.User != "root" ||
		slices.ContainsFunc(l.Task.Processes, func(p task.Process) bool { return p.User != "" }) ||
		slices.ContainsFunc(l.Task.Storage, func(s task.Storage) bool { return s.User != "" })
	info, err := os.Stat(parent)
	if err == nil {
		isAdmitted := l.Private && acl.Supported(parent)
		if hasUser && !isAdmitted && info.Mode().Perm() == imageMode && !hasACL(parent) {
			return os.Chmod(parent, traversableMode)
		}
		return nil
	}
	mode := fs.FileMode(traversableMode)
	if !hasUser && len(l.Images) > 0 {
		mode = imageMode
	}
	if err := makeDir(parent, mode); err != nil {
		return fmt.Errorf("create the directory for storage: %w", err)
	}
	if audience := sandbox.FindAudience(l, sandbox.LookupUser); audience.ClosesVolumes {
		p := privacy.Parent{Dir: parent}
		for _, s := range l.Task.Storage {
			p.Volumes = append(p.Volumes, s.Name)
		}
		_ = p.Close(audience.UIDs) // the supervisor repeats this, and handles errors
	}
	return nil
}

// hasACL reports whether the group's bits in the mode of a file are the mask of an ACL.
func hasACL(path string) bool {
	list, _ := acl.Get(path)
	return list.Find(acl.Mask) != nil
}

// CheckACLs returns an error if the task root lacks the ACLs that a task requires.
func CheckACLs(root string, l *task.Launch) error {
	paths := []string{root}
	if len(l.Task.Storage) > 0 {
		paths = append(paths, filepath.Join(root, volumesDir, l.VolumeOwner()))
	}
	return sandbox.CheckACLs(l, paths...)
}

func (v Volume) claim(dir task.Dir, id string, handover Handover) error {
	if !handover.includes(v) {
		if err := v.checkUnusedExcept(id); err != nil {
			return err
		}
	}
	var err error
	if sandbox.RecordedIdentity(dir, v.storage()) == "" {
		err = v.create()
	}
	if err == nil {
		err = os.Symlink(v.linkTarget(), v.linkIn(dir))
	}
	if err != nil && !errors.Is(err, fs.ErrExist) {
		return fmt.Errorf("create storage %s: %w", v.Name, err)
	}
	return nil
}

// create creates the volume's directory, unless it exists.
func (v Volume) create() error {
	return errors.Join(makeDir(filepath.Dir(v.Path()), traversableMode), makeDir(v.Path(), traversableMode))
}

// reclaimVolumes is claimVolumes for a finished task that is about to start again. Other tasks
// may have used its volumes in the meantime.
func reclaimVolumes(dir task.Dir, l *task.Launch) (release func(), err error) {
	root := filepath.Dir(string(dir))
	if err := inheritIdentities(root, dir, l, Handover{}); err != nil {
		return nil, &CannotStartError{err}
	}
	release, err = claimVolumes(root, dir, l, Handover{})
	if err != nil {
		return nil, &CannotStartError{err}
	}
	sandbox.RestoreUsers(dir, l)
	if err := sandbox.ChownStorage(dir, l); err != nil {
		release()
		return nil, &CannotStartError{err}
	}
	return release, nil
}
