package leader

import (
	"testing"
	"time"

	"github.com/dewarhq/dewar/scheduler/fsm"
	"github.com/dewarhq/dewar/scheduler/query"
)

// Time in which two tasks of an instance run counts once, and time after a user has stopped
// an instance does not count.
func TestMeasure(t *testing.T) {
	at := func(minutes int) time.Time { return testStart.Add(time.Duration(minutes) * time.Minute) }
	newTask := func(instance int, created, ran, ended int, status fsm.Status) *fsm.Task {
		one := &fsm.Task{Instance: instance, Status: fsm.TaskRunning, Ran: at(ran), Events: []fsm.Step{{At: at(created), Status: fsm.TaskPending}, {At: at(ran), Status: fsm.TaskRunning}}}
		if status != "" {
			one.Status, one.Events = status, append(one.Events, fsm.Step{At: at(ended), Status: status})
		}
		return one
	}
	for _, c := range []struct {
		name   string
		tasks  []*fsm.Task
		uptime float64
		start  int
	}{
		{"all the time", []*fsm.Task{newTask(0, -60, -50, 0, "")}, 1, 0},
		{"half of it", []*fsm.Task{newTask(0, 0, 50, 0, "")}, 0.5, 50},
		{"a gap", []*fsm.Task{newTask(0, -60, -50, 40, fsm.TaskFailed), newTask(0, 40, 60, 0, "")}, 0.8, 20},
		{"an overlap", []*fsm.Task{newTask(0, -60, -50, 50, fsm.TaskKilled), newTask(0, 20, 30, 0, "")}, 1, 10},
		{"stopped for a while", []*fsm.Task{newTask(0, -60, -50, 20, fsm.TaskKilled), newTask(0, 80, 90, 0, "")}, 0.75, 10},
		{"stopped", []*fsm.Task{newTask(0, -60, -50, 50, fsm.TaskKilled), newTask(1, 0, 50, 0, "")}, 100. / 150, 50},
	} {
		got, measured := query.Measure(c.tasks, at(0), at(100))
		if !measured || got.Uptime < c.uptime-1e-9 || got.Uptime > c.uptime+1e-9 || got.Start != time.Duration(c.start)*time.Minute {
			t.Errorf("%s: got %+v, %v; want uptime %v", c.name, got, measured, c.uptime)
		}
	}
	if got, measured := query.Measure(nil, at(0), at(1)); measured {
		t.Errorf("of nothing: %+v", got)
	}
}
