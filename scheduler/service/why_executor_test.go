package service

import (
	"testing"

	"github.com/dewarhq/dewar/scheduler/fsm"
)

func TestExplainOldExecutor(t *testing.T) {
	const tooOld = "dewar-executor on host1 is too old for the job, and rejected the task; upgrade Dewar on the agents"
	for _, c := range []struct {
		message   string
		hasLabel  bool
		wantCause string
	}{
		{"any wording", true, tooOld},
		{`Cannot run task "t1": read the assignment: unsupported format version 12 (supported: 1 to 9).`, false, tooOld}, // from 0.15
		{`Cannot run task "t1": read the assignment: unexpected EOF.`, false, ""},
	} {
		failed := &fsm.Task{ID: "t1", Host: "host1", Status: fsm.TaskFailed, UnsupportedFormat: c.hasLabel}
		failed.Events = []fsm.Step{{Status: fsm.TaskFailed, Message: c.message}}
		state := &fsm.State{Tasks: map[string]*fsm.Task{"t1": failed}}
		for _, newest := range []*fsm.Task{failed, {Status: fsm.TaskThrottled, Ancestor: "t1"}} {
			if got := explainOldExecutor(state, newest); got != c.wantCause {
				t.Errorf("%s task after %q: got %q, want %q", newest.Status, c.message, got, c.wantCause)
			}
		}
	}
}
