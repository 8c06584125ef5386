//go:build linux && cgo

package main

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	securejoin "github.com/cyphar/filepath-securejoin"
	"github.com/opencontainers/runc/libcontainer/configs"
	"github.com/opencontainers/runc/libcontainer/exeseal"
	"golang.org/x/sys/unix"

	"github.com/dewarhq/dewar/sandbox/container"
	"github.com/dewarhq/dewar/sandbox/image"
	"github.com/dewarhq/dewar/task"
)

// stage is the place where the command's file tree is prepared, in this mount
// namespace. It is a small tmpfs that disappears with the namespace.
//
//	root     the command's /
//	self     this binary, read-only
//	<n>      a mount to be bound into the tree; libcontainer binds those in a /dev that it creates
type stage struct {
	dir                string
	w                  container.Setup
	self               *os.File
	libcontainerMounts []*configs.Mount // mounts that libcontainer makes, in order
	writableMounts     []writableMount
	users, onDisk      *os.File // user namespaces: the task's, and the one that maps its volumes
	next               int
	image              *os.File // locked, so that the image is not removed; nil: there is none
	imageDirs          []string // what the image names as its volumes and working directory
}

// writableMount is a writable path of the task: its place on the stage and its path in the
// tree.
type writableMount struct{ place, target string }

// newStage creates the stage in the run's directory.
func newStage(runDir string, w container.Setup) (*stage, error) {
	s := &stage{dir: filepath.Join(runDir, container.StateName, "stage"), w: w}
	if err := os.MkdirAll(s.dir, 0o700); err != nil {
		return nil, fmt.Errorf("make the stage: %w", err)
	}
	if err := unix.Mount("tmpfs", s.dir, "tmpfs", unix.MS_NODEV, "mode=0700,size=64k"); err != nil {
		return nil, fmt.Errorf("mount the stage: %w", err)
	}
	// Copies of the machine's tree must not contain the stage.
	if err := unix.Mount("", s.dir, "", unix.MS_UNBINDABLE, ""); err != nil {
		return nil, fmt.Errorf("keep the stage out of itself: %w", err)
	}
	return s, s.sealSelf()
}

// sealSelf opens this binary read-only: an isolated process with root's rights can
// reach it as /proc/1/exe (CVE-2019-5736). If the binary's file was replaced since
// this process started, a sealed copy is used, which costs memory.
func (s *stage) sealSelf() error {
	exe, err := os.Readlink("/proc/self/exe")
	if err != nil {
		return fmt.Errorf("find our own program: %w", err)
	}
	if s.self, err = s.bindSelf(exe); err == nil {
		return nil
	}
	if s.self, err = exeseal.CloneSelfExe(s.dir); err != nil {
		return fmt.Errorf("seal our own program: %w", err)
	}
	return nil
}

func (s *stage) bindSelf(exe string) (*os.File, error) {
	path := filepath.Join(s.dir, "self")
	if err := os.WriteFile(path, nil, 0o600); err != nil {
		return nil, err
	}
	// Do not bind /proc/self/exe itself: its mount belongs to the namespace in which
	// this process was started.
	if err := unix.Mount(exe, path, "", unix.MS_BIND, ""); err != nil {
		return nil, err
	}
	if err := unix.Mount("", path, "", unix.MS_BIND|unix.MS_REMOUNT|unix.MS_RDONLY|unix.MS_NOSUID|unix.MS_NODEV, ""); err != nil {
		return nil, err
	}
	self, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	ours, errOurs := os.Stat("/proc/self/exe")
	bound, errBound := self.Stat()
	if errOurs != nil || errBound != nil || !os.SameFile(ours, bound) {
		return nil, errors.Join(errors.New("it has been replaced"), self.Close())
	}
	return self, nil
}

func (s *stage) root() string { return filepath.Join(s.dir, "root") }

// ownRoot reports whether the task has its own root file system.
func (s *stage) ownRoot() bool { return s.w.Isolation.RootFS != "" || s.w.Image != "" }

// compose builds the command's file tree.
func (s *stage) compose() error {
	if err := shutSys(); err != nil {
		return err
	}
	if err := s.composeRoot(); err != nil {
		return err
	}
	if err := s.makeKernelDirs(); err != nil {
		return err
	}
	if s.w.Isolation.Tmp == task.Private {
		tmp, err := openBelow(s.w.TaskDir, "sandbox", ".tmp")
		if err != nil {
			return err
		}
		if err := s.mountAt(tmp, "/tmp", false, true); err != nil {
			return err
		}
	}
	if err := s.composeShm(); err != nil {
		return err
	}
	if err := s.composeNames(); err != nil {
		return err
	}
	if err := s.composeVolumes(false); err != nil {
		return err
	}
	if err := s.makeImageDirs(); err != nil {
		return err
	}
	if err := s.composeSandbox(); err != nil {
		return err
	}
	if err := s.composeVolumes(true); err != nil {
		return err
	}
	return s.composeReadOnly()
}

// composeVolumes mounts the volumes whose target is in the sandbox, or all others.
func (s *stage) composeVolumes(inSandbox bool) error {
	for _, v := range s.w.Isolation.Volumes {
		if s.inSandbox(v.Target) != inSandbox {
			continue
		}
		src, err := openSource(v.Source)
		if err == nil {
			src, err = s.lasting(src)
		}
		if err != nil {
			return fmt.Errorf("volume %s: %w", v.Target, err)
		}
		if err := s.mountAt(src, v.Target, v.ReadOnly, s.ownRoot()); err != nil {
			return fmt.Errorf("volume %s: %w", v.Target, err)
		}
	}
	return nil
}

func (s *stage) sandbox() string { return s.w.TaskDir + "/sandbox" }

// inSandbox reports whether a path is below the task's sandbox.
func (s *stage) inSandbox(path string) bool { return strings.HasPrefix(path, s.sandbox()+"/") }

// composeRoot mounts the root of the tree: the machine's, with everything mounted
// below it, or the task's own.
func (s *stage) composeRoot() error {
	if err := os.Mkdir(s.root(), 0o755); err != nil {
		return fmt.Errorf("make the root's place: %w", err)
	}
	if s.w.Image != "" {
		return s.composeImage()
	}
	from := "/"
	if s.ownRoot() {
		dir, err := rootFS(s.w)
		if err == nil {
			dir, err = s.lasting(dir)
		}
		if err != nil {
			return err
		}
		defer dir.Close()
		from = procPath(dir)
	}
	if err := bind(from, s.root()); err != nil {
		return fmt.Errorf("bind the root file system: %w", err)
	}
	return nil
}

// composeImage mounts the process' image as the root of the tree.
func (s *stage) composeImage() error {
	i, lock, err := image.Use(s.w.Image)
	if err != nil {
		return err
	}
	s.image, s.imageDirs = lock, append(i.Volumes, i.Cwd)
	process, _, _ := strings.Cut(s.w.Run, "/")
	return i.Join(s.root(), filepath.Join(s.w.TaskDir, rootfsDir, process), s.owners())
}

// makeImageDirs makes the directories that the image names and does not have, as Docker does. A
// volume that covers one may not allow that; the command may not need it, and says so if it does.
func (s *stage) makeImageDirs() error {
	for _, path := range s.imageDirs {
		target, err := securejoin.SecureJoin(s.root(), path) // it may be a link to what is missing
		if target = strings.TrimPrefix(target, s.root()); err == nil && target != "" && !s.libcontainers(target) {
			var dir *os.File
			if dir, err = s.openTarget(target, true, true); err == nil {
				err = dir.Close()
			}
		}
		if err != nil && !errors.Is(err, unix.EROFS) && !errors.Is(err, os.ErrPermission) {
			return fmt.Errorf("make the image's directory %s: %w", path, err)
		}
	}
	return nil
}

// mountAt mounts src at a path of the tree and closes it. The path must exist unless
// makeIt is set or it is in the sandbox: nothing else is created on the machine's own
// file systems.
func (s *stage) mountAt(src *os.File, target string, readOnly, makeIt bool) error {
	defer src.Close()
	info, err := src.Stat()
	if err != nil {
		return fmt.Errorf("look at %s: %w", src.Name(), err)
	}
	place, err := s.prepare(src, target, info.IsDir(), readOnly)
	if err != nil {
		return err
	}
	if s.ownRoot() && below(target, "/dev") { // libcontainer creates /dev
		s.libcontainerMounts = append(s.libcontainerMounts, &configs.Mount{Device: "bind", Source: place, Destination: target, Flags: unix.MS_BIND | unix.MS_REC})
		return nil
	}
	var dst *os.File
	if s.inSandbox(target) {
		dst, err = openInSandbox(s.root(), s.sandbox(), target, info.IsDir())
	} else {
		dst, err = s.openTarget(target, makeIt, info.IsDir())
	}
	if err != nil {
		return fmt.Errorf("find the place %s: %w", target, err)
	}
	defer dst.Close()
	if err := bind(place, procPath(dst)); err != nil {
		return fmt.Errorf("bind %s to %s: %w", src.Name(), target, err)
	}
	if !readOnly || s.inSandbox(target) { // the sandbox is mounted again unchanged and would cover the volume
		s.writableMounts = append(s.writableMounts, writableMount{place, target})
	}
	return nil
}

// prepare binds src to a new place on the stage and, if wanted, makes that read-only.
// This must happen before the mount in the tree, where running processes could already
// have moved the target.
func (s *stage) prepare(src *os.File, target string, dir, readOnly bool) (place string, err error) {
	if place, err = s.newPlace(dir); err != nil {
		return "", err
	}
	if err := bind(procPath(src), place); err != nil {
		return "", fmt.Errorf("bind %s for %s: %w", src.Name(), target, err)
	}
	if !readOnly {
		return place, nil
	}
	top, err := os.OpenFile(place, unix.O_PATH, 0)
	if err != nil {
		return "", fmt.Errorf("open %s on the stage: %w", target, err)
	}
	return place, makeReadOnly(top)
}

// bind mounts from at to, with everything mounted below it.
func bind(from, to string) error { return unix.Mount(from, to, "", unix.MS_BIND|unix.MS_REC, "") }

// composeSandbox makes the sandbox and the notify socket available at the paths in the
// environment, even if the task has its own / or /tmp.
func (s *stage) composeSandbox() error {
	box, err := openBelow(s.w.TaskDir, "sandbox")
	if err != nil {
		return err
	}
	if err := s.mountAtOwnPath(box, true); err != nil {
		return err
	}
	path := os.Getenv("NOTIFY_SOCKET")
	if !strings.HasPrefix(path, "/") { // there is none, or it is an abstract socket
		return nil
	}
	socket, err := os.OpenFile(path, unix.O_PATH|unix.O_NOFOLLOW, 0)
	if err != nil {
		return fmt.Errorf("open the notify socket: %w", err)
	}
	return s.mountAtOwnPath(socket, false)
}

// mountAtOwnPath makes src available at its own path on the machine, unless it already is, and
// closes it.
func (s *stage) mountAtOwnPath(src *os.File, dir bool) error {
	there, err := openTarget(s.root(), src.Name(), false, dir)
	if err != nil {
		return s.mountAt(src, src.Name(), false, true)
	}
	defer there.Close()
	if !sameFile(src, there) {
		return s.mountAt(src, src.Name(), false, true)
	}
	defer src.Close()
	place, err := s.prepare(src, src.Name(), dir, false)
	if err != nil {
		return err
	}
	s.writableMounts = append(s.writableMounts, writableMount{place, src.Name()})
	return nil
}

// composeReadOnly makes paths read-only, with everything mounted below them except the
// task's writable paths. libcontainer does this for paths in /proc, /sys and the
// task's own /dev. It also hides paths; here it is only checked that they exist and
// may be hidden.
func (s *stage) composeReadOnly() error {
	for _, path := range s.w.Isolation.Hidden {
		if s.libcontainers(path) {
			continue
		}
		if err := s.mayHide(path); err != nil {
			return fmt.Errorf("hide %s: %w", path, err)
		}
	}
	for _, path := range slices.Sorted(slices.Values(s.w.Isolation.ReadOnly)) { // parents come before what is below them
		if s.libcontainers(path) {
			continue
		}
		if err := s.makePathReadOnly(path); err != nil {
			return fmt.Errorf("make %s read-only: %w", path, err)
		}
	}
	return nil
}

// has reports whether the tree has a path. libcontainer would create it.
func (s *stage) has(path string) bool {
	f, err := openTarget(s.root(), path, false, true)
	return err == nil && f.Close() == nil
}

func (s *stage) libcontainers(path string) bool {
	return below(path, "/proc") || below(path, "/sys") || s.ownRoot() && below(path, "/dev")
}

func below(path, top string) bool { return path == top || strings.HasPrefix(path, top+"/") }

func sameFile(a, b *os.File) bool {
	x, errX := a.Stat()
	y, errY := b.Stat()
	return errX == nil && errY == nil && os.SameFile(x, y)
}
