package service

import (
	"fmt"

	"github.com/dewarhq/dewar/scheduler/fsm"
)

// explainOldExecutor returns a cause if the instance's last attempt to start failed because the
// agent's executor is too old for the task, and "" otherwise. t is the newest task.
func explainOldExecutor(state *fsm.State, t *fsm.Task) string {
	if t.Status.Active() && t.Ran.IsZero() {
		t = state.Tasks[t.Ancestor]
	}
	if t == nil || !t.IsFormatRejected() {
		return ""
	}
	return fmt.Sprintf("dewar-executor%s is too old for the job, and rejected the task; upgrade Dewar on the agents", hostSuffix(t))
}
