package v1

import (
	"strings"

	"github.com/dewarhq/dewar/task/health"
)

// JobHealth summarizes the health of a job's instances.
type JobHealth struct {
	Ready        int `json:"ready"`         // instances that are ready
	Degraded     int `json:"degraded"`      // instances that are listed, but not ready
	CrashLooping int `json:"crash_looping"` // instances in a crash loop
	Restarts     int `json:"restarts"`      // total over all instances
}

// InstanceHealth is the health of an instance.
type InstanceHealth struct {
	Ready       bool            `json:"ready"`                  // its newest task, or either task of an overlap, passes all checks, runs all non-ephemeral processes and is not being stopped
	Listed      bool            `json:"listed"`                 // the same, ignoring processes with neither a check nor a named port; the condition for being an endpoint
	CrashLoop   bool            `json:"crash_loop"`             // one of its processes, or the whole task, keeps failing
	Restarts    int             `json:"restarts"`               // restarts of failed processes and of exited tasks since the instance was last started or updated, counted over its retained tasks
	LastFailure *ProcessFailure `json:"last_failure,omitempty"` // the most recent failure in the same period

	PendingRestarts int `json:"pending_restarts,omitempty"` // failures of processes that restarts does not count yet
}

// ProcessFailure is a failed run of a process.
type ProcessFailure struct {
	Task    string `json:"task"` // task ID
	Process string `json:"process"`
	Exit    string `json:"exit"`             // how the run ended, for example "exited with status 1"
	Output  string `json:"output,omitempty"` // the last line of stderr or stdout, or both with labels

	StoppedBy  string `json:"stopped_by,omitempty"`  // check, ready_timeout or max_runtime, if that has stopped the run; exit is then only a consequence
	StopReason string `json:"stop_reason,omitempty"` // the details of stopped_by
}

// String describes the failure in one line, with the output quoted. If a check has stopped the run,
// the line begins with that check.
func (f *ProcessFailure) String() string {
	failure := health.Failure{Process: f.Process, Exit: f.Exit, Output: f.Output, StoppedBy: health.StopRule(f.StoppedBy), StopReason: f.StopReason}
	return failure.DescribeWithOutput()
}

// Explain returns a one-line explanation of an instance's state, which may be empty. The
// instance must have a task.
func (i *Instance) Explain() string {
	h := i.Health
	message := health.Reword(i.Task.Message)
	switch {
	case h == nil:
		return message
	case h.CrashLoop && h.LastFailure != nil:
		return "crash loop: " + h.LastFailure.String()
	case h.CrashLoop:
		return strings.TrimSuffix("crash loop: "+strings.TrimPrefix(message, "crash loop: "), ": ")
	}
	return message
}
