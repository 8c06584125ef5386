package file

import (
	"maps"
	"slices"

	"github.com/dewarhq/dewar/task"
)

// entryChecker collects the settings of an entry that are valid but probably a mistake. Unlike
// task.Task.Warnings, it can tell a default from a value that the user wrote.
type entryChecker struct {
	file     *File
	entry    locatedEntry
	taskPath task.Path // from the entry to its task
	warnings []Error
}

func entryWarnings(f *File, e locatedEntry) []Error {
	c := &entryChecker{file: f, entry: e}
	if e.Job != nil {
		c.taskPath = task.Path{"task"}
		c.checkAvailability(e.Job)
		c.checkPlacement(e.Job)
		c.checkSelfHealing(e.Job)
	}
	for _, w := range e.Task.Warnings() {
		c.warn(c.taskPath.With(w.Path...), "%s", w.Sentence)
	}
	for i := range e.Task.Processes {
		c.checkRestart(&e.Task.Processes[i], c.taskPath.With("processes", i))
		c.checkWrapper(&e.Task.Processes[i], c.taskPath.With("processes", i))
	}
	return c.warnings
}

// warn adds a warning about the value at a path in the entry.
func (c *entryChecker) warn(path task.Path, format string, args ...any) {
	top := c.file.top
	c.warnings = append(c.warnings, errorAt(top.positionOf(top.sourcePath(c.entry.path.With(path...))), format, args...))
}

// isWritten reports whether the map at a path in the entry has a field.
func (c *entryChecker) isWritten(path task.Path, field string) bool {
	return c.file.top.follow(c.entry.path.With(path...)).field(field) != nil
}

func (c *entryChecker) checkAvailability(j *task.Job) {
	overlap := j.Update != nil && j.Update.Overlap
	if overlap && len(j.Task.Ports) > 0 {
		c.warn(task.Path{"update_config", "overlap"},
			"overlap with the fixed port %s requires a spare host, because the old and the new task cannot share one: without it, an update fails after start_timeout",
			task.Quote(j.Task.FixedPortNames()[0]))
	}
	if j.SLA == nil {
		return
	}
	if j.SLA.Count > 0 && j.SLA.Count >= j.Instances && !j.Everywhere && !overlap {
		c.warn(task.Path{"sla_policy", "count"},
			"sla_policy count (%d) is not less than instances (%d), so a drain waits until its deadline: add an instance, lower count, or set overlap: true in update_config",
			j.SLA.Count, j.Instances)
	}
	// Aurora files are printed without their defaults, and Thrift clients send sla_aware separately.
	if j.SLA.Coordinator != "" && c.file.isHandwritten() && !c.isWritten(task.Path{"update_config"}, "sla_aware") {
		c.warn(task.Path{"sla_policy"}, "updates do not ask the coordinator by default: set sla_aware: true in update_config, or sla_aware: false if that is intended")
	}
}

func (c *entryChecker) checkPlacement(j *task.Job) {
	for _, attribute := range slices.Sorted(maps.Keys(j.Constraints)) {
		constraints, _ := j.ConstraintsOn(attribute) // validation reports the error
		if slices.ContainsFunc(constraints, task.AttributeConstraint.Unsatisfiable) {
			c.warn(task.Path{"constraints", attribute}, "no agent satisfies the constraint %s on %s, so the job stays PENDING",
				task.Quote(j.Constraints[attribute]), task.Quote(attribute))
		}
	}
}

func (c *entryChecker) checkSelfHealing(j *task.Job) {
	if pin := j.PinnedBy(); j.RescheduleAfter > 0 && pin != "" {
		c.warn(task.Path{"reschedule_after"}, "reschedule_after has no effect, because instances of a job with %s never move", pin)
	}
	if j.RestartBudget != nil && !hasLivenessCheck(&j.Task) {
		c.warn(task.Path{"restart_budget"}, "restart_budget has no effect, because the task has no liveness check")
	}
}

func hasLivenessCheck(t *task.Task) bool {
	for _, c := range t.AllChecks() {
		if c.Role == task.Liveness {
			return true
		}
	}
	return false
}

func (c *entryChecker) checkRestart(p *task.Process, at task.Path) {
	if !p.Daemon || p.Final {
		return
	}
	if p.MaxFailures == 1 && !c.isWritten(at, "max_failures") {
		c.warn(at.With("daemon"),
			"daemon process %s is not restarted after a crash: use restart: always instead of daemon: true, or set max_failures: 1 if that is intended", task.Quote(p.Name))
	}
	isBatch := c.entry.Job != nil && !c.entry.Job.Service
	if isBatch && !p.Ephemeral && c.isWritten(at, "restart") {
		c.warn(at.With("restart"),
			"process %s has restart: always, so this batch job never finishes: set service: true on the job, or use restart: on-failure", task.Quote(p.Name))
	}
}
