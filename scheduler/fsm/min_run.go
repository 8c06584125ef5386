package fsm

import (
	"slices"
	"time"

	"github.com/dewarhq/dewar/task/health"
)

// The rules in this file only replay logs with tasks that 0.11 has launched. Add none.
//
// A server can pass its readiness check and crash a moment later. An executor's rate limit usually hides
// that, because it delays the report of readiness until health.MinRun after the previous report. But from
// MinRunFormat on, a scheduler of 0.11 asks for the report at once (task.Assignment.PromptReadiness), and
// the task obeys whenever it starts, even if a later version leads by then. The State does not say which
// version has launched a task, so the rules look at all tasks. For the others, the rate limit outlasts them.
//
// A task that has become ready after it became RUNNING is fresh until it has been RUNNING for
// health.MinRun. These rules apply to a fresh task:
//
//   - It does not pass in an update or overlap, even without a watch.
//   - If one of its processes fails, the watch has not begun.

// hasMinRun reports whether the tasks of a configuration can be fresh. A task without checks needs no
// rule, because it is ready only after its processes have run for health.MinRun.
func (s *State) hasMinRun(c *Config) bool { return s.Format >= MinRunFormat && c.HasChecks() }

// freshUntil returns the time until which a task is fresh whenever it is ready, or zero if it never is.
func (s *State) freshUntil(t *Task) time.Time {
	ranUnready := slices.ContainsFunc(t.Events, func(step Step) bool { return step.Status == TaskRunning && step.Unready })
	if !ranUnready || !s.hasMinRun(s.Config(t)) {
		return time.Time{}
	}
	return t.Ran.Add(health.MinRun)
}

// isFresh reports whether a task, which may be nil, is fresh.
func (s *State) isFresh(t *Task, now time.Time) bool {
	return t.Ready() && now.Before(s.freshUntil(t))
}

// wasReadyAfterMinRun reports whether a task has ever been ready without being fresh.
func (s *State) wasReadyAfterMinRun(t *Task, now time.Time) bool {
	freshUntil := s.freshUntil(t)
	end := now
	for _, step := range slices.Backward(t.Events) {
		if step.Status == TaskRunning && !step.Unready && !end.Before(freshUntil) {
			return true
		}
		end = step.At
	}
	return false
}

// watchEnd returns the end of a watch that begins now, or zero if the task passes immediately.
func (ap *applier) watchEnd(t *Task, watch time.Duration) time.Time {
	if ap.isFresh(t, ap.now) {
		watch = max(watch, ap.freshUntil(t).Sub(ap.now))
	}
	if watch == 0 {
		return time.Time{}
	}
	return ap.now.Add(watch)
}
