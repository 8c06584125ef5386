package fsm

import (
	"fmt"
	"strings"

	"github.com/dewarhq/dewar/scheduler/wording"
	"github.com/dewarhq/dewar/task/health"
)

// Before CauseFormat, some causes were stored only as messages, and such records outlast an upgrade. Each
// method in this file reads a cause from its field, or else from the message of an old record. No other
// rule may read a message. The texts here are the released ones, and never follow a change of the wording.

// IsDrained reports whether the scheduler has killed the task because its host is drained.
func (t *Task) IsDrained() bool {
	return t.KillCause.Drain || strings.HasPrefix(t.KillReason, "drained: ")
}

// isKilledForUpdate reports whether an update has killed the task to start one of a revision.
func (t *Task) isKilledForUpdate(revision int) bool {
	if t.KillCause.Revision != 0 {
		return t.KillCause.Revision == revision
	}
	return t.KillReason == fmt.Sprintf("updated to revision %d", revision)
}

// launchTimedOut reports whether the task is being killed because its launch was never confirmed.
// Formats 1 and 2 record that only in the KillReason.
func (t *Task) launchTimedOut() bool {
	return t.LaunchTimedOut || t.KillReason == wording.LaunchTimeout.Legacy
}

// partitionTimedOut reports whether the task is LOST because its partition_policy has given it up.
func (t *Task) partitionTimedOut() bool {
	const oldMessage = "agent unreachable for longer than the partition_policy allows"
	return t.PartitionTimedOut || (t.Status == TaskLost && t.Events[len(t.Events)-1].Message == oldMessage)
}

// ListForcedStops describes the processes of a KILLED task that did not exit in time.
func (t *Task) ListForcedStops() []string {
	hasValues := t.Health != nil && t.Health.Problem.Value().Kind != ""
	if hasValues || t.Status != TaskKilled || len(t.Events) == 0 {
		return t.ForcedStops
	}
	return health.ConvertForcedStops(t.Events[len(t.Events)-1].Message)
}

// IsFormatRejected reports whether the task has failed because its executor is too old for its format.
func (t *Task) IsFormatRejected() bool {
	if t.Status != TaskFailed {
		return false
	}
	return t.UnsupportedFormat || health.IsFormatRejection(t.Events[len(t.Events)-1].Message)
}

// FailingCheck returns the name of the check that the step's message is about, or "".
func (s Step) FailingCheck() string {
	if s.Check != "" {
		return s.Check
	}
	return health.ConvertUnreadyStep(s.Message)
}

// WasInterrupted reports whether the run was stopped because the next one was due.
func (r *CronRun) WasInterrupted() bool {
	return wording.CodeRunInterrupted.Matches(r.Why) || wording.RunInterrupted.Matches(r.Why)
}

// IsLate reports whether the run was due while the scheduler had no leader.
func (r *CronRun) IsLate() bool {
	return wording.CodeRunLate.Matches(r.Why) || wording.RunLate.Matches(r.Why)
}

// IsUndo reports whether a deployment has created a retained revision to undo its change.
func (j *Job) IsUndo(revision int) bool {
	c := j.Configs[revision]
	if c.Undo || c.IsCronUndo() {
		return true
	}
	u := j.UpdateTo(revision)
	if c.RevertsTo == 0 || u == nil {
		return false
	}
	// A user can give a revert the same reason, but cannot make it skip its canary.
	return u.NoCanary && health.IsUndoReason(u.Steps[0].Message)
}
