package safefile

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"syscall"

	"golang.org/x/sys/unix"
)

// Open opens the file at path, which is below dir, for reading. The error is a *fs.PathError, and
// fs.ErrNotExist (errors.Is) if there is no such file.
func Open(dir, path string) (*os.File, error) {
	f, _, err := open(dir, path)
	return f, err
}

// OpenDir opens the directory at path, which is below dir, under the same rules, for OpenIn and
// Names. It does not need permission to list the directory.
func OpenDir(dir, path string) (*os.File, error) {
	f, _, err := walk(dir, path)
	return f, err
}

// OpenDirIf is OpenDir on behalf of another user. The error is fs.ErrPermission (errors.Is) if mayEnter
// refuses one of the directories below dir.
func OpenDirIf(dir, path string, mayEnter func(fs.FileInfo) bool) (*os.File, error) {
	below, err := filepath.Rel(dir, path)
	if err != nil || below == "." || !filepath.IsLocal(below) {
		return OpenDir(dir, path)
	}
	at, err := OpenDir(dir, dir)
	if err != nil {
		return nil, err
	}
	for name := range strings.SplitSeq(below, "/") {
		next, err := openat(at, name, passing)
		if err := errors.Join(err, at.Close()); err != nil {
			return nil, err
		}
		at = next
		if info, err := at.Stat(); err != nil || !mayEnter(info) {
			return nil, errors.Join(&fs.PathError{Op: "open", Path: at.Name(), Err: fs.ErrPermission}, err, at.Close())
		}
	}
	return at, nil
}

// OpenIn opens a file in an open directory.
func OpenIn(dir *os.File, name string) (*os.File, error) {
	// Without O_NONBLOCK, opening a FIFO waits for its other end, and opening some devices has
	// other effects.
	f, err := openat(dir, name, unix.O_NONBLOCK|unix.O_NOCTTY)
	if err != nil {
		return nil, err
	}
	info, err := f.Stat()
	if err == nil && !info.Mode().IsRegular() {
		err = &fs.PathError{Op: "open", Path: f.Name(), Err: fmt.Errorf("it is %s, which is not read", kind(info.Mode()))}
	}
	if err == nil {
		err = notLinked(dir, f, info)
	}
	if err != nil {
		return nil, errors.Join(err, f.Close())
	}
	return f, nil
}

// notLinked refuses a file that the owner of a directory may have linked there to have it read by
// somebody who may read more. The kernel allows such links if fs.protected_hardlinks is 0.
func notLinked(dir, f *os.File, info fs.FileInfo) error {
	if info.Sys().(*syscall.Stat_t).Nlink < 2 {
		return nil
	}
	in, err := dir.Stat()
	if err == nil && Owner(in) != 0 && Owner(in) != Owner(info) {
		err = &fs.PathError{Op: "open", Path: f.Name(), Err: errors.New("it is also elsewhere, and belongs to another user than its directory")}
	}
	return err
}

// Names returns the names of all entries of an open directory.
func Names(dir *os.File) ([]string, error) {
	f, err := openat(dir, ".", unix.O_DIRECTORY)
	if err != nil {
		return nil, err
	}
	names, err := f.Readdirnames(-1)
	return names, errors.Join(err, f.Close())
}

// Read reads the file at path, which is below dir, and returns the uid of dir's owner. A file of
// more than most bytes is refused.
func Read(dir, path string, most int64) (data []byte, owner int, err error) {
	f, owner, err := open(dir, path)
	if err != nil {
		return nil, owner, err
	}
	defer f.Close()
	info, err := f.Stat()
	if err == nil && info.Size() > most {
		err = &fs.PathError{Op: "read", Path: path, Err: fmt.Errorf("it has %d bytes, more than is allowed", info.Size())}
	}
	if err == nil {
		data, err = io.ReadAll(io.LimitReader(f, most)) // the file may have grown
	}
	return data, owner, err
}

// End returns up to most bytes from the end of an open file.
func End(f *os.File, most int64) ([]byte, error) {
	info, err := f.Stat()
	if err != nil {
		return nil, err
	}
	end := make([]byte, min(info.Size(), most))
	n, err := f.ReadAt(end, info.Size()-int64(len(end)))
	if err == io.EOF { // the file was truncated meanwhile
		err = nil
	}
	return end[:n], err
}

// Owner returns the uid of a file's owner.
func Owner(info fs.FileInfo) int { return int(info.Sys().(*syscall.Stat_t).Uid) }

func open(dir, path string) (f *os.File, owner int, err error) {
	in, owner, err := walk(dir, filepath.Dir(path))
	if err != nil {
		return nil, owner, err
	}
	f, err = OpenIn(in, filepath.Base(path))
	return f, owner, errors.Join(err, in.Close())
}

// direct opens an entry below a directory in one call, with the rules of walk. The supervisor reads
// two files for each run, and walk takes three times as many calls. It returns nil if that fails,
// also because the kernel is older than 5.6: then walk has to find out why.
func direct(at *os.File, below string, flags uint64) *os.File {
	how := unix.OpenHow{
		Flags:   flags | unix.O_NOFOLLOW | unix.O_CLOEXEC,
		Resolve: unix.RESOLVE_BENEATH | unix.RESOLVE_NO_SYMLINKS,
	}
	fd, err := unix.Openat2(int(at.Fd()), below, &how)
	if err != nil {
		return nil
	}
	return os.NewFile(uintptr(fd), at.Name()+"/"+below)
}

// passing are the flags to open a directory on the way to a file, which needs no permission to list
// it.
const passing = unix.O_PATH | unix.O_DIRECTORY

// walk opens dir, following links, and then each directory on the way to path, without following
// any. owner is that of dir.
func walk(dir, path string) (at *os.File, owner int, err error) {
	below, err := filepath.Rel(dir, path)
	if err != nil || !filepath.IsLocal(below) {
		return nil, -1, &fs.PathError{Op: "open", Path: path, Err: fmt.Errorf("it is not below %s", dir)}
	}
	if at, err = os.OpenFile(dir, passing, 0); err != nil {
		return nil, -1, err
	}
	info, err := at.Stat()
	if err != nil {
		return nil, -1, errors.Join(err, at.Close())
	}
	if below == "." {
		return at, Owner(info), nil
	}
	if next := direct(at, below, passing); next != nil {
		return next, Owner(info), at.Close()
	}
	for name := range strings.SplitSeq(below, "/") {
		next, err := openat(at, name, passing)
		if err := errors.Join(err, at.Close()); err != nil {
			return nil, Owner(info), err
		}
		at = next
	}
	return at, Owner(info), nil
}

// openat opens an entry of a directory for reading, unless it is a link.
func openat(dir *os.File, name string, flags int) (*os.File, error) {
	path := dir.Name() + "/" + name
	for {
		fd, err := unix.Openat(int(dir.Fd()), name, flags|unix.O_NOFOLLOW|unix.O_CLOEXEC, 0)
		switch {
		case err == nil:
			return os.NewFile(uintptr(fd), path), nil
		case errors.Is(err, unix.EINTR):
			continue
		case isLink(dir, name): // for a link the kernel only says that it is no directory
			return nil, &fs.PathError{Op: "open", Path: path, Err: errors.New("it is a link, which is not followed")}
		}
		return nil, &fs.PathError{Op: "open", Path: path, Err: err}
	}
}

func isLink(dir *os.File, name string) bool {
	var st unix.Stat_t
	return unix.Fstatat(int(dir.Fd()), name, &st, unix.AT_SYMLINK_NOFOLLOW) == nil && st.Mode&unix.S_IFMT == unix.S_IFLNK
}

func kind(mode fs.FileMode) string {
	switch {
	case mode&fs.ModeNamedPipe != 0:
		return "a named pipe"
	case mode&fs.ModeSocket != 0:
		return "a socket"
	case mode.IsDir():
		return "a directory"
	case mode&fs.ModeDevice != 0:
		return "a device"
	}
	return "a special file"
}
