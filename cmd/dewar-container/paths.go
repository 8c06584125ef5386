//go:build linux && cgo

package main

import (
	"errors"
	"fmt"
	"os"
	"strconv"
	"strings"

	"github.com/cyphar/filepath-securejoin/pathrs-lite"
	"golang.org/x/sys/unix"
)

// mostLinks is the greatest number of symbolic links in one path, as in the kernel.
const mostLinks = 40

// openSource opens a path of the machine that a task names. It follows a symbolic link
// only if root owns it, so that no user can redirect it.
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
		next, target, err := step(fd, part)
		if err == nil && target != "" {
			if links++; links > mostLinks {
				err = unix.ELOOP
			}
			parts = append(strings.Split(target, "/"), parts...)
			if strings.HasPrefix(target, "/") {
				next, err = unix.Open("/", unix.O_PATH|unix.O_DIRECTORY|unix.O_CLOEXEC, 0)
			} else {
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

var errPlanted = errors.New("it is a link that is not root's, and is not followed")

// step opens the next name of a path. If that is a symbolic link, it returns the
// link's target instead.
func step(dir int, name string) (fd int, target string, err error) {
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
	if st.Uid != 0 && !inOuter() { // there root's links cannot be told from others, and lead only where the user may go
		return -1, "", errPlanted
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
	at, err := os.OpenFile(dir, unix.O_PATH|unix.O_DIRECTORY, 0)
	if err != nil {
		return nil, fmt.Errorf("open %s: %w", dir, err)
	}
	for _, name := range names {
		fd, err := unix.Openat(int(at.Fd()), name, unix.O_PATH|unix.O_DIRECTORY|unix.O_NOFOLLOW|unix.O_CLOEXEC, 0)
		path := at.Name() + "/" + name
		at.Close()
		if err != nil {
			return nil, fmt.Errorf("open %s, a directory and no link: %w", path, err)
		}
		at = os.NewFile(uintptr(fd), path)
	}
	return at, nil
}

// openTarget opens a path inside root and resolves symbolic links relative to root.
// With makeIt it creates a missing path, as a directory or an empty file.
func openTarget(root, path string, makeIt, dir bool) (*os.File, error) {
	f, err := pathrs.OpenInRoot(root, path)
	if err == nil || !makeIt || !errors.Is(err, os.ErrNotExist) {
		return f, err
	}
	at := path
	if !dir {
		at = parentOf(path)
	}
	if err := pathrs.MkdirAll(root, at, 0o755); err != nil {
		return nil, err
	}
	if !dir {
		if err := makeFile(root, at, path[strings.LastIndexByte(path, '/')+1:]); err != nil {
			return nil, err
		}
	}
	return pathrs.OpenInRoot(root, path)
}

// openInSandbox opens a path below the sandbox and creates what is missing. It follows
// no symbolic links, because the user may have created links that lead elsewhere.
func openInSandbox(root, sandbox, path string, dir bool) (*os.File, error) {
	at, err := pathrs.OpenInRoot(root, sandbox)
	if err != nil {
		return nil, err
	}
	names := strings.Split(strings.TrimPrefix(path, sandbox+"/"), "/")
	for i, name := range names {
		if dir || i < len(names)-1 {
			err = unix.Mkdirat(int(at.Fd()), name, 0o755)
		} else {
			err = unix.Mknodat(int(at.Fd()), name, unix.S_IFREG|0o644, 0)
		}
		var next int
		if err == nil || errors.Is(err, unix.EEXIST) {
			var target string
			if next, target, err = step(int(at.Fd()), name); target != "" {
				err = errLink
			}
		}
		at.Close()
		if err != nil {
			return nil, fmt.Errorf("%s: %w", name, err)
		}
		at = os.NewFile(uintptr(next), path)
	}
	return at, nil
}

var errLink = errors.New("it is a link, and in the sandbox none is followed")

func parentOf(path string) string { return path[:strings.LastIndexByte(path, '/')+1] }

func makeFile(root, dir, name string) error {
	at, err := pathrs.OpenInRoot(root, dir)
	if err != nil {
		return err
	}
	defer at.Close()
	fd, err := unix.Openat(int(at.Fd()), name, unix.O_CREAT|unix.O_EXCL|unix.O_NOFOLLOW|unix.O_CLOEXEC, 0o644)
	if err != nil {
		return err
	}
	return unix.Close(fd)
}

// procPath returns a path that refers to exactly the file that f has open.
func procPath(f *os.File) string { return "/proc/self/fd/" + strconv.Itoa(int(f.Fd())) }
