package supervisor

import (
	"cmp"
	"errors"
	"fmt"

	"github.com/dewarhq/dewar/sandbox/cgroup"
	"github.com/dewarhq/dewar/supervisor/machine"
	"github.com/dewarhq/dewar/task"
)

// reportUnenforced reports the limits that the kernel accepts but does not enforce in full,
// including those of processes that have not started.
func (cg *taskCgroups) reportUnenforced() {
	var found []cgroup.Unapplied
	if cg.tree != nil {
		found = cg.findUnenforced("", cg.machine.RequestedLimits(""))
		for _, p := range cg.launch.Task.Processes {
			found = append(found, cg.findUnenforced(p.Name, cg.machine.RequestedLimits(p.Name))...)
			found = append(found, cg.findUncontested(p.Name, cg.machine.RequestedLimits(p.Name))...)
			if cg.launch.Task.RlimitsOf(p)["rtprio"].Hard > 0 && cg.tree.ForbidsRealTime() {
				reason := "this kernel gives the task's cgroup no real-time CPU budget"
				found = append(found, cgroup.Unapplied{Resource: "rlimits.rtprio", Reason: reason, Process: p.Name})
			}
		}
	}
	cg.setUnapplied("kernel", found)
	cg.reportUnappliedCPU()
}

// findUnenforced checks limits for a process, or for the task if process is "".
func (cg *taskCgroups) findUnenforced(process string, limits task.Resources) []cgroup.Unapplied {
	if limits.IO == nil && limits.CPUSet == "" && limits.RAMSoft == 0 && limits.Swap == 0 {
		return nil
	}
	l := cg.processLimits(limits, limits)
	if process == "" || len(cg.launch.Task.Processes) == 1 { // no other process shares the task's limits
		l.TaskIORead = 0
		l.TaskIOWrite = 0
	}
	found := cg.tree.Unenforced(l)
	if process == "" && l.IOWeight > 0 {
		if err := cg.checkWeightOwner("io"); err != nil {
			found = append(found, cgroup.Unapplied{Resource: cgroup.IOWeight, Reason: err.Error()})
		}
	}
	for i := range found {
		found[i].Process = process
	}
	return found
}

// findUncontested returns the shares in limits if they are for a task's only process, because a
// process's share counts only against the other processes of its task. It omits those that the task
// has as well, and a cpu that is the value of cpu_hard.
func (cg *taskCgroups) findUncontested(process string, limits task.Resources) (found []cgroup.Unapplied) {
	if process == "" || len(cg.launch.Task.Processes) > 1 {
		return nil
	}
	const reason = "the task has no other process to share with; set it on the task"
	shared := cg.machine.Limits("")
	if limits.CPU > 0 && limits.CPU != shared.CPU && limits.CPU != limits.CPUHard {
		found = append(found, cgroup.Unapplied{Resource: cgroup.CPU, Reason: reason, Process: process})
	}
	if io := limits.IO; io != nil && io.Weight > 0 && (shared.IO == nil || shared.IO.Weight != io.Weight) {
		found = append(found, cgroup.Unapplied{Resource: cgroup.IOWeight, Reason: reason, Process: process})
	}
	return found
}

// checkEffective rejects a resize that would have no effect.
func (cg *taskCgroups) checkEffective(r machine.ResizeRequested) error {
	for _, u := range append(cg.findUncontested(r.Process, r.Limits), cg.findUnenforced(r.Process, r.Limits)...) {
		if !u.Partial {
			return fmt.Errorf("%s would have no effect: %s", u.Resource, u.Reason)
		}
	}
	return nil
}

// inheritTaskIO passes the task's I/O limits on to the leaves that have their own. Only v1
// requires that.
func (cg *taskCgroups) inheritTaskIO(limits task.Resources) error {
	io := *cmp.Or(limits.IO, &task.IO{})
	if io == cg.taskIO {
		return nil
	}
	cg.taskIO = io
	for _, p := range cg.launch.Task.Processes {
		own := cg.machine.Limits(p.Name)
		if (own.IO == nil && !cg.defaultIOWeight) || !cg.tree.Process(p.Name).Exists() || cg.isBeingKilled(p.Name) {
			continue
		}
		if err := cg.applyLimits(p.Name, own, cg.machine.RequestedLimits(p.Name)); err != nil {
			return err
		}
	}
	return nil
}

// withDefaultIOWeight adds a weight to l if the host requires one. A leaf gets none if the task has
// rate limits, which it could then no longer share.
func (cg *taskCgroups) withDefaultIOWeight(l cgroup.Limits) cgroup.Limits {
	if cg.defaultIOWeight && l.IOWeight == 0 && l.TaskIORead == 0 && l.TaskIOWrite == 0 {
		l.IOWeight = cgroup.DefaultIOWeight
		l.Defaults[cgroup.IOWeight] = true
	}
	return l
}

// limitStarted applies the limits again after a run of a resized task has started. On v1, a run
// that was starting during the resize has joined the cgroups of the old limits.
func (cg *taskCgroups) limitStarted(process string) {
	if cg.tree == nil || cg.tree.Location().Mode == cgroup.V2 || len(cg.machine.Resized) == 0 || cg.isBeingKilled(process) {
		return
	}
	err := errors.Join(cg.limitTask(), cg.applyLimits(process, cg.machine.Limits(process), cg.machine.RequestedLimits(process)))
	if err != nil {
		cg.config.logf("the limits of %s may not be enforced: %v", process, err)
	}
}
