package main

import (
	"errors"
	"fmt"
	"os"
	"slices"

	"golang.org/x/sys/unix"
)

// mount holds the arguments of mount(2). A missing target directory is created.
type mount struct {
	source, target, fsType string
	flags                  uintptr
	options                string
}

func (m mount) apply() error {
	if err := os.MkdirAll(m.target, 0o755); err != nil {
		return fmt.Errorf("mount %s: %w", m.target, err)
	}
	if err := unix.Mount(m.source, m.target, m.fsType, m.flags, m.options); err != nil {
		return fmt.Errorf("mount %s of type %s (%s): %w", m.target, m.fsType, m.options, err)
	}
	return nil
}

const restrictedFlags = unix.MS_NOSUID | unix.MS_NODEV | unix.MS_NOEXEC

// The root is either an overlay on the host's root, or a disk with the host's root mounted
// read-only below it.
var (
	overlayRoot = []mount{
		{rootTag, "/lower", "virtiofs", unix.MS_RDONLY, ""},
		{"tmpfs", "/rw", "tmpfs", 0, "mode=755,size=80%"},
		{"overlay", "/new", "overlay", 0, "lowerdir=/lower,upperdir=/rw/upper,workdir=/rw/work"},
	}
	diskRoot = []mount{
		{"/dev/vda", "/new", "ext4", 0, ""},
		{rootTag, "/new" + hostRoot, "virtiofs", unix.MS_RDONLY, ""},
	}
)

// enterRoot makes the job's root the root of this process.
func enterRoot(j job) error {
	root := overlayRoot
	if j.OwnDisk {
		root = diskRoot
	}
	mounts := append(slices.Clone(root), []mount{
		{"proc", "/new/proc", "proc", restrictedFlags, ""},
		{"sysfs", "/new/sys", "sysfs", restrictedFlags, ""},
		{"devtmpfs", "/new/dev", "devtmpfs", unix.MS_NOSUID, ""},
		{"devpts", "/new/dev/pts", "devpts", unix.MS_NOSUID | unix.MS_NOEXEC, "gid=5,mode=620,ptmxmode=666"},
		{"tmpfs", "/new/dev/shm", "tmpfs", unix.MS_NOSUID | unix.MS_NODEV, "mode=1777"},
		{"tmpfs", "/new/run", "tmpfs", unix.MS_NOSUID | unix.MS_NODEV, "mode=755"},
	}...)
	for i, d := range j.Disks {
		mounts = append(mounts, mount{fmt.Sprintf("/dev/vd%c", 'a'+i), "/new" + d.Dir, d.Type, 0, "prjquota"})
	}
	for _, m := range mounts {
		if m.fsType == "overlay" {
			for _, dir := range []string{"/rw/upper", "/rw/work"} {
				if err := os.Mkdir(dir, 0o755); err != nil {
					return err
				}
			}
		}
		if err := m.apply(); err != nil {
			return err
		}
	}
	for link, target := range map[string]string{"fd": "/proc/self/fd", "stdin": "/proc/self/fd/0", "stdout": "/proc/self/fd/1", "stderr": "/proc/self/fd/2"} {
		if err := os.Symlink(target, "/new/dev/"+link); err != nil && !errors.Is(err, os.ErrExist) {
			return err
		}
	}
	for _, dir := range []string{"/new/run/lock", "/new/tmp"} {
		if err := os.MkdirAll(dir, 0o755); err != nil {
			return err
		}
		if err := unix.Chmod(dir, 0o1777); err != nil {
			return fmt.Errorf("chmod %s: %w", dir, err)
		}
	}
	return switchRoot("/new")
}

// switchRoot moves dir to /, for this process and its descendants.
func switchRoot(dir string) error {
	if err := os.Chdir(dir); err != nil {
		return err
	}
	if err := unix.Mount(".", "/", "", unix.MS_MOVE, ""); err != nil {
		return fmt.Errorf("move %s to /: %w", dir, err)
	}
	if err := unix.Chroot("."); err != nil {
		return fmt.Errorf("enter %s: %w", dir, err)
	}
	return os.Chdir("/")
}
