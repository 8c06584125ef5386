package fsm

import (
	"slices"
	"time"
)

// PlacedAncestor returns the latest ancestor of a task that was placed, or nil.
func (s *State) PlacedAncestor(t *Task) *Task {
	ancestor := s.Tasks[t.Ancestor]
	for ancestor != nil && ancestor.Agent == "" {
		ancestor = s.Tasks[ancestor.Ancestor]
	}
	return ancestor
}

// MayBeLaunched reports whether a task is waiting for placement only according to a backup. Mesos would
// reject a second launch with its ID. t may be nil.
func (t *Task) MayBeLaunched() bool {
	return t != nil && t.FromBackup && t.Status.AwaitsPlacement()
}

// AssignedAt returns when the task was assigned to its agent, or zero.
func (t *Task) AssignedAt() time.Time {
	if i := slices.IndexFunc(t.Events, func(s Step) bool { return s.Status == TaskAssigned }); i >= 0 {
		return t.Events[i].At
	}
	return time.Time{}
}

// ActiveAgent returns the agent whose resources the task uses; "" if there is none, or if t is
// nil.
func (t *Task) ActiveAgent() string {
	if t == nil || !t.Status.Active() {
		return ""
	}
	return t.Agent
}

// Since returns when the task got its current status.
func (t *Task) Since() time.Time { return t.Events[len(t.Events)-1].At }

// Config returns the configuration that a task runs.
func (s *State) Config(t *Task) *Config { return s.Jobs[t.Job].Configs[t.Revision] }

// ExecutorID returns the Mesos ID of the task's executor. Aurora's client finds the sandbox by the
// prefix that Aurora gives it.
func (t *Task) ExecutorID() string {
	if t.Thermos {
		return "thermos-" + t.ID
	}
	return t.ID
}

// IsLive reports whether a task was launched, can be reached and is not being stopped. t may be nil.
func (t *Task) IsLive() bool {
	return t != nil && (t.Status == TaskAssigned || t.Status == TaskStarting || t.Status == TaskRunning)
}

// IsPending reports whether a task, which may be nil, is PENDING.
func (t *Task) IsPending() bool { return t != nil && t.Status == TaskPending }

// MayRun reports whether a task is active on an agent, or was given up without its end being confirmed.
func (t *Task) MayRun() bool {
	if t == nil || t.Status != TaskLost {
		return t.ActiveAgent() != ""
	}
	return t.WasUnreachable()
}

// WasReady reports whether the history of a task shows it RUNNING and ready.
func (t *Task) WasReady() bool {
	return slices.ContainsFunc(t.Events, func(step Step) bool { return step.Status == TaskRunning && !step.Unready })
}

// hasStarted reports whether a task is on its host now, as far as is known. It is false again once
// the task is unreachable or has terminated.
func (t *Task) hasStarted() bool {
	return t.Status == TaskStarting || t.Status == TaskRunning || t.Status == TaskKilling
}

// IsKept reports whether a task, which may be nil, is active and the scheduler has not killed it.
func (t *Task) IsKept() bool { return t != nil && t.Status.Active() && t.KillReason == "" }

// HistoryGap returns the index of the step before which appendStep may have deleted steps, or -1.
func (t *Task) HistoryGap() int {
	if len(t.Events) < MaxSteps-1 {
		return -1
	}
	return MaxSteps / 2
}
