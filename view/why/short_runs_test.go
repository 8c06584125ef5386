package why

import (
	"strings"
	"testing"
	"time"

	"github.com/dewarhq/dewar/supervisor/machine"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/taskdir"
	"github.com/dewarhq/dewar/taskdir/usage"
)

// taskWithExits returns a task whose process has passed its checks and succeeded in each of its runs.
func taskWithExits(t *testing.T, fields string, lingered bool, seconds []int) *taskdir.View {
	v := writeTask(t, "processes: [{name: web, cmdline: x, restart: always, "+fields+"}]", task.Launch{Ports: map[string]int{"http": 80}}, nil)
	p := &v.State.Processes[0]
	start := machine.Instant{Boot: 1, Wall: 1}
	for i, length := range seconds {
		at := start.Boot + int64(length)*int64(time.Second)
		end := machine.Instant{Boot: at, Wall: at}
		p.History = append(p.History, machine.Run{Run: i, State: machine.RunSuccess, Exit: new(0), Started: start, Healthy: start, Ended: end, Lingered: lingered})
		start = end
	}
	return v
}

func TestPollerThatChecksItsServerIsNotReported(t *testing.T) {
	for name, addServer := range map[string]func(*taskdir.View){
		"in another task": func(v *taskdir.View) { v.Launch.Ports = nil },
		"in a sibling": func(v *taskdir.View) {
			server := machine.ProcessState{Name: "db", History: []machine.Run{{State: machine.Running}}}
			v.State.Processes = append(v.State.Processes, server)
		},
	} {
		t.Run(name, func(t *testing.T) {
			v := taskWithExits(t, "check: {tcp: {port: 80}}", false, []int{2, 2, 2})
			addServer(v)
			if got := Warnings(v, usage.NewReader()); len(got) > 0 {
				t.Errorf("got warnings %q, want none", got)
			}
		})
	}
}

func TestShortRuns(t *testing.T) {
	const listens = "check: {tcp: {port: 80}}"
	short := []int{2, 2, 2}
	for _, test := range []struct {
		name, fields        string
		lingered            bool
		seconds             []int
		wantCause, wantHint bool
	}{
		{name: "launcher", fields: listens, lingered: true, seconds: short, wantCause: true, wantHint: true},
		{name: "launcher or poller with a timer", lingered: true, seconds: short, wantCause: true},
		{name: "launcher with a long delay", fields: listens + ", min_duration: 1m", lingered: true, seconds: short, wantCause: true, wantHint: true},
		{name: "server that gives up", fields: listens, seconds: short, wantCause: true},
		{name: "two exits", fields: listens, lingered: true, seconds: []int{2, 2}},
		{name: "server that has stayed up", fields: listens, lingered: true, seconds: []int{2, 2, 60, 2}},
		{name: "daemon that is left running", fields: listens + ", leave: true", seconds: short},
		{name: "poller with a check", fields: "check: {shell: x}", seconds: short},
		{name: "periodic process with a port", fields: listens + ", min_duration: 1m", seconds: short},
		{name: "periodic process with leftovers", fields: "min_duration: 1m", lingered: true, seconds: short},
		{name: "server that recycles itself after a short delay", fields: listens + ", min_duration: 2s", seconds: short},
		{name: "poller with a timer and a short delay", fields: "min_duration: 3s", lingered: true, seconds: short},
	} {
		t.Run(test.name, func(t *testing.T) {
			report := Explain(taskWithExits(t, test.fields, test.lingered, test.seconds), AllProcesses, TaskOnly).String()
			if got := strings.Contains(report, "keeps exiting"); got != test.wantCause {
				t.Errorf("reports the exits: got %t, want %t:\n%s", got, test.wantCause, report)
			}
			if got := strings.Contains(report, "background"); got != test.wantHint {
				t.Errorf("has the hint: got %t, want %t:\n%s", got, test.wantHint, report)
			}
		})
	}
}
