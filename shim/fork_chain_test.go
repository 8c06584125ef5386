package shim_test

import (
	"fmt"
	"os"
	"syscall"
	"testing"
	"time"
	"unsafe"

	"github.com/dewarhq/dewar/shim/client"
	"github.com/dewarhq/dewar/shim/protocol"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/test/support/needs"
)

// forkChainName is the name under which the test binary runs a chain of processes: each forks
// the next and exits immediately, and the last one sleeps.
const forkChainName = "fork-chain"

// runForkChain makes only system calls, because the children have none of Go's threads.
//
//go:nosplit
//go:norace
func runForkChain() {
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

// TestClearKillsForkChain covers a listed child that has died by the time the shim examines it. Its
// own child has been reparented to the shim but is not in any list yet.
func TestClearKillsForkChain(t *testing.T) {
	needs.Time(t)
	withAndWithoutScan(t, func(t *testing.T, opts ...option) {
		f := start(t, opts...)
		f.linkHelper(forkChainName)
		f.waitEvent(protocol.EventStarted, f.spawn("p", "setsid ./fork-chain & exec sleep 1000"))
		time.Sleep(100 * time.Millisecond) // until the chain has begun
		if err := f.conn.Do(client.Clear()); err != nil {
			t.Fatal(err)
		}
		f.waitEvent(protocol.EventCleared, task.RunID{})
		for range 20 { // a process may be missed while the chain runs
			for _, p := range processes(t) {
				if cwd, _ := os.Readlink(fmt.Sprintf("/proc/%d/cwd", p.Pid)); cwd == f.dir.Sandbox() && !p.Dead() {
					t.Fatalf("process %d is still alive", p.Pid)
				}
			}
			time.Sleep(10 * time.Millisecond)
		}
	})
}
