package executor

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"

	"golang.org/x/sys/unix"

	"github.com/dewarhq/dewar/executor/taskinfo"
	"github.com/dewarhq/dewar/sandbox"
)

// linkVolumes makes the persistent volumes visible in the task's sandbox, under their names. The volumes
// stay where the agent has put them, because it looks for them there; symbolic links lead to them.
// It must be called before the sandbox is given to the user.
func (b *executor) linkVolumes(o *taskinfo.Request) error {
	if len(o.Volumes) == 0 {
		return nil
	}
	dir, err := os.OpenRoot(string(b.Supervisor.Dir))
	if err != nil {
		return fmt.Errorf("open the task's directory: %w", err)
	}
	defer dir.Close()
	box := filepath.Base(b.Supervisor.Dir.Sandbox())
	if err := dir.Mkdir(box, 0o700); err != nil && !errors.Is(err, fs.ErrExist) {
		return fmt.Errorf("make the sandbox: %w", err)
	}
	for _, v := range o.Volumes {
		to, at := "../"+v.Name, box+"/"+v.Name
		if _, err := dir.Lstat(v.Name); err != nil {
			if _, moved := dir.Lstat(at); moved == nil { // moved by an older shim
				continue
			}
			return fmt.Errorf("find the persistent volume %s, which the agent should have put there: %w", v.Name, err)
		}
		if err := b.hand(&v, o.Launch.User); err != nil {
			return fmt.Errorf("give the persistent volume %s to the task's user: %w", v.Name, err)
		}
		if o.OwnRoot() { // the volume will be mounted there
			if err := dir.Remove(at); err != nil && !errors.Is(err, fs.ErrNotExist) {
				return fmt.Errorf("make room for the persistent volume %s: %w", v.Name, err)
			}
			continue
		}
		err := dir.Symlink(to, at)
		if found, _ := dir.Readlink(at); errors.Is(err, fs.ErrExist) && found != to {
			return fmt.Errorf("show the persistent volume %s in the sandbox: what was fetched has that name: give one of them another", v.Name)
		}
		if err != nil && !errors.Is(err, fs.ErrExist) {
			return fmt.Errorf("show the persistent volume %s in the sandbox: %w", v.Name, err)
		}
	}
	return nil
}

// hand gives a volume, but not its content, to the task's user. The agent does the same, but for
// the executor's user. If the volume is a link that was not made by the agent, it is left alone,
// because it may lead anywhere.
func (b *executor) hand(v *taskinfo.Volume, name string) error {
	user, err := sandbox.LookUp(name)
	if err != nil || os.Geteuid() != 0 || user.UID == 0 {
		return err
	}
	path := filepath.Join(string(b.Supervisor.Dir), v.Name)
	if _, err := os.Readlink(path); err == nil { // otherwise it is mounted there
		if path, err = filepath.EvalSymlinks(path); err != nil {
			return err
		}
		if filepath.Base(path) != v.ID && path != v.Disk {
			b.log("the persistent volume %s leads to %s, and stays whose it is", v.Name, path)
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
