package taskdir

import (
	"github.com/dewarhq/dewar/internal/proc"
	"github.com/dewarhq/dewar/supervisor/machine"
)

// The PIDs in a task's files are those that its shim sees. Under a Mesos agent with the
// namespaces/pid isolator, they mean other processes on the host. View.Shim and View.Supervisor come
// from the kernel, so they are always valid for the reader.

// HasPIDNamespace reports whether the task's shim runs in a PID namespace below the caller's.
func (v *View) HasPIDNamespace() bool { return v.shimDepth() > 0 }

// shimDepth returns by how many PID namespaces the shim is below the caller, or 0 if that is unknown.
func (v *View) shimDepth() int {
	recorded := v.State.Supervisor
	if v.Shim == 0 || (recorded != nil && recorded.Pid == v.Supervisor) {
		return 0
	}
	return max(0, len(readNestedPIDs(v.Shim))-1)
}

// HostPID translates a PID from the task's files into the caller's namespace. start is the start
// time of the process. In another namespace, the result is 0 if the process has exited. Otherwise it
// is pid, so the caller must still check that the process is alive.
func (v *View) HostPID(pid int, start uint64) int {
	depth := v.shimDepth()
	if depth == 0 {
		return pid
	}
	descendants, _ := proc.Descendants([]int{v.Shim}, 0) // without /proc, nothing can be found
	for _, s := range descendants {
		if s.Start != start {
			continue
		}
		if nested := readNestedPIDs(s.Pid); len(nested) > depth && nested[depth] == pid {
			return s.Pid
		}
	}
	return 0
}

// MainPID returns the HostPID of a run's main process.
func (v *View) MainPID(run *machine.Run) int { return v.HostPID(run.Pid, uint64(run.Start)) }

// readNestedPIDs returns the PIDs of a process from the caller's namespace inward.
func readNestedPIDs(pid int) []int {
	status, _ := proc.ReadStatus(pid) // empty if the process has exited
	return status.Ints("NSpid")
}
