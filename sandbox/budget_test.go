package sandbox

import (
	"testing"

	"github.com/dewarhq/dewar/task"
)

func TestRaisedBudget(t *testing.T) {
	type resources = task.Resources
	const mb, gb, pids = 1 << 20, 1 << 30, task.DefaultPids
	for name, c := range map[string]struct {
		task, web, worker resources
		resized           map[string]resources
		process           string
		want              resources
	}{
		"no limits": {process: "web", want: resources{Pids: pids}},
		"limits below the default": {
			task: resources{CPUHard: 0.5, RAM: 64 * mb, Pids: 20}, process: "web",
			want: resources{CPUHard: 1, RAM: 256 * mb, Pids: 128},
		},
		"the task's limits": {
			task: resources{CPUHard: 4, RAM: gb, Swap: 2 * gb, Pids: 500}, process: "web",
			want: resources{CPUHard: 4, RAM: gb, Swap: 2 * gb, Pids: 500},
		},
		"the process's limits": {
			task: resources{RAM: 4 * gb}, web: resources{RAM: gb, Pids: 200}, process: "web",
			want: resources{RAM: gb, Pids: 200},
		},
		"resized": {
			task: resources{RAM: gb, CPUHard: 2}, web: resources{RAM: gb}, process: "web",
			resized: map[string]resources{"": {RAM: 4 * gb, CPUHard: 3}, "web": {RAM: 2 * gb}},
			want:    resources{CPUHard: 3, RAM: 2 * gb, Pids: pids},
		},
		"task-level check": {
			web: resources{RAM: gb}, worker: resources{RAM: 2 * gb},
			want: resources{RAM: 2 * gb, Pids: pids},
		},
		"task-level check with an unlimited process": {
			worker: resources{RAM: gb, Swap: gb},
			want:   resources{Pids: pids},
		},
	} {
		spec := task.Task{
			Resources: &c.task,
			Processes: []task.Process{{Name: "web", Resources: &c.web}, {Name: "worker", Resources: &c.worker}},
		}
		c.want.CPU = 1
		if got := raisedBudget(&spec, c.resized, c.process); got != c.want {
			t.Errorf("%s: got %+v, want %+v", name, got, c.want)
		}
	}
}
