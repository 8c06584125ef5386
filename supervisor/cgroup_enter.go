package supervisor

import (
	"github.com/dewarhq/dewar/sandbox/cgroup"
	"github.com/dewarhq/dewar/shim/protocol"
	"github.com/dewarhq/dewar/supervisor/machine"
	"github.com/dewarhq/dewar/task"
)

// prepareRun creates the cgroups for a run and adds them to its spec.
func (cg *taskCgroups) prepareRun(spec *protocol.Spec, id task.RunID) error {
	if err := cg.ensureCreated(); err != nil {
		return err
	}
	if cg.tree == nil {
		return nil
	}
	if err := cg.invalidateBrokenLeaf(id); err != nil {
		return err
	}
	if err := cg.limitProcess(id.Process, cgroup.Group.Create); err != nil {
		return err
	}
	leaf := cg.tree.Process(id.Process)
	spec.Group, spec.Joins = leaf.Entry()
	spec.AllCPUs = cg.machine.Limits("").CPUSet != "" || cg.machine.Limits(id.Process).CPUSet != ""
	spec.OOMBaseline = cg.baselineCounts(id.Process)
	return nil
}

// baselineCounts returns the OOM counters for a run that is about to start. They are zero in a
// new leaf, and the task's counter matters only if the task has a memory limit.
func (cg *taskCgroups) baselineCounts(process string) []int {
	fresh := cg.fresh[process]
	cg.fresh[process] = false
	if fresh && cg.machine.Limits("").RAM == 0 {
		return []int{0, 0, 0}
	}
	return cg.oom.baseline(process)
}

// invalidateBrokenLeaf makes limitProcess create a new leaf if the old one is empty and cannot
// accept a new process. An earlier run with write access, such as root, can leave it in that
// state. The run may also have killed its own leaf, including itself (see removeLeaves), which
// can only be guessed.
func (cg *taskCgroups) invalidateBrokenLeaf(id task.RunID) error {
	if !cg.limited[id.Process] {
		return nil
	}
	usable, err := cg.tree.Process(id.Process).CanStart()
	if err != nil {
		return err
	}
	previous := task.RunID{Process: id.Process, Run: id.Run - 1}
	if usable && !cg.mayHaveKilledLeaf(previous) {
		return nil
	}
	cg.oom.unwatch(id.Process)
	delete(cg.limited, id.Process)
	return nil
}

// mayHaveKilledLeaf reports whether a run died of SIGKILL or never started.
func (cg *taskCgroups) mayHaveKilledLeaf(id task.RunID) bool {
	run, known := cg.machine.Run(id)
	if !known || run.Live() {
		return false
	}
	neverStarted := run.State == machine.RunFailed && run.Exit == nil && run.Signal == 0
	return run.Signal == sigkill || neverStarted
}
