package shim

import (
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// sysmonSlack is how late the timers of the runtime's own threads may be.
const sysmonSlack = 4 * time.Millisecond

// slowSysmon makes the runtime's monitor thread wake less often. With one scheduler context
// it takes that context from every system call that lasts a moment, and then looks again
// each 20 µs. That doubled the context switches of a task with many short processes.
//
// The goroutines of package signal need that context, so a signal may now reach the loop
// twice sysmonSlack late. The ends of runs do not wait for it: see expectExit.
//
// The calling thread keeps its slack, because runs and the supervisor inherit it.
func slowSysmon() error {
	own, err := unix.PrctlRetInt(unix.PR_GET_TIMERSLACK, 0, 0, 0, 0)
	if err != nil {
		return nil // the shim is only slower without it
	}
	// This is refused in a program with cgo, such as a test with the race detector.
	if _, _, e := syscall.AllThreadsSyscall(unix.SYS_PRCTL, unix.PR_SET_TIMERSLACK, uintptr(sysmonSlack), 0); e != 0 {
		return nil
	}
	return unix.Prctl(unix.PR_SET_TIMERSLACK, uintptr(own), 0, 0, 0)
}
