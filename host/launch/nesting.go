package launch

import (
	"os"
	"slices"
	"strings"

	"github.com/dewarhq/dewar/internal/proc"
	"github.com/dewarhq/dewar/sandbox/cgroup"
	"github.com/dewarhq/dewar/taskdir"
)

// InsideAnyTask reports whether this process belongs to a task. Whatever it starts, including
// another task, then ends with that task.
func InsideAnyTask() bool {
	if h, err := cgroup.Detect(); err == nil && h.InTask {
		return true
	}
	return slices.ContainsFunc(ancestors(), isShim)
}

// InsideTask reports whether stopping a task would kill this process.
func InsideTask(v *taskdir.View) bool {
	if slices.Contains(ancestors(), v.Shim) {
		return true
	}
	h, err := cgroup.Detect() // "dewar exec" enters the cgroups without descending from the shim
	if err != nil || v.Cgroups == nil {
		return false
	}
	for controller, own := range h.Own {
		dir := v.Cgroups.Location.V1[controller]
		if controller == cgroup.UnifiedKey {
			dir = v.Cgroups.Location.Unified
		}
		if dir != "" && strings.HasPrefix(own, dir+"/") {
			return true
		}
	}
	return false
}

// ancestors returns the PIDs of this process's ancestors. A shim is a subreaper, so it remains an
// ancestor of its task's daemons.
func ancestors() (pids []int) {
	for pid := os.Getppid(); pid > 0; {
		pids = append(pids, pid)
		stat, err := proc.ReadStat(pid)
		if err != nil {
			break
		}
		pid = stat.Ppid
	}
	return pids
}
