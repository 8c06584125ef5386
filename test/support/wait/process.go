package wait

import (
	"fmt"
	"os"
	"strconv"
	"syscall"
	"testing"

	"github.com/dewarhq/dewar/internal/proc"
)

// KillTogether kills processes so that none can react to the death of another. SIGSTOP alone is not
// enough: on a busy host, threads keep running until the one that received it gets a CPU.
func KillTogether(tb testing.TB, pids ...int) {
	tb.Helper()
	for _, pid := range pids {
		if pid <= 1 || syscall.Kill(pid, syscall.SIGSTOP) != nil {
			tb.Fatalf("cannot stop process %d", pid)
		}
		Until(tb, fmt.Sprintf("process %d to stop", pid), func() bool { return isStopped(pid) })
	}
	for _, pid := range pids {
		_ = syscall.Kill(pid, syscall.SIGKILL) // it may have died with an earlier one
	}
}

// isStopped reports whether no thread of a process can run.
func isStopped(pid int) bool {
	threads, _ := os.ReadDir(fmt.Sprintf("/proc/%d/task", pid)) // none, if it has exited
	for _, thread := range threads {
		tid, _ := strconv.Atoi(thread.Name())
		if s, err := proc.ReadStat(tid); err == nil && s.State != 'T' && s.State != 'Z' {
			return false
		}
	}
	return true
}
