package shim

import (
	"bytes"
	"slices"
	"syscall"

	"golang.org/x/sys/unix"
)

// closeInherited closes the descriptors that we have inherited, except 0 to 2. Those that
// an execve closes are our own: if one of 0 to 2 does not block, package os has made the Go
// runtime open an epoll set before main, and without that the runtime ends the program.
func closeInherited() error {
	dir, err := openatZ(unix.AT_FDCWD, []byte("/proc/self/fd\x00"), syscall.O_RDONLY|syscall.O_DIRECTORY, 0)
	if err != nil {
		return err
	}
	defer closeFd(dir)
	var space [1024]byte
	return eachEntry(dir, space[:], func(name []byte) {
		fd, ok := decimal(name)
		if !ok || fd <= 2 {
			return
		}
		if flags, err := unix.FcntlInt(uintptr(fd), unix.F_GETFD, 0); err == nil && flags&unix.FD_CLOEXEC == 0 {
			closeFd(int(fd))
		}
	})
}

// ExecFiles returns syscall.ProcAttr.Files for a shim or a supervisor: stdin, out as stdout
// and stderr, and closed descriptors up to 512, so that the program begins with a table for
// 1,024. If a process with threads needs a larger table, it waits 10 to 20 ms for RCU, at 64,
// 128 and so on. Between fork and execve it has one thread, and does not wait. That is worth
// a fifth of the time of 50 short processes in parallel.
func ExecFiles(stdin, out uintptr) []uintptr {
	const closed, padded = ^uintptr(0), 512
	files := []uintptr{stdin, out, out}
	var limit syscall.Rlimit
	if syscall.Getrlimit(syscall.RLIMIT_NOFILE, &limit) != nil || limit.Cur < 2*padded-1 {
		return files
	}
	all := slices.Repeat([]uintptr{closed}, padded) // ForkExec moves a pipe of its own behind the last one
	copy(all, files)
	return all
}

// highestFd returns the highest open descriptor.
func highestFd() (int, error) {
	dir, err := openatZ(unix.AT_FDCWD, []byte("/proc/self/fd\x00"), syscall.O_RDONLY|syscall.O_DIRECTORY, 0)
	if err != nil {
		return 0, err
	}
	defer closeFd(dir)
	highest := 0
	var space [1024]byte
	err = eachEntry(dir, space[:], func(name []byte) {
		if n, ok := decimal(name); ok && int(n) > highest {
			highest = int(n)
		}
	})
	return highest, err
}

// eachEntry calls each for every name in an open directory except "." and "..". The name is
// valid only during the call.
func eachEntry(dir int, buf []byte, each func(name []byte)) error {
	const header = 19 // of linux_dirent64: ino 8, off 8, reclen 2, type 1
	for {
		n, err := unix.Getdents(dir, buf)
		if err != nil || n == 0 {
			return err
		}
		for b := buf[:n]; len(b) > header; {
			size := int(b[16]) | int(b[17])<<8
			name := cString(b[header:size])
			if string(name) != "." && string(name) != ".." {
				each(name)
			}
			b = b[size:]
		}
	}
}

// cString returns b up to its first NUL.
func cString(b []byte) []byte {
	b, _, _ = bytes.Cut(b, []byte{0})
	return b
}
