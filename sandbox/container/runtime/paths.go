//go:build linux && cgo

package runtime

import (
	"errors"
	"fmt"
	"os"
	"strconv"
	"strings"

	"github.com/cyphar/filepath-securejoin/pathrs-lite"
	"golang.org/x/sys/unix"
)

// maxSymlinks is the kernel's limit on the number of symlinks in one path.
const maxSymlinks = 40

// openSource opens a host path named in a task file. It follows only symlinks owned by root, so
// that no user can redirect it.
func openSource(path string) (*os.File, error) {
	fd, err := unix.Open("/", unix.O_PATH|unix.O_DIRECTORY|unix.O_CLOEXEC, 0)
	if err != nil {
		return nil, fmt.Errorf("open /: %w", err)
	}
	parts, links := strings.Split(path, "/"), 0
	for len(parts) > 0 {
		part := parts[0]
		parts = parts[1:]
		if part == "" || part == "." {
			continue
		}
		next, target, err := openComponent(fd, part)
		if err == nil && target != "" {
			links++
			parts = append(strings.Split(target, "/"), parts...)
			switch {
			case links > maxSymlinks:
				err = unix.ELOOP
			case strings.HasPrefix(target, "/"):
				next, err = unix.Open("/", unix.O_PATH|unix.O_DIRECTORY|unix.O_CLOEXEC, 0)
			default:
				next, err = unix.Dup(fd)
			}
		}
		unix.Close(fd)
		if err != nil {
			return nil, fmt.Errorf("open %s: %s: %w", path, part, err)
		}
		fd = next
	}
	return os.NewFile(uintptr(fd), path), nil
}

var errUntrustedSymlink = errors.New("symlink is not owned by root and is not followed")

// openComponent opens one path component. For a symlink it returns the target instead.
func openComponent(dir int, name string) (fd int, target string, err error) {
	fd, err = unix.Openat(dir, name, unix.O_PATH|unix.O_NOFOLLOW|unix.O_CLOEXEC, 0)
	if err != nil {
		return -1, "", err
	}
	var st unix.Stat_t
	if err := unix.Fstat(fd, &st); err != nil {
		unix.Close(fd)
		return -1, "", err
	}
	if st.Mode&unix.S_IFMT != unix.S_IFLNK {
		return fd, "", nil
	}
	defer unix.Close(fd)
	if st.Uid != 0 && !inOuter() { // in the outer namespace root's symlinks look like any other, and lead only where the user has access
		return -1, "", errUntrustedSymlink
	}
	buf := make([]byte, 4096)
	n, err := unix.Readlinkat(fd, "", buf)
	if err != nil {
		return -1, "", err
	}
	return -1, string(buf[:n]), nil
}

// openBelow opens a directory without following any link.
func openBelow(dir string, names ...string) (*os.File, error) {
	current, err := os.OpenFile(dir, unix.O_PATH|unix.O_DIRECTORY, 0)
	if err != nil {
		return nil, fmt.Errorf("open %s: %w", dir, err)
	}
	for _, name := range names {
		fd, err := unix.Openat(int(current.Fd()), name, unix.O_PATH|unix.O_DIRECTORY|unix.O_NOFOLLOW|unix.O_CLOEXEC, 0)
		path := current.Name() + "/" + name
		current.Close()
		if err != nil {
			return nil, fmt.Errorf("open directory %s without following symlinks: %w", path, err)
		}
		current = os.NewFile(uintptr(fd), path)
	}
	return current, nil
}

// openTarget opens a path inside root and resolves symlinks relative to root. If create is set,
// it creates a missing path as a directory or an empty file.
func openTarget(root, path string, create, dir bool) (*os.File, error) {
	f, err := pathrs.OpenInRoot(root, path)
	if err == nil || !create || !errors.Is(err, os.ErrNotExist) {
		return f, err
	}
	dirPath := path
	if !dir {
		dirPath = parentOf(path)
	}
	if err := pathrs.MkdirAll(root, dirPath, 0o755); err != nil {
		return nil, err
	}
	if !dir {
		if err := createFile(root, dirPath, path[strings.LastIndexByte(path, '/')+1:]); err != nil {
			return nil, err
		}
	}
	return pathrs.OpenInRoot(root, path)
}

// openInSandbox opens a path below the sandbox and creates what is missing. It follows
// no symbolic links, because the user may have created links that lead elsewhere.
func openInSandbox(root, sandbox, path string, dir bool) (*os.File, error) {
	current, err := pathrs.OpenInRoot(root, sandbox)
	if err != nil {
		return nil, err
	}
	names := strings.Split(strings.TrimPrefix(path, sandbox+"/"), "/")
	for i, name := range names {
		if dir || i < len(names)-1 {
			err = unix.Mkdirat(int(current.Fd()), name, 0o755)
		} else {
			err = unix.Mknodat(int(current.Fd()), name, unix.S_IFREG|0o644, 0)
		}
		var next int
		if err == nil || errors.Is(err, unix.EEXIST) {
			var target string
			if next, target, err = openComponent(int(current.Fd()), name); target != "" {
				err = errSandboxSymlink
			}
		}
		current.Close()
		if err != nil {
			return nil, fmt.Errorf("%s: %w", name, err)
		}
		current = os.NewFile(uintptr(next), path)
	}
	return current, nil
}

var errSandboxSymlink = errors.New("symlinks in the sandbox are not followed")

func parentOf(path string) string { return path[:strings.LastIndexByte(path, '/')+1] }

func createFile(root, dir, name string) error {
	parent, err := pathrs.OpenInRoot(root, dir)
	if err != nil {
		return err
	}
	defer parent.Close()
	fd, err := unix.Openat(int(parent.Fd()), name, unix.O_CREAT|unix.O_EXCL|unix.O_NOFOLLOW|unix.O_CLOEXEC, 0o644)
	if err != nil {
		return err
	}
	return unix.Close(fd)
}

// procPath returns a path that refers to exactly the file that f has open.
func procPath(f *os.File) string { return "/proc/self/fd/" + strconv.Itoa(int(f.Fd())) }
