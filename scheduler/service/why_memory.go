package service

import (
	"slices"

	"github.com/dewarhq/dewar/scheduler/fsm"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/task/health"
)

// memoryHint is the advice for a task that needsMemoryHint. Its process may seem to fit in ram, and
// the agent does not report what else has used the container's memory.
const memoryHint = "check commands and hooks count toward the container's memory limit, so ram must cover them too"

// needsMemoryHint reports whether a task, which may be nil, has check commands or hooks, and its agent
// has destroyed its container at the memory limit.
func needsMemoryHint(state *fsm.State, t *fsm.Task) bool {
	if t == nil || t.Status != fsm.TaskFailed {
		return false
	}
	// The executor reports the task's own limits with the same reason, but with a final summary.
	byExecutor := t.Health != nil && t.Health.Why().Kind == health.TaskEnded
	if byExecutor || statusStep(t).Reason != "REASON_CONTAINER_LIMITATION_MEMORY" {
		return false
	}
	config := state.Config(t)
	return config != nil && hasCommands(&config.Job.Task)
}

// hasCommands reports whether a task has a check command, a capture or a pre_stop command.
func hasCommands(t *task.Task) bool {
	for _, c := range t.AllChecks() {
		if c.Shell != "" || len(c.Argv) > 0 || c.Capture != "" {
			return true
		}
	}
	return slices.ContainsFunc(t.Processes, func(p task.Process) bool {
		return p.PreStop != nil && p.PreStop.HTTP == nil
	})
}
