package service

import (
	"time"

	"github.com/dewarhq/dewar/scheduler/core"
)

// Users see these states in place of the status of a live task that is not healthy.
const (
	StateCrashLoop core.Status = "CRASH_LOOP"
	StateDegraded  core.Status = "DEGRADED"  // listed, but not ready
	StateNotReady  core.Status = "NOT_READY" // RUNNING, but neither ready nor listed
	StateUnhealthy core.Status = "UNHEALTHY" // like StateNotReady, because a check is failing
)

// StateStopped replaces the failure of a task whose service instance should no longer run.
const StateStopped core.Status = "STOPPED"

// TaskState returns the state that users see for a task.
func TaskState(t *core.Task) core.Status {
	switch {
	case t.Status != core.TaskRunning && t.Status != core.TaskStarting:
		return t.Status
	case t.CrashLooping():
		return StateCrashLoop
	case t.WaitsForRestart() && !t.Listed():
		return StateUnhealthy
	case t.Ready() || t.Status == core.TaskStarting:
		return t.Status
	case t.Listed():
		return StateDegraded
	case t.ChecksFail && !IsStarting(t.Events):
		return StateUnhealthy
	}
	return StateNotReady
}

// IsStarting reports whether a task with these steps is on its way to being ready for the first time.
func IsStarting(steps []core.Step) bool {
	for _, s := range steps {
		wasReady := s.Status == core.TaskRunning && !s.Unready
		wasInterrupted := s.Status == core.TaskKilling || s.Status == core.TaskPartitioned
		if wasReady || wasInterrupted || !s.Status.Active() {
			return false
		}
	}
	return true
}

// InstanceStates returns the state that users see for each instance of a job; "" for one without a task.
func InstanceStates(s *core.State, j *core.Job) []core.Status {
	states := make([]core.Status, j.Size)
	now := time.Now()
	steady := s.SteadyOf(j)
	for i := range states {
		if i < len(steady) && steady[i] {
			states[i] = core.TaskRunning
			continue
		}
		states[i] = InstanceState(s, core.Slot{Job: j.Key, Instance: i}, now)
	}
	return states
}

func InstanceState(s *core.State, slot core.Slot, now time.Time) core.Status {
	inst := s.Instances[slot]
	t := s.Tasks[inst.Task]
	switch {
	case t == nil && inst.Wanted == core.Done && s.Jobs[slot.Job].Cron == nil: // a cron run has its own record
		return core.StatusDiscarded
	case t == nil:
		return ""
	case inst.Wanted != core.Runs && SeverityOf(t.Status) == SeverityFailing && s.Config(t).Job.Service:
		return StateStopped
	case s.CrashLooping(slot, now):
		return StateCrashLoop
	}
	return TaskState(t)
}

// Severity ranks how much attention a status needs.
type Severity int

// These are the severities, as in v1.Job.
const (
	SeverityOK Severity = iota
	SeverityChanging
	SeverityWaiting
	SeverityFailing
)

// SeverityOf returns the severity of a status, or of a state that replaces it.
func SeverityOf(s core.Status) Severity {
	switch s {
	case core.TaskFailed, core.TaskLost, core.TaskThrottled, core.TaskPartitioned, StateCrashLoop, StateUnhealthy:
		return SeverityFailing
	case core.TaskPending, StateDegraded, StateNotReady:
		return SeverityWaiting
	case core.TaskAssigned, core.TaskStarting, core.TaskKilling:
		return SeverityChanging
	}
	return SeverityOK
}

// UpdateStates maps the statuses of updates to the states that users see. They appear next to
// the name of a job, so they must not read as the state of the job itself.
var UpdateStates = map[core.UpdateStatus]string{
	core.RollingForward: "UPDATING",
	core.ForwardPaused:  "UPDATE_PAUSED",
	core.ForwardWaits:   "AWAITING_PULSE",
	core.RollingBack:    "ROLLING_BACK",
	core.BackPaused:     "ROLLBACK_PAUSED",
	core.BackWaits:      "AWAITING_PULSE",
	core.RolledForward:  "UPDATED",
	core.RolledBack:     "ROLLED_BACK",
	core.UpdateAborted:  "UPDATE_ABORTED",
	core.UpdateFailed:   "UPDATE_FAILED",
}

// TaskWithLog returns t or, if t has not started, its ancestor, whose log explains the restart.
func TaskWithLog(s *core.State, t *core.Task) *core.Task {
	if ancestor := s.Tasks[t.Ancestor]; ancestor != nil && (t.Agent == "" || t.Status == core.TaskAssigned) {
		return ancestor
	}
	return t
}
