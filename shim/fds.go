package shim

import (
	"syscall"

	"golang.org/x/sys/unix"

	"github.com/dewarhq/dewar/internal/sys"
)

// closeInherited closes inherited descriptors other than 0 to 2. It keeps close-on-exec
// descriptors, which cannot have been inherited: if one of 0 to 2 is non-blocking, package os
// makes the runtime open an epoll set before main, and closing that would crash the program.
func closeInherited() error {
	dir, err := sys.OpenatZ(unix.AT_FDCWD, sys.StringZ("/proc/self/fd"), syscall.O_RDONLY|syscall.O_DIRECTORY, 0)
	if err != nil {
		return err
	}
	defer sys.Close(dir)
	var scratch [1024]byte
	return sys.ForEachDirEntry(dir, scratch[:], func(name []byte) {
		fd, ok := sys.ParseDecimal(name)
		if !ok || fd <= 2 {
			return
		}
		if flags, err := unix.FcntlInt(uintptr(fd), unix.F_GETFD, 0); err == nil && flags&unix.FD_CLOEXEC == 0 {
			sys.Close(int(fd))
		}
	})
}
