package core

import (
	"slices"

	"github.com/dewarhq/dewar/task"
)

// To Mesos a task stays RUNNING while its readiness checks do not pass, or while a process that is
// unhealthy is restarted. Such a task does not serve: it is not good for an update, no sla_policy
// counts it, and it is no endpoint. Each change of that is a Step of the task.

// Serves reports whether a task is RUNNING, and none of its checks is known to fail. It may be nil.
func (t *Task) Serves() bool { return t != nil && t.Status == TaskRunning && !t.unready() }

// unready reports whether the task did not serve when it was last RUNNING.
func (t *Task) unready() bool {
	for _, step := range slices.Backward(t.Events) {
		if step.Status == TaskRunning {
			return step.Unready
		}
	}
	return false
}

// turnsReady reports whether a status update changes only whether a RUNNING task serves.
func (r *Reported) turnsReady(t *Task) bool {
	return r.Ready != nil && r.Status == TaskRunning && t != nil && t.Status == TaskRunning && *r.Ready == t.unready()
}

// noteReady completes the step in which a task becomes RUNNING, or stays so. The master's answer
// to a reconciliation says nothing of checks, and may come before the executor's update. A task
// that replaces another one waits for that.
func (f *fold) noteReady(step *Step, t *Task, r *Reported) {
	inst := f.Instances[t.Slot()]
	switch {
	case r.Ready != nil:
		step.Unready = !*r.Ready
	case t.Ran.IsZero() && inst != nil && (inst.Overlap || !inst.Updating.IsZero()):
		step.Unready = HasReadiness(&f.Config(t).Job)
	default:
		step.Unready = t.unready()
	}
	if step.Unready {
		why := "a readiness check does not pass"
		if r.Ready != nil && r.Message != "" {
			why = r.Message
		}
		step.Message = "it does not serve: " + why
	}
}

// HasReadiness reports whether the task of a job has a readiness check.
func HasReadiness(j *task.Job) bool {
	for _, c := range j.Task.AllChecks() {
		if c.Role == task.Readiness {
			return true
		}
	}
	return false
}

// serving reports whether the newest task of an instance serves.
func (s *State) serving(slot Slot) bool { return s.Tasks[s.Instances[slot].Task].Serves() }
