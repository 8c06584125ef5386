//go:build linux

package userns

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"sync"
	"syscall"

	"golang.org/x/sys/unix"
)

// New creates a user namespace, which exists as long as the file is open or the namespace is in
// use. The caller must be root in its own namespace.
func New(uids, gids []Extent) (*os.File, error) {
	return createNamespace(func(pid int) error {
		for name, extents := range map[string][]Extent{"uid_map": uids, "gid_map": gids} {
			if err := os.WriteFile(fmt.Sprintf("/proc/%d/%s", pid, name), []byte(formatExtents(extents)), 0); err != nil {
				return fmt.Errorf("map IDs %v: %w; if this host is a container with a limited ID range, %s, or set users: host", extents, err, movePoolAdvice)
			}
		}
		return nil
	})
}

// createNamespace creates a user namespace through a child process, because a multithreaded
// process cannot do so itself.
func createNamespace(mapIDs func(pid int) error) (*os.File, error) {
	cmd := gatedCommand()
	cmd.Env = []string{}
	gate, err := startGated(cmd, mapIDs)
	if err != nil {
		return nil, err
	}
	defer abortGated(cmd, gate)
	return os.Open(fmt.Sprintf("/proc/%d/ns/user", cmd.Process.Pid))
}

// gatedCommand returns a command that starts in a new user namespace and waits for a line on a
// pipe before it executes argv, because only a program executed after the IDs are mapped has
// capabilities. The command exits if the caller dies first.
func gatedCommand(argv ...string) *exec.Cmd {
	cmd := exec.Command("/bin/sh", append([]string{"-c", `read -r _ <&3 && exec "$@" 3<&-`, "sh"}, argv...)...)
	cmd.SysProcAttr = &syscall.SysProcAttr{Cloneflags: unix.CLONE_NEWUSER}
	return cmd
}

// startGated starts a gated command, maps its IDs, and returns the write end of its pipe.
func startGated(cmd *exec.Cmd, mapIDs func(pid int) error) (*os.File, error) {
	readEnd, gate, err := os.Pipe()
	if err != nil {
		return nil, fmt.Errorf("create a user namespace: %w", err)
	}
	defer readEnd.Close()
	cmd.ExtraFiles = []*os.File{readEnd}
	if err := cmd.Start(); err != nil {
		gate.Close()
		return nil, fmt.Errorf("create a user namespace: %w; set sysctl user.max_user_namespaces above 0, and for unprivileged users kernel.unprivileged_userns_clone to 1", err)
	}
	if err := mapIDs(cmd.Process.Pid); err != nil {
		abortGated(cmd, gate)
		return nil, err
	}
	return gate, nil
}

func abortGated(cmd *exec.Cmd, gate *os.File) {
	gate.Close()
	_ = cmd.Wait() // expected to fail, because it read no line
}

// Nested reports whether this process is outside the initial user namespace.
var Nested = sync.OnceValue(func() bool {
	data, err := os.ReadFile("/proc/self/uid_map")
	return err == nil && strings.Join(strings.Fields(string(data)), " ") != "0 0 4294967295"
})

// openIDMappedMount returns a detached ID-mapped mount of path, including submounts if flags is
// AT_RECURSIVE. ID-mapped mounts require kernel 5.12, file system support, and root.
func openIDMappedMount(path string, ns *os.File, flags uint) (*os.File, error) {
	fd, err := unix.OpenTree(unix.AT_FDCWD, path, unix.OPEN_TREE_CLONE|unix.OPEN_TREE_CLOEXEC|flags)
	if err == nil {
		attr := unix.MountAttr{Attr_set: unix.MOUNT_ATTR_IDMAP, Userns_fd: uint64(ns.Fd())}
		if err = unix.MountSetattr(fd, "", unix.AT_EMPTY_PATH|flags, &attr); err == nil {
			return os.NewFile(uintptr(fd), path), nil
		}
		unix.Close(fd)
	}
	if err == unix.EINVAL || err == unix.EPERM {
		err = errors.ErrUnsupported
	}
	return nil, fmt.Errorf("map the owners of %s: %w", path, err)
}

// Bind recursively mounts src at dst, interpreting on-disk owners as IDs inside the namespace.
// The error is errors.ErrUnsupported if ID-mapped mounts are unavailable.
func Bind(src, dst string, ns *os.File) error {
	mount, err := openIDMappedMount(src, ns, unix.AT_RECURSIVE)
	if err != nil {
		return err
	}
	defer mount.Close()
	if err := unix.MoveMount(int(mount.Fd()), "", unix.AT_FDCWD, dst, unix.MOVE_MOUNT_F_EMPTY_PATH); err != nil {
		return fmt.Errorf("mount %s with mapped owners: %w", src, err)
	}
	return nil
}

// MapsLayers reports whether overlayfs supports ID-mapped layers on the file system of path. It
// relies on the kernel version, because probing overlayfs would require a mount namespace.
func MapsLayers(path string) (bool, error) {
	var name unix.Utsname
	var major, minor int
	err := unix.Uname(&name)
	if err == nil {
		_, err = fmt.Sscanf(unix.ByteSliceToString(name.Release[:]), "%d.%d", &major, &minor)
	}
	if err != nil {
		return false, fmt.Errorf("read the kernel version: %w", err)
	}
	mapped, err := MapsMounts(path)
	hasOverlaySupport := major > 5 || (major == 5 && minor >= 19)
	return mapped && hasOverlaySupport, err
}

// MapsMounts reports whether the kernel and the file system of path support ID-mapped mounts. The
// caller must be root.
func MapsMounts(path string) (bool, error) {
	root := []Extent{{Count: 1}}
	ns, err := New(root, root)
	if err != nil {
		return false, err
	}
	defer ns.Close()
	mount, err := openIDMappedMount(path, ns, 0)
	if errors.Is(err, errors.ErrUnsupported) {
		return false, nil
	}
	if err != nil {
		return false, err
	}
	return true, mount.Close()
}
