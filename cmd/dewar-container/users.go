//go:build linux && cgo

package main

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"unsafe"

	"github.com/opencontainers/runc/libcontainer/configs"
	"golang.org/x/sys/unix"

	"github.com/dewarhq/dewar/sandbox/image"
	"github.com/dewarhq/dewar/sandbox/userns"
)

// publicRoot is where libcontainer finds the tree of a task with private users. Its init is
// no user of the machine, and cannot reach the stage. /dev/pts exists on every machine,
// and nothing needs it in our mount namespace once the tree is composed.
const publicRoot = "/dev/pts/root"

// finalRoot returns the path of the tree for libcontainer.
func (s *stage) finalRoot() string {
	if s.w.Users != nil {
		return publicRoot
	}
	return s.root()
}

// makeFinalRoot makes the directory finalRoot.
func (s *stage) makeFinalRoot() error {
	if s.w.Users != nil {
		if err := unix.Mount("tmpfs", filepath.Dir(publicRoot), "tmpfs", closed, "mode=0711,size=4k"); err != nil {
			return fmt.Errorf("mount a tmpfs for %s: %w", publicRoot, err)
		}
	}
	return os.Mkdir(s.finalRoot(), 0o700)
}

// publishRoot mounts the composed tree at finalRoot.
func (s *stage) publishRoot() error {
	if s.w.Users == nil {
		return nil
	}
	if err := s.makeFinalRoot(); err != nil {
		return err
	}
	if err := bind(s.root(), publicRoot); err != nil {
		return fmt.Errorf("bind the task's files to %s: %w", publicRoot, err)
	}
	return nil
}

// makeKernelDirs makes the places of the kernel's file systems in a root of the task's own,
// where its root may not be allowed to.
func (s *stage) makeKernelDirs() error {
	if s.w.Users == nil || !s.ownRoot() {
		return nil
	}
	for _, path := range []string{"/proc", "/sys", "/dev"} {
		dir, err := s.openTarget(path, true, true)
		if err != nil {
			return fmt.Errorf("make %s in the root file system: %w", path, err)
		}
		dir.Close()
	}
	return nil
}

// openTarget opens a path of the tree. What it makes belongs to the task's root.
func (s *stage) openTarget(path string, makeIt, dir bool) (*os.File, error) {
	if s.w.Users == nil || !makeIt {
		return openTarget(s.root(), path, makeIt, dir)
	}
	defer s.createAsRootInside()()
	return openTarget(s.root(), path, makeIt, dir)
}

// createAsRootInside makes the task's root the owner of the files that this thread creates,
// until back is called. The thread keeps its capabilities. In a mount with mapped owners
// our own ids mean nobody, and could create nothing.
func (s *stage) createAsRootInside() (back func()) {
	head := unix.CapUserHeader{Version: unix.LINUX_CAPABILITY_VERSION_3}
	var sets [2]unix.CapUserData
	var death int32
	parent := os.Getppid()
	_, _, errno := unix.Syscall(unix.SYS_PRCTL, unix.PR_GET_PDEATHSIG, uintptr(unsafe.Pointer(&death)), 0)
	if errno != 0 || unix.Capget(&head, &sets[0]) != nil {
		return func() {}
	}
	become := func(uid, gid int) {
		// setfsuid(2) reports no errors, and a thread may always take back what is permitted to it.
		_, _, _ = unix.Setfsgid(gid), unix.Setfsuid(uid), unix.Capset(&head, &sets[0])
	}
	uid, _ := s.w.Users.UIDs.Outside(0)
	gid, _ := s.w.Users.GIDs.Outside(0)
	become(uid, gid)
	return func() {
		become(os.Geteuid(), os.Getegid())
		// A change of ids clears both; libcontainer needs the first to open our files in /proc.
		// These calls fail only for invalid values.
		_ = unix.Prctl(unix.PR_SET_DUMPABLE, 1, 0, 0, 0)
		_ = unix.Prctl(unix.PR_SET_PDEATHSIG, uintptr(death), 0, 0, 0)
		if death != 0 && os.Getppid() != parent {
			os.Exit(exitSystem)
		}
	}
}

// owners returns whom the files of the image belong to; nil: the machine's users.
func (s *stage) owners() *image.Owners {
	switch u := s.w.Users; {
	case u == nil:
		return nil
	case u.MapLayers:
		return &image.Owners{Map: u.Map, Namespace: s.users}
	default:
		return &image.Owners{Map: u.Map}
	}
}

// lasting returns a volume as the task is to see it, and closes src if that is another file.
// A volume outlasts the task, so the task's range must not get onto its disk. Where owners
// cannot be mapped it is used as it is; so is that of an ordinary user, whose range is
// always the same.
func (s *stage) lasting(src *os.File) (*os.File, error) {
	u := s.w.Users
	if u == nil || inOuter() {
		return src, nil
	}
	var err error
	if u.OnDisk == 0 {
		s.onDisk = s.users
	} else if swapped := userns.Swapped(u.OnDisk, u.UIDs.First); s.onDisk == nil {
		if s.onDisk, err = userns.New(swapped, swapped); err != nil {
			return nil, err
		}
	}
	info, err := src.Stat()
	if err != nil {
		return nil, err
	}
	place, err := s.newPlace(info.IsDir())
	if err != nil {
		return nil, err
	}
	if err := userns.Bind(procPath(src), place, s.onDisk); errors.Is(err, errors.ErrUnsupported) {
		return src, nil
	} else if err != nil {
		return nil, err
	}
	defer src.Close()
	fd, err := unix.Open(place, unix.O_PATH|unix.O_CLOEXEC, 0)
	return os.NewFile(uintptr(fd), src.Name()), err
}

// newPlace makes an empty directory or file on the stage.
func (s *stage) newPlace(dir bool) (place string, err error) {
	s.next++
	place = filepath.Join(s.dir, fmt.Sprint(s.next))
	if dir {
		err = os.Mkdir(place, 0o700)
	} else {
		err = os.WriteFile(place, nil, 0o600)
	}
	if err != nil {
		return "", fmt.Errorf("make a place on the stage: %w", err)
	}
	return place, nil
}

func idMap(m userns.IDs) (all []configs.IDMap) {
	for _, e := range m.Extents() {
		all = append(all, configs.IDMap{ContainerID: int64(e.Inside), HostID: int64(e.Outside), Size: int64(e.Count)})
	}
	return all
}
