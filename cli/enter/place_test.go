package enter

import (
	"fmt"
	"testing"

	"github.com/dewarhq/dewar/supervisor/machine"
	"github.com/dewarhq/dewar/taskdir"
)

func TestSelectRun(t *testing.T) {
	process := func(name string, state machine.RunState) machine.ProcessState {
		return machine.ProcessState{Name: name, State: state, History: []machine.Run{{Run: 3, State: state}}}
	}
	newView := func(p ...machine.ProcessState) *taskdir.View {
		return &taskdir.View{ID: "t", State: machine.State{Processes: p}}
	}
	running, exited := process("web", machine.Running), process("db", machine.RunFailed)
	other := process("api", machine.Running)
	for name, c := range map[string]struct {
		view    *taskdir.View
		process string
		want    string
	}{
		"named":        {newView(running, exited), "web", "web/3"},
		"sole process": {newView(running, exited), "", "web/3"},
		"ambiguous":    {newView(running, other), "", `task t has 2 running processes; specify one of: "web", "api"`},
		"none":         {newView(exited), "", "task t has no running process"},
		"exited":       {newView(running, exited), "db", `process "db" of task t is not running: FAILED`},
		"unknown":      {newView(running), "nobody", `task t has no process "nobody"`},
	} {
		id, err := selectRun(c.view, c.process)
		got := fmt.Sprint(err)
		if err == nil {
			got = id.String()
		}
		if got != c.want {
			t.Errorf("%s: got %s, want %s", name, got, c.want)
		}
	}
}
