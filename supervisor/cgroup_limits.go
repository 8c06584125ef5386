package supervisor

import (
	"cmp"
	"fmt"
	"path"
	"strconv"
	"strings"

	"github.com/dewarhq/dewar/sandbox"
	"github.com/dewarhq/dewar/sandbox/cgroup"
	"github.com/dewarhq/dewar/supervisor/machine"
	"github.com/dewarhq/dewar/task"
)

// limitTask applies the task's limits.
func (cg *taskCgroups) limitTask() error {
	return cg.applyLimits("", cg.machine.Limits(""), cg.machine.RequestedLimits(""))
}

func (cg *taskCgroups) taskLimits(limits, requested task.Resources) cgroup.Limits {
	l := sandbox.Limits(limits, requested, cg.config.Dir)
	if l.CPU > 0 {
		l.CPU = cg.weights(limits).CPU // task/ competes with ctl/, which must keep a useful part of the weight
	}
	return l
}

func (cg *taskCgroups) processLimits(limits, requested task.Resources) cgroup.Limits {
	l := sandbox.Limits(limits, requested, cg.config.Dir)
	l.TaskIORead = int64(cg.inherited.io.Read)
	l.TaskIOWrite = int64(cg.inherited.io.Write)
	l.RAM = cmp.Or(l.RAM, int64(cg.inherited.ram))
	if l.CPUHard == 0 {
		l.CPUHard = cg.inherited.cpuHard
		l.CPUBurst = true
	}
	return l
}

// limitProcess creates a process's leaf and applies its limits.
func (cg *taskCgroups) limitProcess(name string, makeLeaf func(cgroup.Group) error) error {
	if cg.limited[name] {
		return nil
	}
	leaf := cg.tree.Process(name)
	fresh := !leaf.Exists()
	if fresh {
		makeLeaf = cgroup.Group.CreateIfMissing // there is no old leaf to inspect
	}
	if err := makeLeaf(leaf); err != nil {
		return err
	}
	delete(cg.leafCPU, name)
	limits := cg.machine.Limits(name)
	hasLimits := limits != (task.Resources{}) || cg.inherited != (inheritedLimits{})
	hasSettings := hasLimits || cg.defaultIOWeight || cg.launch.oomKillsTask()
	if hasSettings || !fresh { // an old leaf may have settings to remove
		if err := cg.applyLimits(name, limits, cg.machine.RequestedLimits(name)); err != nil {
			return err
		}
	}
	cg.fresh[name] = fresh
	if err := cg.oom.watchLeaf(name); err != nil {
		return err
	}
	cg.limited[name] = true
	return nil
}

// resize applies new limits to a cgroup. On failure, the old limits remain.
func (cg *taskCgroups) resize(r machine.ResizeRequested) (undo func(), err error) {
	if cg.tree == nil {
		return func() {}, errNoCgroups
	}
	if err := cg.checkCeilings(r.Limits); err != nil {
		return func() {}, err
	}
	before := cg.machine.Limits(r.Process)
	requested := cg.machine.RequestedLimits(r.Process)
	undoWeights, err := cg.resizeWeights(r)
	if err != nil {
		return func() {}, err
	}
	undo = func() {
		undoWeights()
		if err := cg.applyLimits(r.Process, before, requested); err != nil {
			cg.config.logf("cannot restore the limits after a failed change: %v", err)
		}
	}
	err = cg.applyLimits(r.Process, before.With(r.Limits), requested.With(r.Limits))
	if err != nil {
		undo()
	}
	return undo, err
}

// applyLimits applies limits to a process's cgroup, or to the task's if process is "".
func (cg *taskCgroups) applyLimits(process string, limits, requested task.Resources) error {
	if process == "" {
		unsupported, err := cg.tree.Task().Limit(cg.withDefaultIOWeight(cg.taskLimits(limits, requested)))
		if err != nil {
			return err
		}
		cg.setUnapplied("limits", unsupported)
		return cg.inheritLimits(limits)
	}
	leaf := cg.tree.Process(process)
	if err := leaf.CreateIfMissing(); err != nil {
		return err
	}
	l := cg.processLimits(limits, requested)
	if weight, divided := cg.leafCPU[process]; divided {
		l.Defaults[cgroup.CPU] = l.CPU == 0
		l.CPU = weight
	}
	l.OOMGroup = cg.launch.oomKillsTask() // on task/, every leaf would count a kill, which hides the victim
	_, err := leaf.Limit(cg.withDefaultIOWeight(l))
	return err
}

// checkCeilings rejects limits that exceed those of an ancestor cgroup. The kernel accepts such
// limits, but the task can never reach them, and a Mesos agent kills the whole container when
// it hits the container's limit.
func (cg *taskCgroups) checkCeilings(requested task.Resources) error {
	for _, limit := range []struct {
		resource cgroup.Resource
		want     float64
		format   func(float64) string
	}{
		{cgroup.RAM, float64(requested.RAM), func(n float64) string { return task.Size(n).String() }},
		{cgroup.CPUHard, requested.CPUHard, formatDecimal},
		{cgroup.Pids, float64(requested.Pids), formatDecimal},
	} {
		if limit.want <= 0 {
			continue
		}
		ceiling, err := cg.tree.Ceiling(limit.resource)
		if err != nil {
			return fmt.Errorf("read the limits of the parent cgroups: %w", err)
		}
		if ceiling.Dir != "" && limit.want > ceiling.Limit*(1+roundingTolerance) {
			return fmt.Errorf("%s (%s) exceeds the limit of %s, which is %s: %s", limit.resource, limit.format(limit.want), cg.describeAncestor(ceiling.Dir), limit.format(ceiling.Limit), cg.ceilingHint())
		}
	}
	return nil
}

// checkInitialLimits checks the limits of a task that has not started. A started task keeps
// running even if the ancestors' limits have changed.
func (cg *taskCgroups) checkInitialLimits() error {
	if cg.taskStarted() {
		return nil
	}
	if err := cg.checkCeilings(cg.machine.RequestedLimits("")); err != nil {
		return err
	}
	for _, p := range cg.launch.Task.Processes {
		if err := cg.checkCeilings(cg.machine.RequestedLimits(p.Name)); err != nil {
			return fmt.Errorf("process %s: %w", p.Name, err)
		}
	}
	return nil
}

// roundingTolerance is the fraction by which the kernel may round a limit: it counts memory in
// pages and CPU quotas in microseconds.
const roundingTolerance = 1e-3

func formatDecimal(n float64) string { return strconv.FormatFloat(n, 'f', -1, 64) }

// describeAncestor describes an ancestor cgroup for error messages.
func (cg *taskCgroups) describeAncestor(dir string) string {
	name := path.Base(dir)
	for _, unit := range []string{".service", ".scope", ".slice"} {
		if strings.HasSuffix(name, unit) {
			return fmt.Sprintf("the enclosing systemd unit %s (%s)", name, dir)
		}
	}
	if cg.config.Callbacks.Contained {
		return fmt.Sprintf("the task's Mesos container (%s)", dir)
	}
	return fmt.Sprintf("the parent cgroup %s", dir)
}

const containerCeilingHint = "request less, or have the framework allocate more to the task"

func (cg *taskCgroups) ceilingHint() string {
	if cg.config.Callbacks.Contained {
		return containerCeilingHint
	}
	return "request less, or raise that limit"
}
