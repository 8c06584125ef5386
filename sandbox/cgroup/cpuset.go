package cgroup

import (
	"errors"
	"fmt"
	"path"
	"slices"
	"syscall"

	"github.com/dewarhq/dewar/task"
)

// cpusetV2 writes cpuset.cpus (since 5.0). An empty value inherits the parent's CPUs.
func cpusetV2(l Limits) []setting {
	s := setting{resource: CPUSet, requested: l.CPUSet != "", file: "cpuset.cpus", value: l.CPUSet}
	if l.CPUSet == "" {
		s.write = clearCPUSetV2
	}
	return []setting{s}
}

// clearCPUSetV2 removes a limit. The kernel rejects the empty set for a cgroup with processes, but
// the set of all CPUs has the same effect.
func clearCPUSetV2(dir string) error {
	err := writeFile(dir+"/cpuset.cpus", "\n")
	if !errors.Is(err, syscall.ENOSPC) {
		return err
	}
	all, err := readFile("/sys/devices/system/cpu/possible")
	if err != nil {
		return err
	}
	return writeFile(dir+"/cpuset.cpus", all)
}

// cpusetV1 writes cpuset.cpus. Without a limit it copies the parent's CPUs, because no process
// can join an empty cpuset (ENOSPC).
func cpusetV1(l Limits) []setting {
	s := setting{resource: CPUSet, requested: l.CPUSet != "", file: "cpuset.cpus", value: l.CPUSet}
	if l.CPUSet == "" {
		s.force = true
		s.write = func(dir string) error { return copyFromParent(dir, "cpuset.cpus") }
	}
	return []setting{s}
}

// unenforcedCPUSet checks a set against the CPUs that the enclosing cgroups allow. v2 accepts any
// set, and uses the allowed CPUs in it or, if there are none, all allowed CPUs. v1 rejects the set.
func (t *Tree) unenforcedCPUSet(set string) []Unapplied {
	if t.location.Unified == "" || t.Task().v1("cpuset") != "" {
		return nil
	}
	effective, err := readFile(path.Dir(t.location.Unified) + "/cpuset.cpus.effective")
	if err != nil { // without the controller, Limit fails
		return nil
	}
	wanted, wantedErr := task.ParseCPUSet(set)
	allowed, allowedErr := task.ParseCPUSet(effective)
	usable := slices.DeleteFunc(slices.Clone(wanted), func(cpu int) bool { return !slices.Contains(allowed, cpu) })
	if wantedErr != nil || allowedErr != nil || len(usable) == len(wanted) {
		return nil
	}
	reason := fmt.Sprintf("%s was requested, but the enclosing cgroup allows only %s", set, effective)
	return []Unapplied{{Resource: CPUSet, Reason: reason, Partial: len(usable) > 0}}
}

// inheritCPUSet copies the parent's CPUs and memory nodes to a new v1 cgroup. No process can
// join it until both are set.
func inheritCPUSet(dir string) error {
	for _, name := range []string{"cpuset.cpus", "cpuset.mems"} {
		current, err := readFile(path.Join(dir, name))
		if err == nil && current == "" {
			err = copyFromParent(dir, name)
		}
		if err != nil {
			return fmt.Errorf("create cpuset: %w", err)
		}
	}
	return nil
}

func copyFromParent(dir, name string) error {
	parent, err := readFile(path.Join(path.Dir(dir), name))
	current, currentErr := readFile(path.Join(dir, name))
	if err := errors.Join(err, currentErr); err != nil || parent == current {
		return err
	}
	return writeFile(path.Join(dir, name), parent)
}
