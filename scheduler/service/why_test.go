package service

import (
	"testing"
	"time"

	"github.com/dewarhq/dewar/scheduler/core"
)

func TestWhyOfHealthyInstanceHasNoMesosReason(t *testing.T) {
	// Logs before format 3 store the reason with the step.
	task := &core.Task{Status: core.TaskRunning, Host: "host1", Events: []core.Step{{Status: core.TaskRunning, Reason: "REASON_TASK_HEALTH_CHECK_STATUS_UPDATED"}}}
	if got, want := explainStatus(&core.Job{}, &core.Instance{Wanted: core.Runs}, task, time.Now()).Message, "RUNNING on host1"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}
