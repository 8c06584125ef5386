package supervisor

import (
	"errors"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"unsafe"

	"golang.org/x/sys/unix"
)

// beSnare makes every process wait that reads its memory, for example for its command
// line. One thread reads, through memory, a mapped file on a file system that does not
// answer, and so holds the lock of the memory. Another thread waits to write to what
// the lock guards, and every later reader waits behind that thread. The process never
// ends by itself.
func beSnare(file string) error {
	fd, err := unix.Open(file, unix.O_RDONLY|unix.O_CLOEXEC, 0)
	if err != nil {
		return err
	}
	page, err := unix.Mmap(fd, 0, os.Getpagesize(), unix.PROT_READ, unix.MAP_PRIVATE)
	if err != nil {
		return err
	}
	mem, err := unix.Open("/proc/self/mem", unix.O_RDONLY|unix.O_CLOEXEC, 0)
	if err != nil {
		return err
	}
	at := int64(uintptr(unsafe.Pointer(&page[0])))
	goes := make(chan bool)
	go func() { // the thread must exist before the other one waits
		runtime.LockOSThread()
		goes <- true
		<-goes
		_, err := unix.Mmap(-1, 0, 1<<20, unix.PROT_READ, unix.MAP_PRIVATE|unix.MAP_ANON)
		if err := errors.Join(err, os.WriteFile(lockWasFree, nil, 0o644)); err != nil {
			panic(err)
		}
	}()
	<-goes
	if err := unix.Close(fd); err != nil && err != unix.ENOSYS {
		return err
	}
	go func() {
		buf := make([]byte, 1)
		_, err := unix.Pread(mem, buf, at)
		panic(err)
	}()
	for { // until the test says that the file is being read
		if err := os.Remove("go"); err == nil {
			break
		}
		runtime.Gosched()
	}
	goes <- true
	select {}
}

// lockWasFree is a file that beSnare makes when its second thread has got the lock. New
// kernels release it while they wait for a file, so that only the first thread hangs.
const lockWasFree = "lock-was-free"

// isSnare reports whether a thread of a process waits for the lock of its memory, or has
// found it free.
func isSnare(pid int) bool {
	if _, err := os.Stat("/proc/" + strconv.Itoa(pid) + "/cwd/" + lockWasFree); err == nil {
		return true
	}
	threads, err := filepath.Glob("/proc/" + strconv.Itoa(pid) + "/task/*/stat")
	return err == nil && slices.ContainsFunc(threads, func(file string) bool {
		text, err := os.ReadFile(file)
		return err == nil && strings.Contains(string(text), ") D ")
	})
}
