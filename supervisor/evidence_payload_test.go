package supervisor

import (
	"errors"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"time"
	"unsafe"

	"golang.org/x/sys/unix"
)

// runMemoryBlocker blocks every process that reads its memory, for example its command line.
// One thread faults on a mapped file on an unresponsive file system, holding the address space
// lock. A second thread waits for the write lock, and all later readers queue behind it. The
// process never exits.
func runMemoryBlocker(file string) error {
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
	exits := make(chan bool)
	go func() { // the thread must exist before the other one waits
		runtime.LockOSThread()
		exits <- true
		<-exits
		_, err := unix.Mmap(-1, 0, 1<<20, unix.PROT_READ, unix.MAP_PRIVATE|unix.MAP_ANON)
		if err := errors.Join(err, os.WriteFile(lockWasFree, nil, 0o644)); err != nil {
			panic(err)
		}
	}()
	<-exits
	if err := unix.Close(fd); err != nil && err != unix.ENOSYS {
		return err
	}
	go func() {
		buf := make([]byte, 1)
		_, err := unix.Pread(mem, buf, at)
		panic(err)
	}()
	deadline := time.Now().Add(2 * testTimeout)
	for os.Remove("go") != nil { // until the test signals that the file is being read
		if time.Now().After(deadline) {
			return errors.New("timed out waiting for the test")
		}
		runtime.Gosched()
	}
	exits <- true
	select {}
}

// lockWasFree is a file that runMemoryBlocker creates if its second thread acquires the lock.
// Newer kernels release the lock while waiting for a file, so only the first thread hangs.
const lockWasFree = "lock-was-free"

// isBlockingMemory reports whether one of a process's threads is waiting for the address space
// lock or has found it free.
func isBlockingMemory(pid int) bool {
	if _, err := os.Stat("/proc/" + strconv.Itoa(pid) + "/cwd/" + lockWasFree); err == nil {
		return true
	}
	threads, err := filepath.Glob("/proc/" + strconv.Itoa(pid) + "/task/*/stat")
	return err == nil && slices.ContainsFunc(threads, func(file string) bool {
		text, err := os.ReadFile(file)
		return err == nil && strings.Contains(string(text), ") D ")
	})
}
