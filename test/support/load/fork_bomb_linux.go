package load

import (
	"errors"
	"fmt"
	"syscall"
	"unsafe"

	"golang.org/x/sys/unix"
)

const (
	maxBombProcesses = 1000
	bombSeconds      = 300
)

// ForkBomb turns the calling process into a fork bomb, which keeps replacing the processes that are
// killed, and exits after five minutes. It calls atLimit when the first fork is rejected. That
// function must not need a new thread.
//
// The bomb requires a limit of at most 1,000 PIDs. To find out whether there is one, the process
// first forks idle children until the kernel rejects one. Only then do the children fork too.
// Without a limit, ForkBomb returns an error, and the children exit when the process does.
func ForkBomb(atLimit func()) error {
	var start [2]int // each child waits for one byte from this pipe
	if err := unix.Pipe2(start[:], unix.O_CLOEXEC); err != nil {
		return fmt.Errorf("create a pipe: %w", err)
	}
	end := monotonicSeconds() + bombSeconds
	bytes := make([]byte, maxBombProcesses)
	if !forkIdleChildren(start, end) {
		return errors.New("a fork bomb requires a limit on PIDs")
	}
	syscall.RawSyscall(unix.SYS_WRITE, uintptr(start[1]), uintptr(unsafe.Pointer(&bytes[0])), uintptr(len(bytes)))
	atLimit()
	forkUntil(end)
	return nil // not reached
}

// The following functions make only system calls, because the children have none of Go's threads.

// forkIdleChildren reports whether a fork was rejected. It returns only in the original process.
//
//go:nosplit
//go:norace
func forkIdleChildren(start [2]int, end int64) (limited bool) {
	for range maxBombProcesses {
		child, errno := fork()
		if errno != 0 {
			return true
		}
		if child != 0 {
			continue
		}
		var b byte
		syscall.RawSyscall(unix.SYS_CLOSE, uintptr(start[1]), 0, 0)
		if n, _, _ := syscall.RawSyscall(unix.SYS_READ, uintptr(start[0]), uintptr(unsafe.Pointer(&b)), 1); n == 1 {
			forkUntil(end)
		}
		syscall.RawSyscall(unix.SYS_EXIT_GROUP, 0, 0, 0)
	}
	return false
}

// forkUntil forks until the monotonic clock reaches end, and then exits. So does every child.
//
//go:nosplit
//go:norace
func forkUntil(end int64) {
	for monotonicSeconds() < end {
		if _, errno := fork(); errno != 0 {
			pause := syscall.Timespec{Nsec: 1e6}
			syscall.RawSyscall(unix.SYS_NANOSLEEP, uintptr(unsafe.Pointer(&pause)), 0, 0)
		}
	}
	syscall.RawSyscall(unix.SYS_EXIT_GROUP, 0, 0, 0)
}

//go:nosplit
//go:norace
func fork() (child uintptr, errno syscall.Errno) {
	child, _, errno = syscall.RawSyscall6(unix.SYS_CLONE, uintptr(unix.SIGCHLD), 0, 0, 0, 0, 0)
	return child, errno
}

//go:nosplit
//go:norace
func monotonicSeconds() int64 {
	var now syscall.Timespec
	syscall.RawSyscall(unix.SYS_CLOCK_GETTIME, unix.CLOCK_MONOTONIC, uintptr(unsafe.Pointer(&now)), 0)
	return now.Sec
}
