package executor

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"

	"golang.org/x/sys/unix"

	"github.com/dewarhq/dewar/executor/session"
	"github.com/dewarhq/dewar/executor/taskinfo"
	"github.com/dewarhq/dewar/sandbox"
)

// identifyStorage sets the identities in req.Storage to those that the directories have now. It returns
// a rejection if a task that is not resumed must not start with them, and otherwise nil.
func (e *executor) identifyStorage(req *taskinfo.Request, resumed bool) session.Event {
	dir := e.Supervisor.Dir
	for i := range req.Storage {
		v := &req.Storage[i]
		known := cmp.Or(sandbox.RecordedIdentity(dir, v.Entry), v.Identity)
		identity, err := sandbox.IdentifyVolume(dir, v.Entry, known)
		switch vanished, ok := errors.AsType[*sandbox.VanishedError](err); {
		case err == nil:
			v.Identity = identity
		case resumed: // its supervisor starts no further process
			v.Identity = known
		case ok:
			message := formatSentence(errors.New("volume " + v.ID + " has vanished: " + vanished.Problem))
			return session.TaskInvalid{Message: message, HostFault: true, Vanished: map[string]string{v.ID: vanished.Problem}}
		default:
			return session.TaskInvalid{Message: formatSentence(fmt.Errorf("check storage %s: %w", v.Entry.Name, err)), HostFault: true}
		}
		if err := sandbox.RecordIdentity(dir, v.Entry, v.Identity); err != nil {
			e.log("%v", err)
		}
	}
	return nil
}

// linkVolumes creates a symbolic link in the task's sandbox for each persistent volume. The
// volumes stay where the agent put them, because the agent expects them there. It must be
// called before the sandbox is chowned to the task's user.
func (e *executor) linkVolumes(req *taskinfo.Request) error {
	if err := sandbox.AttachStorage(e.Supervisor.Dir, &req.Launch); err != nil {
		return err
	}
	if len(req.Volumes) == 0 {
		return nil
	}
	dir, err := os.OpenRoot(string(e.Supervisor.Dir))
	if err != nil {
		return fmt.Errorf("open the task's directory: %w", err)
	}
	defer dir.Close()
	sandboxDir := filepath.Base(e.Supervisor.Dir.Sandbox())
	if err := dir.Mkdir(sandboxDir, 0o700); err != nil && !errors.Is(err, fs.ErrExist) {
		return fmt.Errorf("create the sandbox: %w", err)
	}
	for _, v := range req.Volumes {
		target, link := "../"+v.Name, sandboxDir+"/"+v.Name
		if _, err := dir.Lstat(v.Name); err != nil {
			if _, statErr := dir.Lstat(link); statErr == nil { // moved by an older shim
				continue
			}
			return fmt.Errorf("the agent did not provide persistent volume %s: %w", v.Name, err)
		}
		if err := e.chownVolume(&v, req.Launch.User); err != nil {
			return fmt.Errorf("change the owner of persistent volume %s: %w", v.Name, err)
		}
		if req.HasRootFS() { // the volume will be mounted there
			if err := dir.Remove(link); err != nil && !errors.Is(err, fs.ErrNotExist) {
				return fmt.Errorf("clear the mount point of persistent volume %s: %w", v.Name, err)
			}
			continue
		}
		err := dir.Symlink(target, link)
		if found, _ := dir.Readlink(link); errors.Is(err, fs.ErrExist) && found != target {
			return fmt.Errorf("persistent volume %s has the same name as a fetched file; rename one of them", v.Name)
		}
		if err != nil && !errors.Is(err, fs.ErrExist) {
			return fmt.Errorf("link persistent volume %s into the sandbox: %w", v.Name, err)
		}
	}
	return nil
}

// chownVolume makes the task's user the owner of a volume, but not of its contents. The agent
// does the same for the executor's user. A symbolic link that the agent did not create is left
// alone, because it could point anywhere.
func (e *executor) chownVolume(v *taskinfo.Volume, username string) error {
	user, err := sandbox.LookupUser(username)
	if err != nil || os.Geteuid() != 0 || user.UID == 0 {
		return err
	}
	path := filepath.Join(string(e.Supervisor.Dir), v.Name)
	if _, err := os.Readlink(path); err == nil { // otherwise it is mounted there
		if path, err = filepath.EvalSymlinks(path); err != nil {
			return err
		}
		if filepath.Base(path) != v.ID && path != v.Disk {
			e.log("not changing the owner of persistent volume %s, which is a link to %s", v.Name, path)
			return nil
		}
	}
	fd, err := unix.Open(path, unix.O_RDONLY|unix.O_DIRECTORY|unix.O_NOFOLLOW|unix.O_CLOEXEC, 0)
	if err != nil {
		return &fs.PathError{Op: "open", Path: path, Err: err}
	}
	defer unix.Close(fd)
	return os.NewSyscallError("fchown", syscall.Fchown(fd, user.UID, user.GID))
}
