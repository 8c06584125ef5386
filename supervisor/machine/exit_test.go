package machine

import (
	"testing"

	"github.com/dewarhq/dewar/task"
)

// The result of a run depends on how it ended, on what was decided, on what users requested
// for, and on which signals were delivered.
func TestExitRecord(t *testing.T) {
	id := task.RunID{Process: "p00000"}
	stop, kill := Stopping{RunID: id, Cause: CauseRestart, Signal: "TERM", Deadline: 99}, Killing{RunID: id, Cause: CauseTimeout}
	requested := func(s task.Signal) Record { return SignalRequested{RunID: id, Signal: s} }
	for _, c := range []struct {
		description string
		signaled    []Record
		end         Exit
		state       RunState
		output      string
	}{
		{"success", nil, Exit{Exit: intPtr(0)}, RunSuccess, ""},
		{"failure", nil, Exit{Exit: intPtr(1)}, RunFailed, ""},
		{"external signal", nil, Exit{Signal: 9}, RunFailed, ""},
		{"stopped", []Record{stop}, Exit{Exit: intPtr(0), Signals: []int{15}}, RunKilled, ""},
		{"success before the stop arrived", []Record{stop}, Exit{Exit: intPtr(0)}, RunSuccess, ""},
		{"failure before the stop arrived", []Record{stop}, Exit{Signal: 15}, RunFailed, ""},
		{"stopped, signals unknown", nil, Exit{Exit: intPtr(3), Signals: []int{15}}, RunKilled, ""},
		{"killed", []Record{stop, kill}, Exit{Signal: 9, Signals: []int{15, 9}}, RunKilled, ""},
		{"killed by a user's signal", []Record{requested("TERM")}, Exit{Signal: 15, Signals: []int{15}}, RunKilled, "signal sent by a user"},
		{"user's signal, then exit", []Record{requested("HUP")}, Exit{Exit: intPtr(2), Signals: []int{1}}, RunFailed, ""},
		{"user's signal, then success", []Record{requested("HUP")}, Exit{Exit: intPtr(0), Signals: []int{1}}, RunSuccess, ""},
		{"user's signal and a stop", []Record{requested("TERM"), stop}, Exit{Exit: intPtr(0), Signals: []int{15}}, RunKilled, ""},
		{"user's SIGKILL and a stop", []Record{requested("KILL"), stop, kill}, Exit{Signal: 9, Signals: []int{9}}, RunKilled, ""},
		{"could not be started", nil, Exit{Error: "no such file"}, RunFailed, "no such file"},
		{"lost", []Record{stop}, Exit{Lost: "the shim died", Signals: []int{15}}, RunLost, "the shim died"},
		{"unspawned", []Record{stop}, Exit{Unspawned: true}, RunKilled, "stopped before it started"},
		{"unknown exit status", nil, Exit{}, RunLost, "exit status unknown"},
	} {
		m := New(wideTask(1, 0))
		for _, r := range append([]Record{Created{Format: 1}, Forking{id}, Started{RunID: id}}, c.signaled...) {
			if err := m.Apply(Instant{Boot: 1}, r); err != nil {
				t.Fatalf("%s: %v", c.description, err)
			}
		}
		c.end.RunID, c.end.Tail = id, "tail"
		r := m.ExitRecord(Instant{Boot: 7}, c.end)
		if r.State != c.state || r.Reason != c.output || r.At.Boot != 7 || (r.Tail != "") != (c.state == RunFailed) {
			t.Errorf("%s: %s %q at %d, stderr %q; want %s %q", c.description, r.State, r.Reason, r.At.Boot, r.Tail, c.state, c.output)
		}
	}
}

// cpu_hard: true means the value that cpu has at the time of the request.
func TestResizeCPUHardTrue(t *testing.T) {
	m := New(task.Task{Name: "t", Processes: []task.Process{{Name: "a"}}})
	for _, r := range []Record{Created{ID: "t-1", Name: "t", Format: 1}, ResizeRequested{Limits: task.Resources{CPU: 3}}} {
		if err := m.Apply(Instant{Boot: 1}, r); err != nil {
			t.Fatal(err)
		}
	}
	d, err := m.HandleRequest(ResizeRequested{Limits: task.Resources{CPUHard: task.HardAsCPU}})
	if r, ok := d.Record.(ResizeRequested); err != nil || !ok || r.Limits.CPUHard != 3 {
		t.Errorf("got %+v, %v; want a resize to 3 CPUs", d, err)
	}
	if d, err := m.HandleRequest(ResizeRequested{Process: "a", Limits: task.Resources{CPUHard: task.HardAsCPU}}); err == nil {
		t.Errorf("a process without cpu: %+v", d)
	}
}
