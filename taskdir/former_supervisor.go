package taskdir

import (
	"fmt"
	"os"

	"github.com/dewarhq/dewar/internal/filelock"
	"github.com/dewarhq/dewar/internal/proc"
)

// A supervisor releases its lock shortly before it exits, and the shim starts the next one only after
// that exit. If the process hangs in between, as one of 0.13 does after a deadlock of its ZooKeeper
// client, the task stays unsupervised until someone kills the process.

// findFormerSupervisor returns the value of View.FormerSupervisor.
func (v *View) findFormerSupervisor() *proc.Stat {
	recorded := v.State.Supervisor
	if v.Shim == 0 || v.Supervisor != 0 || v.holdersUnknown || recorded == nil || v.Finished() {
		return nil
	}
	// The journal was read after the lock, so it may be a successor's. And the lock of a working
	// supervisor seems free if its file was deleted.
	if pid, err := filelock.Holder(v.Dir.Lock()); err != nil || pid != 0 {
		return nil
	}
	if _, err := os.Lstat(v.Dir.Lock()); err != nil {
		return nil
	}
	descendants, _ := proc.Descendants([]int{v.Shim}, 0) // without /proc, nothing can be found
	for _, s := range descendants {
		isRunningChild := s.Ppid == v.Shim && !s.Dead() && !s.Exiting
		precedesRecord := int64(s.Start)*proc.NanosecondsPerTick <= recorded.At.Boot // otherwise it has only reused the PID
		if isRunningChild && precedesRecord && v.HostPID(recorded.Pid, s.Start) == s.Pid {
			return &s
		}
	}
	return nil
}

// DescribeFormerSupervisor returns the problem with a non-nil FormerSupervisor, and its remedy.
func (v *View) DescribeFormerSupervisor() (problem, fix string) {
	pid := v.FormerSupervisor.Pid
	problem = fmt.Sprintf("the previous supervisor (process %d) has not exited, so the next one cannot start", pid)
	fix = fmt.Sprintf(`if this persists, run "kill -KILL %d"`, pid)
	return problem, fix
}
