package service

import (
	"time"

	"github.com/dewarhq/dewar/scheduler/fsm"
)

// Users see these states in place of the status of a live task that is not healthy.
const (
	StateCrashLoop fsm.Status = "CRASH_LOOP"
	StateDegraded  fsm.Status = "DEGRADED"  // listed, but not ready
	StateNotReady  fsm.Status = "NOT_READY" // RUNNING, but neither ready nor listed
	StateUnhealthy fsm.Status = "UNHEALTHY" // like StateNotReady, because a check is failing
)

// StateStopped replaces the failure of a task whose service instance should no longer run.
const StateStopped fsm.Status = "STOPPED"

// TaskState returns the state that users see for a task.
func TaskState(t *fsm.Task) fsm.Status {
	switch {
	case t.Status != fsm.TaskRunning && t.Status != fsm.TaskStarting:
		return t.Status
	case t.CrashLooping():
		return StateCrashLoop
	case t.WaitsForRestart() && !t.Listed():
		return StateUnhealthy
	case t.Ready() || t.Status == fsm.TaskStarting:
		return t.Status
	case t.Listed():
		return StateDegraded
	case t.ChecksFail && !IsStarting(t.Events):
		return StateUnhealthy
	}
	return StateNotReady
}

// IsStarting reports whether a task with these steps is on its way to being ready for the first time.
func IsStarting(steps []fsm.Step) bool {
	for _, s := range steps {
		wasReady := s.Status == fsm.TaskRunning && !s.Unready
		wasInterrupted := s.Status == fsm.TaskKilling || s.Status == fsm.TaskPartitioned
		if wasReady || wasInterrupted || !s.Status.Active() {
			return false
		}
	}
	return true
}

// InstanceStates returns the state that users see for each instance of a job; "" for one without a task.
func InstanceStates(s *fsm.State, j *fsm.Job) []fsm.Status {
	states := make([]fsm.Status, j.Size)
	now := time.Now()
	steady := s.SteadyOf(j)
	for i := range states {
		if i < len(steady) && steady[i] {
			states[i] = fsm.TaskRunning
			continue
		}
		states[i] = InstanceState(s, fsm.Slot{Job: j.Key, Instance: i}, now)
	}
	return states
}

// InstanceState returns the state that users see for an instance. During an overlap, that is the state of
// the task that serves, unless the new one is failing.
func InstanceState(s *fsm.State, slot fsm.Slot, now time.Time) fsm.Status {
	inst := s.Instances[slot]
	t := s.Tasks[inst.Task]
	switch {
	case t == nil && inst.Wanted == fsm.Done && s.Jobs[slot.Job].Cron == nil: // a cron run has its own record
		return fsm.StatusDiscarded
	case t == nil:
		return ""
	case inst.Wanted != fsm.Runs && SeverityOf(t.Status) == SeverityFailing && s.Config(t).Job.Service:
		return StateStopped
	case s.CrashLooping(slot, now):
		return StateCrashLoop
	}
	state := TaskState(t)
	if serving := s.ServingTask(slot); serving != t && SeverityOf(state) != SeverityFailing {
		return TaskState(serving)
	}
	return state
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
func SeverityOf(s fsm.Status) Severity {
	switch s {
	case fsm.TaskFailed, fsm.TaskLost, fsm.TaskThrottled, fsm.TaskPartitioned, StateCrashLoop, StateUnhealthy:
		return SeverityFailing
	case fsm.TaskPending, StateDegraded, StateNotReady:
		return SeverityWaiting
	case fsm.TaskAssigned, fsm.TaskStarting, fsm.TaskKilling:
		return SeverityChanging
	}
	return SeverityOK
}

// UpdateStates maps the statuses of updates to the states that users see. They appear next to
// the name of a job, so they must not read as the state of the job itself.
var UpdateStates = map[fsm.UpdateStatus]string{
	fsm.RollingForward: "UPDATING",
	fsm.ForwardPaused:  "UPDATE_PAUSED",
	fsm.ForwardWaits:   "AWAITING_PULSE",
	fsm.RollingBack:    "ROLLING_BACK",
	fsm.BackPaused:     "ROLLBACK_PAUSED",
	fsm.BackWaits:      "AWAITING_PULSE",
	fsm.RolledForward:  "UPDATED",
	fsm.RolledBack:     "ROLLED_BACK",
	fsm.UpdateAborted:  "UPDATE_ABORTED",
	fsm.UpdateFailed:   "UPDATE_FAILED",
}

// TaskWithLog returns t or, if t has not started, its ancestor, whose log explains the restart.
func TaskWithLog(s *fsm.State, t *fsm.Task) *fsm.Task {
	if ancestor := s.Tasks[t.Ancestor]; ancestor != nil && (t.Agent == "" || t.Status == fsm.TaskAssigned) {
		return ancestor
	}
	return t
}
