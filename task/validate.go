package task

import (
	"fmt"
	"strings"
)

// Validate returns the problems that make a task invalid. It stops collecting when there are
// more than MaxErrors. Each message explains what to change. A task without problems can be
// run: every name in it refers to something that exists, and its graph has no cycle.
//
// The task must have its defaults filled in. Templates are treated as plain text.
func (t *Task) Validate() Problems {
	v := &validator{Task: t, index: t.indexes(), timedChecks: make(map[int]bool)}
	v.task()
	for i := range t.Processes {
		v.process(i)
	}
	v.order()
	return v.problems
}

type validator struct {
	*Task
	index    map[string]int
	problems Problems
	hints    int // number of suggestions made for unknown names

	taskCPUs    *cpuSet      // parsed on first use; empty if the task's cpuset is invalid
	timedChecks map[int]bool // processes that checkReadyTimeout has examined
}

func (v *validator) full() bool { return len(v.problems) > MaxErrors }

func (v *validator) add(path Path, format string, args ...any) {
	if !v.full() {
		v.problems = append(v.problems, Problem{path, TruncateMessage(fmt.Sprintf(format, args...))})
	}
}

// addErr adds a problem if err is not nil. The text of err continues the sentence.
func (v *validator) addErr(path Path, err error, format string, args ...any) {
	if err != nil && !v.full() {
		v.add(path, "%s %s", fmt.Sprintf(format, args...), err)
	}
}

func (v *validator) task() {
	if len(v.Processes) == 0 {
		v.add(Path{"processes"}, "the task requires at least one process")
		return
	}
	if v.Name != v.Processes[0].Name { // by default the names are equal, and the process' is reported
		v.addErr(Path{"name"}, CheckName(v.Name), "task name %s", Quote(v.Name))
	}
	v.nonNegativeCount(Path{"max_failures"}, v.MaxFailures, "0 means no limit")
	v.nonNegativeCount(Path{"max_concurrency"}, v.MaxConcurrency, "0 means no limit")
	v.nonNegativeDuration(Path{"finalization_wait"}, v.FinalizationWait)
	v.resources(Path{"resources"}, v.Resources)
	validateChoice(v, Path{"oom"}, v.OOM, OOMs)
	validateChoice(v, Path{"disk_action"}, v.DiskAction, DiskActions)
	v.keepLogs()
	v.allowUsers()
	v.behaviors()
	v.attributes(Path{}, &v.Attributes)
	v.isolation(v.Isolation)
	v.storage()
	if v.Check != nil {
		v.checks([]checkRef{{"", Path{"check"}, v.Check}})
	}
	v.lifecycle(v.Lifecycle)
	v.announce(v.Announce)
	v.fixedPorts()
	v.notify(v.Notify)
	v.artifacts()
	v.files()
}

func (v *validator) nonNegativeCount(path Path, n int, zero string) {
	if n < 0 {
		v.add(path, "%s must not be negative (got %d; %s)", lastStep(path), n, zero)
	}
}

func (v *validator) nonNegativeDuration(path Path, d Duration) {
	if d < 0 {
		v.add(path, "%s must not be negative (got %s)", lastStep(path), d)
	}
}

func (v *validator) positiveDuration(path Path, d Duration) {
	if d <= 0 {
		v.add(path, "%s must be positive, not %s", lastStep(path), d)
	}
}

func lastStep(path Path) any { return path[len(path)-1] }

func (v *validator) allowUsers() {
	for i, name := range v.AllowUsers {
		if name == "" || strings.Contains(name, ":") {
			v.add(Path{"allow_users", i}, "allow_users: invalid user %s: specify a name or a UID, without a group", Quote(name))
		}
	}
}
