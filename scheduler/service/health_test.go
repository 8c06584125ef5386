package service

import (
	"testing"
	"time"

	v1 "github.com/dewarhq/dewar/scheduler/api/v1"
	"github.com/dewarhq/dewar/scheduler/fsm"
	"github.com/dewarhq/dewar/task"
)

// One of two instances runs, and the other always fails before it is running. The uptime is 50%,
// even after the older tasks have expired.
func TestUptimeDuringCrashLoop(t *testing.T) {
	job := task.DefaultJob()
	job.Role, job.Environment, job.Name, job.Instances, job.Service = "www", "prod", "web", 2, true
	job.Task.Resources = &task.Resources{CPU: 1}
	s, key, now := fsm.State{}, fsm.KeyOf(&job), time.Now()
	s.Apply(fsm.Event{At: now, Created: &fsm.Created{Job: job}})
	report := func(instance int, status fsm.Status) {
		id := s.Instances[fsm.Slot{Job: key, Instance: instance}].Task
		s.Apply(fsm.Event{At: now, Assigned: &fsm.Assigned{Task: id, Agent: "a1"}})
		s.Apply(fsm.Event{At: now, Reported: &fsm.Reported{Task: id, Status: status, Agent: "a1"}})
	}
	report(0, fsm.TaskRunning)
	for crashes := 1; crashes <= 300; crashes++ {
		now = now.Add(5 * time.Minute)
		s.Apply(fsm.Event{At: now, Woken: &fsm.Woken{}})
		report(1, fsm.TaskFailed)
		if got := SLAOf(s.Jobs[key], s.TasksOf(key), now); got.Uptime != 0.5 || got.Window < min(8*3600, float64(crashes*300)) {
			t.Fatalf("after %d crashes: %+v", crashes, got)
		}
	}
}

// JobHealth skips instances by means of indexes. Its result must still be the sum over all of them.
func TestJobHealthSumsInstances(t *testing.T) {
	job := task.DefaultJob()
	job.Role, job.Environment, job.Name, job.Instances, job.Service = "www", "prod", "web", 2, true
	job.Task.Resources = &task.Resources{CPU: 1}
	s, key, now := fsm.State{}, fsm.KeyOf(&job), time.Now()
	s.Apply(fsm.Event{At: now, Created: &fsm.Created{Job: job}})
	for _, step := range []struct {
		status fsm.Status
		want   v1.JobHealth
	}{
		{fsm.TaskStarting, v1.JobHealth{}},
		{fsm.TaskRunning, v1.JobHealth{Ready: 1}},
		{fsm.TaskFailed, v1.JobHealth{Restarts: 1}},
		{fsm.TaskRunning, v1.JobHealth{Ready: 1, Restarts: 1}},
	} {
		now = now.Add(10 * time.Minute)
		id := s.Instances[fsm.Slot{Job: key}].Task
		s.Apply(fsm.Event{At: now, Assigned: &fsm.Assigned{Task: id, Agent: "a1"}})
		s.Apply(fsm.Event{At: now, Reported: &fsm.Reported{Task: id, Status: step.status, Agent: "a1"}})
		if got := *JobHealth(&s, s.Jobs[key], now); got != step.want {
			t.Errorf("after %s: got %+v, want %+v", step.status, got, step.want)
		}
	}
}
