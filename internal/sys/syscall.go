package sys

import (
	"syscall"
	"time"
	"unsafe"

	"golang.org/x/sys/unix"
)

// IgnoringEINTR retries call until it returns something other than EINTR.
func IgnoringEINTR(call func() (int, error)) (int, error) {
	for {
		n, err := call()
		if err != syscall.EINTR {
			return n, err
		}
	}
}

// syscallAt makes a system call whose first two arguments are a directory and a relative path.
func syscallAt(trap uintptr, dir int, path []byte, a, b, c uintptr) (int, error) {
	for {
		r, _, e := syscall.Syscall6(trap, uintptr(dir), uintptr(unsafe.Pointer(&path[0])), a, b, c, 0)
		switch e {
		case 0:
			return int(r), nil
		case syscall.EINTR:
		default:
			return -1, e
		}
	}
}

// OpenatZ opens the path relative to the directory, close-on-exec.
func OpenatZ(dir int, path []byte, flags int, mode uint32) (int, error) {
	return syscallAt(unix.SYS_OPENAT, dir, path, uintptr(flags|syscall.O_CLOEXEC), uintptr(mode), 0)
}

// StringZ returns a NUL-terminated copy of s, for the functions whose names end in Z. It may allocate, so
// code that runs often builds its paths in a buffer instead.
func StringZ(s string) []byte { return append([]byte(s), 0) }

// MkdiratZ creates a directory.
func MkdiratZ(dir int, path []byte, mode uint32) error {
	_, err := syscallAt(unix.SYS_MKDIRAT, dir, path, uintptr(mode), 0, 0)
	return err
}

// UnlinkatZ removes a file, or with AT_REMOVEDIR an empty directory.
func UnlinkatZ(dir int, path []byte, flags int) error {
	_, err := syscallAt(unix.SYS_UNLINKAT, dir, path, uintptr(flags), 0, 0)
	return err
}

// ChownatZ changes the owner of a path.
func ChownatZ(dir int, path []byte, uid, gid, flags int) error {
	_, err := syscallAt(unix.SYS_FCHOWNAT, dir, path, uintptr(uid), uintptr(gid), uintptr(flags))
	return err
}

// RenameatZ renames within a directory.
func RenameatZ(dir int, from, to []byte, flags int) error {
	_, _, e := syscall.Syscall6(unix.SYS_RENAMEAT2, uintptr(dir), uintptr(unsafe.Pointer(&from[0])),
		uintptr(dir), uintptr(unsafe.Pointer(&to[0])), uintptr(flags), 0)
	if e != 0 {
		return e
	}
	return nil
}

// ExistsZ reports whether there is anything at the path.
func ExistsZ(path []byte) bool {
	_, err := syscallAt(unix.SYS_FACCESSAT, unix.AT_FDCWD, path, unix.F_OK, 0, 0)
	return err == nil
}

// Sleep blocks the thread. time.Sleep would wake two other threads, because the loop is locked
// to this one.
func Sleep(d time.Duration) {
	t := unix.NsecToTimespec(int64(d))
	_ = unix.Nanosleep(&t, nil)
}

// Read is read(2). It returns 0 at EOF.
func Read(fd int, b []byte) (int, error) {
	return IgnoringEINTR(func() (int, error) { return unix.Read(fd, b) })
}

// Write is write(2). It may write less than b.
func Write(fd int, b []byte) (int, error) {
	return IgnoringEINTR(func() (int, error) { return unix.Write(fd, b) })
}

// SendNonblocking is send(2) without blocking and without SIGPIPE.
func SendNonblocking(fd int, b, control []byte) (int, error) {
	return IgnoringEINTR(func() (int, error) {
		return unix.SendmsgN(fd, b, control, nil, unix.MSG_DONTWAIT|unix.MSG_NOSIGNAL)
	})
}

// ReadFileZ reads at most len(buf) bytes of the file at a NUL-terminated path.
func ReadFileZ(path, buf []byte) (int, error) {
	fd, err := OpenatZ(unix.AT_FDCWD, path, syscall.O_RDONLY, 0)
	if err != nil {
		return 0, err
	}
	n, err := ReadFull(fd, buf)
	Close(fd)
	return n, err
}

// ReadFull reads until buf is full or the file ends.
func ReadFull(fd int, buf []byte) (int, error) {
	total := 0
	for total < len(buf) {
		n, err := Read(fd, buf[total:])
		if err != nil {
			return total, err
		}
		if n == 0 {
			break
		}
		total += n
	}
	return total, nil
}

// WriteFull writes all of b, or returns an error.
func WriteFull(fd int, b []byte) error {
	for len(b) > 0 {
		n, err := Write(fd, b)
		if err != nil {
			return err
		}
		b = b[n:]
	}
	return nil
}

// Close closes fd unless it is negative. Errors are ignored: Linux always frees the
// descriptor, and an error could only concern earlier writes, which the callers check.
func Close(fd int) {
	if fd >= 0 {
		_ = unix.Close(fd)
	}
}

// ReadFile reads at most len(buf) bytes of the file at path.
func ReadFile(path string, buf []byte) (int, error) {
	return ReadFileZ(append([]byte(path), 0), buf)
}

// SpinInterval is the delay between retries for state that changes within microseconds.
const SpinInterval = 20 * time.Microsecond
