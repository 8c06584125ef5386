package service

import (
	"testing"
	"time"

	"github.com/dewarhq/dewar/internal/health"
	"github.com/dewarhq/dewar/scheduler/api/v1"
	"github.com/dewarhq/dewar/scheduler/core"
)

func TestWhyOfHealthyInstanceHasNoMesosReason(t *testing.T) {
	// Logs before format 3 store the reason with the step.
	task := &core.Task{Status: core.TaskRunning, Host: "host1", Events: []core.Step{{Status: core.TaskRunning, Reason: "REASON_TASK_HEALTH_CHECK_STATUS_UPDATED"}}}
	if got, want := explainStatus(&core.Job{}, &core.Instance{Wanted: core.Runs}, task, time.Now()).Message, "RUNNING on host1"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestPendingTaskBlamesOnlyFatalFailure(t *testing.T) {
	pending := &core.Task{ID: "new", Ancestor: "old", Status: core.TaskPending}
	h := &v1.InstanceHealth{LastFailure: &v1.ProcessFailure{Task: "old", Process: "db", Exit: "exited with status 1"}}
	for _, c := range []struct {
		status    core.Status
		hostFault bool
		want      string
	}{
		{core.TaskFailed, false, v1.CauseProcessFailed},
		{core.TaskFailed, true, v1.CausePending},
		{core.TaskKilled, false, v1.CausePending},
		{core.TaskLost, false, v1.CausePending},
	} {
		ancestor := &core.Task{ID: "old", Status: c.status, Health: &health.Summary{HostFault: c.hostFault}}
		if got := addFailures([]v1.Cause{{Code: v1.CausePending}}, pending, ancestor, h); got[0].Code != c.want {
			t.Errorf("%+v: got %+v", c, got)
		}
	}
}
