package api

import (
	"testing"
	"time"

	"github.com/dewarhq/dewar/scheduler/api/v1"
	"github.com/dewarhq/dewar/scheduler/core"
	"github.com/dewarhq/dewar/task"
)

func TestUptime(t *testing.T) {
	w := serve(t, Config{})
	w.must("POST", "/v1/jobs", aJob("web", 2), nil)
	w.runs(0, "h1", nil)
	var job v1.JobStatus
	if w.must("GET", webPath, "", &job); job.SLA == nil || job.SLA.Uptime < 0 || job.SLA.Uptime > 1 || job.SLA.Window != 86400 {
		t.Errorf("how well it has served: %+v", job.SLA)
	}
}

// One of two instances runs, and the other fails before it does. That is half of the time, also
// when its older tasks are forgotten.
func TestUptimeOfCrashes(t *testing.T) {
	job := task.DefaultJob()
	job.Role, job.Environment, job.Name, job.Instances, job.Service = "www", "prod", "web", 2, true
	job.Task.Resources = &task.Resources{CPU: 1}
	s, key, now := core.State{}, core.KeyOf(&job), time.Now()
	s.Apply(core.Event{At: now, Created: &core.Created{Job: job}})
	report := func(instance int, status core.Status) {
		id := s.Instances[core.Slot{Job: key, Instance: instance}].Task
		s.Apply(core.Event{At: now, Assigned: &core.Assigned{Task: id, Agent: "a1"}})
		s.Apply(core.Event{At: now, Reported: &core.Reported{Task: id, Status: status, Agent: "a1"}})
	}
	report(0, core.TaskRunning)
	for crashes := 1; crashes <= 300; crashes++ {
		now = now.Add(5 * time.Minute)
		s.Apply(core.Event{At: now, Woken: &core.Woken{}})
		report(1, core.TaskFailed)
		if is := SLAOf(s.Jobs[key], s.TasksOf(key), now); is.Uptime != 0.5 || is.Window < 8*3600 {
			t.Fatalf("after %d crashes: %+v", crashes, is)
		}
	}
}
