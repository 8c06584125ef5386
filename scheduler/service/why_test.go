package service

import (
	"testing"
	"time"

	v1 "github.com/dewarhq/dewar/scheduler/api/v1"
	"github.com/dewarhq/dewar/scheduler/fsm"
	"github.com/dewarhq/dewar/task/health"
)

func TestWhyOfHealthyInstanceHasNoMesosReason(t *testing.T) {
	// Logs before format 3 store the reason with the step.
	task := &fsm.Task{Status: fsm.TaskRunning, Host: "host1", Events: []fsm.Step{{Status: fsm.TaskRunning, Reason: "REASON_TASK_HEALTH_CHECK_STATUS_UPDATED"}}}
	if got, want := explainStatus(&fsm.Job{}, &fsm.Instance{Wanted: fsm.Runs}, task, time.Now()).Message, "RUNNING on host1"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestPendingTaskBlamesOnlyFatalFailure(t *testing.T) {
	pending := &fsm.Task{ID: "new", Ancestor: "old", Status: fsm.TaskPending}
	h := &v1.InstanceHealth{LastFailure: &v1.ProcessFailure{Task: "old", Process: "db", Exit: "exited with status 1"}}
	for _, c := range []struct {
		status    fsm.Status
		hostFault bool
		want      string
	}{
		{fsm.TaskFailed, false, v1.CauseProcessFailed},
		{fsm.TaskFailed, true, v1.CausePending},
		{fsm.TaskKilled, false, v1.CausePending},
		{fsm.TaskLost, false, v1.CausePending},
	} {
		ancestor := &fsm.Task{ID: "old", Status: c.status, Health: &health.Summary{HostFault: c.hostFault}}
		if got := addFailures([]v1.Cause{{Code: v1.CausePending}}, pending, ancestor, h); got[0].Code != c.want {
			t.Errorf("%+v: got %+v", c, got)
		}
	}
}
