package proc

import (
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// inheritedSlack is the timer slack before SlowSysmon, in nanoseconds, or 0 if it is unchanged.
var inheritedSlack uintptr

// SlowSysmon makes the runtime's monitor thread wake less often, by giving all threads a timer
// slack. With a single P, sysmon retakes it from every system call that blocks briefly, and then
// polls every 20 µs. Timers may now fire up to slack late, and a blocking system call keeps the P
// up to twice that much longer.
//
// A program calls it once, at startup. Child processes inherit the slack; see RestoreTimerSlack.
// It has no effect in a program that uses cgo, such as a test with the race detector.
func SlowSysmon(slack time.Duration) {
	inherited, err := unix.PrctlRetInt(unix.PR_GET_TIMERSLACK, 0, 0, 0, 0)
	if err != nil {
		return // the program is only slower without it
	}
	if _, _, e := syscall.AllThreadsSyscall(unix.SYS_PRCTL, unix.PR_SET_TIMERSLACK, uintptr(slack), 0); e == 0 {
		inheritedSlack = uintptr(inherited)
	}
}

// RestoreTimerSlack undoes SlowSysmon for the calling thread, and so for the processes that it
// starts. The goroutine must be locked to its thread.
func RestoreTimerSlack() {
	if inheritedSlack != 0 {
		_ = unix.Prctl(unix.PR_SET_TIMERSLACK, inheritedSlack, 0, 0, 0) // the same call succeeded in SlowSysmon
	}
}
