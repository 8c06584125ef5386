package service

import (
	"testing"

	"github.com/dewarhq/dewar/scheduler/core"
	"github.com/dewarhq/dewar/task"
)

func TestExplainOldExecutor(t *testing.T) {
	const key = "www/prod/web"
	job := task.Job{RestartBudget: &task.RestartBudget{}, Priority: 1, Task: task.Task{
		Storage:   []task.Storage{{Name: "data", User: "db"}},
		Isolation: &task.Isolation{Network: task.NetworkPrivate, Users: task.Host},
		Processes: []task.Process{{Name: "a", Cmdline: "serve {{task.address}}", MaxRuntime: 1}, {Name: "b", User: "db:db", MaxRuntime: 1}},
	}}
	for message, want := range map[string]string{
		`Run task "t1": read the assignment: its format is version 3, and this program knows only 1 and 2.`: "restart_budget, task.storage, {{task.address}}",
		`Cannot run task "t1": read the assignment: unsupported format version 4 (supported: 1 to 3).`:      "task.storage.user, {{task.address}}",
		`Cannot run task "t1": read the assignment: unsupported format version 5 (supported: 1 to 4).`:      "task.storage.user",
		`Run task "t1": read the assignment: its format is version 5, and this program knows only 1.`:       "a user with a group, restart_budget, task.isolation.network: private, task.processes.max_runtime, task.storage, {{task.address}}",
		`Cannot run task "t1": read the assignment: unexpected EOF.`:                                        "",
	} {
		if want != "" {
			want = "dewar-executor on host1 is too old for " + want + ", and rejected the task; upgrade Dewar on the agents, or remove that from the job"
		}
		failed := &core.Task{ID: "t1", Job: key, Revision: 1, Host: "host1", Status: core.TaskFailed, Events: []core.Step{{Status: core.TaskFailed, Message: message}}}
		state := &core.State{
			Jobs:  map[core.Key]*core.Job{key: {Configs: map[int]*core.Config{1: {Job: job}}}},
			Tasks: map[string]*core.Task{"t1": failed},
		}
		for _, newest := range []*core.Task{failed, {Status: core.TaskThrottled, Ancestor: "t1"}} {
			if got := explainOldExecutor(state, newest); got != want {
				t.Errorf("%s task after %q: got %q, want %q", newest.Status, message, got, want)
			}
		}
	}
}
