package shim_test

import (
	"fmt"
	"os"
	"syscall"
	"testing"
	"time"
	"unsafe"

	"github.com/dewarhq/dewar/supervisor/shim"
	"github.com/dewarhq/dewar/task"
)

// fleeting is the name under which the test binary is a chain of processes: each forks the
// next and ends at once, and the last one sleeps.
const fleeting = "fleeting"

// flee makes only system calls, because the children have none of Go's threads.
//
//go:nosplit
//go:norace
func flee() {
	for range 5000 {
		child, _, errno := syscall.RawSyscall6(syscall.SYS_CLONE, uintptr(syscall.SIGCHLD), 0, 0, 0, 0, 0)
		if child != 0 || errno != 0 {
			syscall.RawSyscall(syscall.SYS_EXIT_GROUP, 0, 0, 0)
		}
	}
	long := syscall.Timespec{Sec: 1000}
	syscall.RawSyscall(syscall.SYS_NANOSLEEP, uintptr(unsafe.Pointer(&long)), 0, 0)
	syscall.RawSyscall(syscall.SYS_EXIT_GROUP, 0, 0, 0)
}

// TestClearOfAChain: a child that the kernel lists has died when the shim examines it. Its
// own child is now the shim's, and in no list yet.
func TestClearOfAChain(t *testing.T) {
	bothWays(t, func(t *testing.T, opts ...option) {
		r := start(t, opts...)
		r.link(fleeting)
		r.hear(shim.EventStarted, r.spawn("p", "setsid ./fleeting & exec sleep 1000"))
		time.Sleep(100 * time.Millisecond) // until the chain has begun
		if err := r.conn.Clear(); err != nil {
			t.Fatal(err)
		}
		r.hear(shim.EventCleared, task.RunID{})
		for range 20 { // a process may be missed while the chain runs
			for _, p := range processes(t) {
				if at, _ := os.Readlink(fmt.Sprintf("/proc/%d/cwd", p.Pid)); at == r.dir.Sandbox() && !p.Dead() {
					t.Fatalf("process %d lives", p.Pid)
				}
			}
			time.Sleep(10 * time.Millisecond)
		}
	})
}
