//go:build linux

package image

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"

	"golang.org/x/sys/unix"

	"github.com/dewarhq/dewar/sandbox/userns"
)

// Use locks an image for a run, by the path of its description. It is not removed while the returned
// file is open, in whatever process.
func Use(path string) (Image, *os.File, error) {
	lock, err := flock(path, unix.LOCK_SH)
	if err == nil && !named(lock, path) {
		err = errors.Join(fs.ErrNotExist, lock.Close())
	}
	if errors.Is(err, fs.ErrNotExist) {
		return Image{}, nil, errors.New("its image was removed: pull it with dewar image pull, and start the task anew")
	}
	if err != nil {
		return Image{}, nil, err
	}
	i, err := read(path)
	if err != nil {
		return Image{}, nil, errors.Join(err, lock.Close())
	}
	return i, lock, nil
}

// Join shows the image at an existing directory, as a mount in the caller's namespace. What is
// written there goes into the directory own, and is seen by the next Join with it. If overlayfs cannot
// write there, the image is copied once. The working directory of the caller must not be in use by
// other threads. With nil for o, the owners in the image are users of the machine.
func (i *Image) Join(at, own string, o *Owners) error {
	if err := os.MkdirAll(own, 0o700); err != nil {
		return fmt.Errorf("make a place for what the run writes: %w", err)
	}
	whole, files, work := filepath.Join(own, "whole"), filepath.Join(own, "files"), filepath.Join(own, "work")
	if _, err := os.Lstat(whole); err == nil {
		return bind(whole, at)
	}
	for dir, mode := range map[string]fs.FileMode{files: 0o755, work: 0o700} {
		if err := os.Mkdir(dir, mode); err != nil && !errors.Is(err, fs.ErrExist) {
			return fmt.Errorf("make a place for what the run writes: %w", err)
		}
	}
	layers, err := i.layersOf(o, filepath.Join(own, "layers"))
	if err != nil {
		return err
	}
	if o != nil { // files is the root directory
		if err := os.Chown(files, outside(o.UIDs, 0), outside(o.GIDs, 0)); err != nil {
			return fmt.Errorf("give / to the task's root: %w", err)
		}
	}
	err = overlay(at, layers, i.Layers, files, work)
	if err == nil || !noOverlay(err) {
		return err
	}
	from := filepath.Join(layers, i.Layers[0])
	if len(i.Layers) > 1 {
		if err := overlay(at, layers, i.Layers, "", ""); err != nil {
			return err
		}
		from = at
	}
	err = copyWhole(from, whole)
	if from == at {
		err = errors.Join(err, unix.Unmount(at, unix.MNT_DETACH))
	}
	if err != nil {
		return err
	}
	return bind(whole, at)
}

// copyWhole copies a directory, which gets its name when all of it is there.
func copyWhole(from, to string) error {
	part := to + partEnd
	if err := errors.Join(os.RemoveAll(part), os.Mkdir(part, 0o755)); err != nil {
		return fmt.Errorf("copy the image: %w", err)
	}
	if err := copyTree(from, part); err != nil {
		return err
	}
	return os.Rename(part, to)
}

func bind(from, to string) error {
	if err := unix.Mount(from, to, "", unix.MS_BIND, ""); err != nil {
		return fmt.Errorf("bind the image: %w", err)
	}
	return nil
}

// noOverlay reports whether an error of overlay means that this kernel or file system cannot do it.
func noOverlay(err error) bool {
	return errors.Is(err, unix.EINVAL) || errors.Is(err, unix.ENODEV) || errors.Is(err, unix.EPERM) || errors.Is(err, unix.EOPNOTSUPP)
}

// overlay mounts layers, the topmost first, at a directory; without files read-only. Their names are
// relative, because mount(2) takes 4095 bytes for all.
func overlay(at, layers string, names []string, files, work string) error {
	before, err := os.Open(".")
	if err != nil {
		return fmt.Errorf("join the layers: %w", err)
	}
	defer before.Close()
	if err := unix.Chdir(layers); err != nil {
		return fmt.Errorf("join the layers: %w", err)
	}
	escape := strings.NewReplacer(`\`, `\\`, `,`, `\,`, `:`, `\:`)
	options := "lowerdir=" + strings.Join(names, ":")
	if files != "" {
		options += ",upperdir=" + escape.Replace(files) + ",workdir=" + escape.Replace(work)
	}
	// A machine may have these on. Then a layer would need what is below it in ways that are only
	// valid for one mount.
	if userns.Nested() { // since kernel 5.11; it turns the other two off
		options += ",userxattr,index=off"
	} else if _, err := os.Lstat("/sys/module/overlay/parameters/metacopy"); err == nil {
		options += ",metacopy=off,redirect_dir=off,index=off"
	}
	err = unix.Mount("overlay", at, "overlay", 0, options)
	if err != nil {
		err = fmt.Errorf("join %d layers with overlayfs: %w", len(names), err)
	}
	return errors.Join(err, unix.Fchdir(int(before.Fd())))
}

// openJoined opens a view of layers whose changes get into files. The mount has no place in the
// machine's tree and ends when the file is closed, so a death leaves none.
func openJoined(layers string, names []string, files, work string) (*os.File, error) {
	type result struct {
		at  *os.File
		err error
	}
	done := make(chan result)
	go func() {
		runtime.LockOSThread() // and never unlocked: the thread ends, and its namespace with it
		var at *os.File
		err := unix.Unshare(unix.CLONE_NEWNS)
		if err == nil {
			err = unix.Mount("", "/", "", unix.MS_REC|unix.MS_PRIVATE, "")
		}
		if err != nil {
			err = fmt.Errorf("make a mount namespace: %w", err)
		} else if err = overlay(work, layers, names, files, work); err == nil {
			at, err = os.Open(work)
		}
		done <- result{at, err}
	}()
	r := <-done
	return r.at, r.err
}

// copyTree copies all that is in a directory, with owners, attributes, links and holes.
func copyTree(from, to string) error {
	runtime.LockOSThread() // the parent-death signal comes when this thread ends
	defer runtime.UnlockOSThread()
	cmd := exec.Command("/bin/cp", "-a", "--reflink=auto", from+"/.", to) // dewar-container has no PATH
	cmd.SysProcAttr = &unix.SysProcAttr{Pdeathsig: unix.SIGKILL}
	out, err := cmd.CombinedOutput()
	if err != nil {
		return fmt.Errorf("copy %s: %w: %s", from, err, strings.TrimSpace(string(out)))
	}
	return nil
}
