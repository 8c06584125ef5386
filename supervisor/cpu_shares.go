package supervisor

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"slices"
	"strconv"
	"syscall"
	"time"

	"github.com/dewarhq/dewar/internal/proc"
	"github.com/dewarhq/dewar/sandbox"
	"github.com/dewarhq/dewar/sandbox/cgroup"
	"github.com/dewarhq/dewar/supervisor/machine"
	"github.com/dewarhq/dewar/task"
)

// hasProcessShares reports whether a process of the task sets its own cpu or nice.
func hasProcessShares(t *task.Task) bool {
	return slices.ContainsFunc(t.Processes, func(p task.Process) bool { return p.Limits().CPU > 0 || p.Nice != nil })
}

// divideCPU sets the weights of the leaves that have processes. The loop calls it after every
// change, because a process's weight depends on which others are running. Nice is part of the
// weight, since the kernel compares nice values only within a cgroup.
func (cg *taskCgroups) divideCPU() {
	if cg.tree == nil || (!cg.processShares && len(cg.machine.Resized) == 0) {
		return
	}
	t := &cg.launch.Task
	var names []string
	for _, id := range append(cg.machine.Live(), cg.machine.Orphans()...) {
		if cg.limited[id.Process] {
			names = append(names, id.Process)
		}
	}
	slices.Sort(names)
	names = slices.Compact(names)
	requests := make([]sandbox.CPURequest, len(names))
	for i, name := range names {
		requests[i] = sandbox.CPURequest{
			CPU:  cg.machine.Limits(name).CPU,
			Nice: t.NiceOf(*cg.launch.processes[name]) - t.NiceOf(task.Process{}),
		}
	}
	for i, weight := range sandbox.ProcessWeights(cg.machine.Limits("").CPU, requests) {
		name := names[i]
		if cg.leafCPU[name] == weight {
			continue
		}
		cg.leafCPU[name] = weight
		// Without the controller, cpu is reported as not applied, and nice needs no weight.
		if _, err := cg.tree.Process(name).SetCPUWeight(weight); err != nil {
			cg.config.logf("the CPU share of %s may be wrong: %v", name, err)
		}
	}
}

// reportUnappliedCPU reports the task's cpu and nice if they do not change its share.
func (cg *taskCgroups) reportUnappliedCPU() {
	var found []cgroup.Unapplied
	// An agent sets the weight of its container from the cpu with which the task was launched.
	cpu := cg.machine.Limits("").CPU
	setByAgent := cg.config.Callbacks.Contained && cpu == cg.launch.Task.Limits().CPU
	if cg.hasCPUWeights() && cpu > 0 && !setByAgent {
		if err := cg.checkWeightOwner("cpu"); err != nil {
			found = append(found, cgroup.Unapplied{Resource: cgroup.CPU, Reason: err.Error()})
		}
	}
	if err := cg.checkTaskNice(); err != nil {
		found = append(found, cgroup.Unapplied{Resource: "nice", Reason: err.Error()})
	}
	cg.setUnapplied("cpu", found)
}

// checkTaskNice returns an error if the task as a whole has a nice value that does not change its
// share.
func (cg *taskCgroups) checkTaskNice() error {
	t := &cg.launch.Task
	nice := sandbox.TaskNice(t)
	allNegative := !slices.ContainsFunc(t.Processes, func(p task.Process) bool { return !p.Final && t.NiceOf(p) >= 0 })
	cpu := cg.machine.Limits("").CPU
	switch {
	case nice <= 0 && !allNegative:
		return nil
	case cg.launch.isInMesosLeaf():
		return errors.New("the task's share is set by its Mesos container")
	case !cg.hasCPUWeights(): // see niceAutogroup
		return nil
	case nice <= 0:
		return errors.New("a negative value does not raise the share of a whole task; raise cpu instead")
	case cpu > 0 && cpu <= sandbox.MinTaskCPU:
		return fmt.Errorf("the task already has the lowest share, that of %v CPUs", sandbox.MinTaskCPU)
	}
	return cg.checkWeightOwner("cpu")
}

func (cg *taskCgroups) hasCPUWeights() bool { return cg.tree != nil && cg.tree.HasCPUWeights() }

// autogroupRetryInterval is how often the kernel lets users other than root change an autogroup.
const autogroupRetryInterval = 100 * time.Millisecond

// niceAutogroup gives the session of a started run the nice value of its process. Without a cpu
// cgroup, the kernel may schedule each session as a group and compare nice values only within
// it; see "The autogroup feature" in sched(7).
func (cg *taskCgroups) niceAutogroup(run machine.Started) {
	nice := cg.launch.Task.NiceOf(*cg.launch.processes[run.Process])
	if nice == 0 || cg.hasCPUWeights() {
		return
	}
	write := func() error {
		if !proc.Alive(run.Pid, uint64(run.Start)) {
			return nil
		}
		return os.WriteFile(fmt.Sprintf("/proc/%d/autogroup", run.Pid), []byte(strconv.Itoa(nice)), 0)
	}
	switch err := write(); {
	case errors.Is(err, syscall.EAGAIN):
		cg.wg.Go(func() {
			for cg.lifetime.Err() == nil && errors.Is(write(), syscall.EAGAIN) {
				time.Sleep(autogroupRetryInterval)
			}
		})
	case err != nil && !errors.Is(err, fs.ErrNotExist): // the kernel may have no autogroups
		cg.config.logf("the nice value of %s may have no effect: %v", run.Process, err)
	}
}
