package sandbox

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"golang.org/x/sys/unix"

	"github.com/dewarhq/dewar/internal/safefile"
	"github.com/dewarhq/dewar/sandbox/userns"
	"github.com/dewarhq/dewar/task"
)

// A task's storage is linked or mounted next to its sandbox, at Storage.ContainerPath, by the
// Mesos agent or by package launch. The sandbox contains only a symlink to it or, with isolation,
// a mount point. Nothing that measures or removes a sandbox therefore reaches the data.

// AttachStorage makes the storage of a task appear in its sandbox, and gives it to the task's
// user. It sets l.MappedUser. Like WriteFiles, it must be called before task.json is published, and
// can be repeated.
func AttachStorage(dir task.Dir, l *task.Launch) error {
	if len(l.Task.Storage) == 0 {
		return nil
	}
	if l.VolumesOf == "" { // otherwise the task that has the volumes decides
		if err := chooseMappedUser(dir, l); err != nil {
			return err
		}
		if err := ChownStorage(dir, l); err != nil {
			return err
		}
	}
	root, err := os.OpenRoot(string(dir))
	if err != nil {
		return fmt.Errorf("open the task directory: %w", err)
	}
	defer root.Close()
	if err := makeDir(root, dirName); err != nil {
		return err
	}
	for _, s := range l.Task.Storage {
		name, target := dirName+"/"+s.Name, "../"+s.ContainerPath()
		switch existing, readErr := root.Readlink(name); {
		case existing == target:
		case !errors.Is(readErr, fs.ErrNotExist):
			return fmt.Errorf("storage %s has the same name as a fetched file; rename one of them", s.Name)
		case !l.Task.Isolation.Enabled():
			if err := root.Symlink(target, name); err != nil {
				return fmt.Errorf("link storage %s into the sandbox: %w", s.Name, err)
			}
		}
	}
	return nil
}

// DetachedError reports that something has replaced the link to a volume in a sandbox.
type DetachedError struct {
	Name   string // of the storage entry
	Stray  string // the path of the link
	Volume string
}

func (e *DetachedError) Error() string {
	return fmt.Sprintf("storage %s is detached: its link in the sandbox was replaced, so writes went to %s instead of the volume %s", e.Name, e.Stray, e.Volume)
}

// CheckStorageLink restores the link to a volume in the sandbox of a task without isolation, if it
// is missing. If something else is in its place, it changes nothing and returns a *DetachedError.
func CheckStorageLink(dir task.Dir, s task.Storage) error {
	sandbox, err := safefile.OpenDir(string(dir), dir.Sandbox())
	if err != nil {
		return fmt.Errorf("check storage %s: %w", s.Name, err)
	}
	defer sandbox.Close()
	link, want := filepath.Join(dir.Sandbox(), s.Name), "../"+s.ContainerPath()
	target, err := os.Readlink(link)
	if errors.Is(err, fs.ErrNotExist) {
		if err = unix.Symlinkat(want, int(sandbox.Fd()), s.Name); err == nil {
			return nil
		}
		if err == unix.EEXIST { // a process was faster
			target, err = os.Readlink(link)
		}
	}
	switch {
	case err != nil && !errors.Is(err, unix.EINVAL):
		return fmt.Errorf("check storage %s: %w", s.Name, err)
	case target == want:
		return nil
	}
	volume := VolumePath(dir, s)
	linked, linkErr := os.Stat(link)
	if info, err := os.Stat(volume); err == nil && linkErr == nil && os.SameFile(info, linked) {
		return nil // a process has made its own link
	}
	return &DetachedError{Name: s.Name, Stray: link, Volume: volume}
}

// StoragePaths returns, by name, the paths at which the processes of a task reach its storage
// without the links in the sandbox, which they can replace. volumePath is like VolumePath.
//
// If the task directory's path has a space, so may these, and commands must quote them.
func StoragePaths(dir task.Dir, t *task.Task, volumePath func(task.Dir, task.Storage) string) map[string]string {
	paths := make(map[string]string, len(t.Storage))
	for _, s := range t.Storage {
		switch path := volumePath(dir, s); {
		case t.Isolation.Enabled() || len(t.ImageNames()) > 0:
			paths[s.Name] = filepath.Join(dir.Sandbox(), s.Name) // a mount point
		case hasSpace(path) && !hasSpace(string(dir)):
			// A shell would split the path. Mesos writes the slashes of a role as spaces, and a task's name
			// may have some. With the slash, commands such as find and chown -R follow the link.
			paths[s.Name] = filepath.Join(string(dir), s.ContainerPath()) + "/"
		default:
			paths[s.Name] = path
		}
	}
	return paths
}

func hasSpace(path string) bool { return strings.ContainsAny(path, " \t\n") }

// VolumePath returns the directory on the host that holds the data of a storage entry.
func VolumePath(dir task.Dir, s task.Storage) string {
	path := filepath.Join(string(dir), s.ContainerPath())
	target, err := os.Readlink(path)
	switch {
	case err != nil: // it is mounted there
		return path
	case filepath.IsAbs(target):
		return filepath.Clean(target)
	}
	return filepath.Join(string(dir), target)
}

// ChownStorage gives the directories of a task's storage, but not their contents, to their
// users. It makes empty ones as private as the sandbox. It must not be called while the task
// runs, because its processes may have chosen another owner. It skips volumes that have vanished.
func ChownStorage(dir task.Dir, l *task.Launch) error {
	mode := fs.FileMode(0o700)
	if slices.ContainsFunc(l.Task.Processes, func(p task.Process) bool { return p.User != "" && p.User != l.User }) || len(l.Images) > 1 {
		mode = 0o711
	}
	for _, s := range l.Task.Storage {
		if RecordedIdentity(dir, s) != "" && HasVanished(dir, s) {
			continue
		}
		path := filepath.Join(string(dir), s.ContainerPath())
		v := readVolume(dir, s, l)
		owner, err := v.directoryOwner(dir, l, s)
		if err == nil && !v.keepsChown(l, s, owner) {
			err = giveDirectory(path+"/", owner, l)
		}
		if err == nil && len(v.files) == 0 && unix.Access(path+"/lost+found", unix.F_OK) != nil {
			err = os.Chmod(path, mode)
		}
		hasSubordinateOwner := os.Geteuid() != 0 && errors.Is(err, fs.ErrPermission)
		if err != nil && !hasSubordinateOwner {
			return fmt.Errorf("prepare storage %s: %w", s.Name, err)
		}
	}
	return nil
}

// giveDirectory changes the owner of a volume's directory, if this process may, and records that.
func giveDirectory(path string, owner User, l *task.Launch) error {
	_ = unix.Removexattr(path, userns.OwnerAttribute) // it may have none
	if os.Geteuid() != 0 {
		return nil
	}
	if !l.Task.PrivateUsers() { // otherwise the first process does, because it knows the IDs of the task
		userns.RecordOwner(path, owner.UID)
	}
	return os.Chown(path, owner.UID, owner.GID)
}

// StorageMounts returns the volumes that give an isolated process the task's storage: in the
// sandbox and, if the process has its own root file system, at each Path.
func StorageMounts(dir task.Dir, t *task.Task, ownRoot bool) (volumes []task.Volume) {
	for _, s := range t.Storage {
		source := filepath.Join(string(dir), s.ContainerPath())
		volumes = append(volumes, task.Volume{Source: source, Target: filepath.Join(dir.Sandbox(), s.Name)})
		if ownRoot && s.Path != "" {
			volumes = append(volumes, task.Volume{Source: source, Target: s.Path})
		}
	}
	return volumes
}
