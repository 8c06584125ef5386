package supervisor

import (
	"maps"
	"slices"
	"strings"

	"github.com/dewarhq/dewar/sandbox"
	"github.com/dewarhq/dewar/sandbox/cgroup"
	"github.com/dewarhq/dewar/task"
)

// setUnapplied reports settings that do not take effect, and replaces the previous report from
// the same source, which is any name for the code that reports. The settings are saved in the
// groups file, where "dewar run", "status", "why" and "doctor" find them, and passed to
// Callbacks.NotApplied. Call it from ensureCreated if possible, because "dewar run --detach"
// warns only about what is known before the first process starts.
func (cg *taskCgroups) setUnapplied(source string, settings []cgroup.Unapplied) {
	cg.unapplied[source] = settings
	var all []cgroup.Unapplied
	for _, name := range slices.Sorted(maps.Keys(cg.unapplied)) {
		all = append(all, cg.unapplied[name]...)
	}
	if notify := cg.config.Callbacks.NotApplied; notify != nil {
		notify(cg.describeUnapplied(all))
	}
	if slices.Equal(all, cg.savedUnapplied) {
		return
	}
	groups, _, err := sandbox.ReadCgroups(cg.config.Dir)
	if err == nil {
		groups.Unapplied = all
		err = groups.Write(cg.config.Dir)
	}
	if err != nil {
		cg.config.logf("cannot save the settings that are not applied (%v): %v", all, err)
		return
	}
	cg.savedUnapplied = all
}

// describeUnapplied describes, in one line, the requested settings that do not take effect.
func (cg *taskCgroups) describeUnapplied(all []cgroup.Unapplied) string {
	var parts []string
	if names := cg.limitsWithoutCgroups(); len(names) > 0 {
		parts = append(parts, strings.Join(names, ", ")+": the task has no cgroups, so only the agent's limits apply")
	}
	for _, u := range all {
		if !u.Default {
			parts = append(parts, u.String())
		}
	}
	return strings.Join(parts, "; ")
}

// limitsWithoutCgroups names the requested limits that require cgroups, if the task has none.
func (cg *taskCgroups) limitsWithoutCgroups() []string {
	if cg.tree != nil {
		return nil
	}
	own := cg.machine.RequestedLimits("")
	if cg.launch.isInMesosLeaf() { // the agent enforces the task's allocation
		own.CPU = 0
		own.RAM = 0
	}
	names := cgroupLimitNames(own)
	for _, p := range cg.launch.Task.Processes {
		if len(cgroupLimitNames(p.Limits())) > 0 {
			names = append(names, "resources of process "+p.Name)
		}
	}
	return names
}

// cgroupLimitNames names the limits that are set in r and require cgroups.
func cgroupLimitNames(r task.Resources) (names []string) {
	for _, limit := range []struct {
		name cgroup.Resource
		set  bool
	}{
		{cgroup.CPU, r.CPU > 0}, {cgroup.CPUHard, r.CPUHard > 0}, {cgroup.CPUSet, r.CPUSet != ""},
		{cgroup.RAM, r.RAM > 0}, {cgroup.RAMSoft, r.RAMSoft > 0}, {cgroup.Swap, r.Swap > 0},
		{cgroup.Pids, r.Pids > 0}, {"io", r.IO != nil},
	} {
		if limit.set {
			names = append(names, string(limit.name))
		}
	}
	return names
}
