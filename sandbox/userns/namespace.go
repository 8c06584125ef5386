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

// New makes a user namespace, which lasts while the file is open or anything uses it. The caller has
// to be root in its own.
func New(uids, gids []Extent) (*os.File, error) {
	return open(func(pid int) error {
		for name, extents := range map[string][]Extent{"uid_map": uids, "gid_map": gids} {
			if err := os.WriteFile(fmt.Sprintf("/proc/%d/%s", pid, name), []byte(text(extents)), 0); err != nil {
				return fmt.Errorf("map the ids %v: %w; in a container, which has only some, %s, or set users: host", extents, err, movePool)
			}
		}
		return nil
	})
}

// open makes a namespace by way of a child, because a program with threads cannot.
func open(mapIDs func(pid int) error) (*os.File, error) {
	cmd := gated()
	cmd.Env = []string{}
	gate, err := start(cmd, mapIDs)
	if err != nil {
		return nil, err
	}
	defer abort(cmd, gate)
	return os.Open(fmt.Sprintf("/proc/%d/ns/user", cmd.Process.Pid))
}

// gated returns a command for a new namespace that waits for a line before it executes argv: only
// what is executed after its ids are mapped has capabilities. It ends if the caller dies before.
func gated(argv ...string) *exec.Cmd {
	cmd := exec.Command("/bin/sh", append([]string{"-c", `read -r _ <&3 && exec "$@" 3<&-`, "sh"}, argv...)...)
	cmd.SysProcAttr = &syscall.SysProcAttr{Cloneflags: unix.CLONE_NEWUSER}
	return cmd
}

// start starts a gated command, maps its ids, and returns where it expects the line.
func start(cmd *exec.Cmd, mapIDs func(pid int) error) (*os.File, error) {
	theirs, gate, err := os.Pipe()
	if err != nil {
		return nil, fmt.Errorf("make a user namespace: %w", err)
	}
	defer theirs.Close()
	cmd.ExtraFiles = []*os.File{theirs}
	if err := cmd.Start(); err != nil {
		gate.Close()
		return nil, fmt.Errorf("make a user namespace: %w; see sysctl user.max_user_namespaces, and for ordinary users kernel.unprivileged_userns_clone", err)
	}
	if err := mapIDs(cmd.Process.Pid); err != nil {
		abort(cmd, gate)
		return nil, err
	}
	return gate, nil
}

func abort(cmd *exec.Cmd, gate *os.File) {
	gate.Close()
	_ = cmd.Wait() // it fails, having read no line
}

// Nested reports whether this process is in another user namespace than the machine's first.
var Nested = sync.OnceValue(func() bool {
	data, err := os.ReadFile("/proc/self/uid_map")
	return err == nil && strings.Join(strings.Fields(string(data)), " ") != "0 0 4294967295"
})

// mapped returns a mount of a path, with all below it if flags is AT_RECURSIVE, that is attached
// nowhere. Owners cannot be mapped before kernel 5.12, on some file systems, or by ordinary users.
func mapped(path string, ns *os.File, flags uint) (*os.File, error) {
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

// Bind mounts from, with all below it, at to. There an owner on the disk is the id of that number in
// the namespace. The error is errors.ErrUnsupported where owners cannot be mapped.
func Bind(from, to string, ns *os.File) error {
	mount, err := mapped(from, ns, unix.AT_RECURSIVE)
	if err != nil {
		return err
	}
	defer mount.Close()
	if err := unix.MoveMount(int(mount.Fd()), "", unix.AT_FDCWD, to, unix.MOVE_MOUNT_F_EMPTY_PATH); err != nil {
		return fmt.Errorf("mount %s with mapped owners: %w", from, err)
	}
	return nil
}

// MapsLayers reports whether overlayfs can join directories of the file system of path with mapped
// owners. The kernel's release has to tell, because a try would take a mount namespace.
func MapsLayers(path string) (bool, error) {
	var name unix.Utsname
	var major, minor int
	err := unix.Uname(&name)
	if err == nil {
		_, err = fmt.Sscanf(unix.ByteSliceToString(name.Release[:]), "%d.%d", &major, &minor)
	}
	if err != nil {
		return false, fmt.Errorf("read the kernel's release: %w", err)
	}
	root := []Extent{{Count: 1}}
	ns, err := New(root, root)
	if err != nil {
		return false, err
	}
	defer ns.Close()
	if major < 5 || major == 5 && minor < 19 {
		return false, nil
	}
	mount, err := mapped(path, ns, 0)
	if errors.Is(err, errors.ErrUnsupported) {
		return false, nil
	}
	if err != nil {
		return false, err
	}
	return true, mount.Close()
}
