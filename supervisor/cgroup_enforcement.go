package supervisor

import (
	"cmp"
	"errors"

	"github.com/dewarhq/dewar/sandbox"
	"github.com/dewarhq/dewar/sandbox/cgroup"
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
			found = append(found, cg.findUnavailableShares(p.Name)...)
			if cg.launch.Task.RlimitsOf(p)["rtprio"].Hard > 0 && cg.tree.ForbidsRealTime() {
				reason := "this kernel gives the task's cgroup no real-time CPU budget"
				found = append(found, cgroup.Unapplied{Resource: "rlimits.rtprio", Reason: reason, Process: p.Name})
			}
		}
	}
	cg.setUnapplied("kernel", found)
	cg.reportUnappliedCPU()
	cg.reportMissingGroups()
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

// findUnavailableShares returns a process's shares for which the host has no controller. Those of
// the task are reported when its limits are applied.
func (cg *taskCgroups) findUnavailableShares(process string) []cgroup.Unapplied {
	limits := cg.machine.RequestedLimits(process)
	found := cg.tree.UnavailableShares(sandbox.Limits(limits, limits, cg.config.Dir))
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
	weight := cmp.Or(limits.IO, &task.IO{}).Weight
	sharedWeight := cmp.Or(shared.IO, &task.IO{}).Weight
	if weight > 0 && weight != sharedWeight {
		found = append(found, cgroup.Unapplied{Resource: cgroup.IOWeight, Reason: reason, Process: process})
	}
	return found
}

// inheritedLimits are the limits of task/ that its leaves repeat.
type inheritedLimits struct {
	io task.IO // v1 does not apply it to a leaf that has its own

	// Runtimes such as the JVM and Node.js size their heaps and thread pools from their own cgroup,
	// and ignore its ancestors.
	ram     task.Size
	cpuHard float64
}

// inheritLimits passes the task's limits on to its existing and future leaves.
func (cg *taskCgroups) inheritLimits(limits task.Resources) error {
	before := cg.inherited
	cg.inherited = inheritedLimits{io: *cmp.Or(limits.IO, &task.IO{})}
	if cg.visibleLimits {
		cg.inherited.ram = limits.RAM
		cg.inherited.cpuHard = limits.CPUHard
	}
	if cg.inherited == before && before.cpuHard == 0 { // on v1, even a failed resize may have lowered the quotas
		return nil
	}
	for _, p := range cg.launch.Task.Processes {
		if !cg.tree.Process(p.Name).Exists() || cg.isBeingKilled(p.Name) {
			continue
		}
		if err := cg.applyLimits(p.Name, cg.machine.Limits(p.Name), cg.machine.RequestedLimits(p.Name)); err != nil {
			return err
		}
	}
	return nil
}

// withDefaultIOWeight adds a weight to l if the host requires one. A leaf gets none if the task has
// rate limits, which it could then no longer share.
func (cg *taskCgroups) withDefaultIOWeight(l cgroup.Limits) cgroup.Limits {
	sharesRates := l.TaskIORead != 0 || l.TaskIOWrite != 0
	if cg.defaultIOWeight && l.IOWeight == 0 && !sharesRates {
		l.IOWeight = cgroup.DefaultIOWeight
		l.Defaults[cgroup.IOWeight] = true
	}
	return l
}

// limitStarted applies the limits again after a run of a resized task has started. On v1, a run
// that was starting during the resize has joined the cgroups of the old limits.
func (cg *taskCgroups) limitStarted(process string) {
	if cg.tree == nil || cg.tree.Location().Mode == cgroup.V2 {
		return
	}
	if len(cg.machine.Resized) == 0 || cg.isBeingKilled(process) {
		return
	}
	err := errors.Join(cg.limitTask(), cg.applyLimits(process, cg.machine.Limits(process), cg.machine.RequestedLimits(process)))
	if err != nil {
		cg.config.logf("the limits of %s may not be enforced: %v", process, err)
	}
}
