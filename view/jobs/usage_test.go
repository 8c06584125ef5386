package jobs

import (
	"strings"
	"testing"

	"github.com/dewarhq/dewar/scheduler/api/v1"
)

func TestUsageTables(t *testing.T) {
	resources := func(cpu float64, ram int64) v1.Resources { return v1.Resources{CPU: &cpu, RAM: new(ram << 20)} }
	limits := resources(0.5, 100)
	tasks := []v1.TaskUsage{
		{Job: "a/prod/db", Host: "h1", Used: resources(0.1, 90), Limits: limits, Restarts: new(0)},
		{Job: "a/prod/web", Host: "h1", Used: resources(0.75, 10), Limits: limits, Restarts: new(2)},
		{Job: "a/prod/web", Instance: 1, Host: "h2", Used: resources(0.25, 30), Limits: limits, Restarts: new(1)},
		{Job: "a/prod/web", Instance: 2, Host: "h3", Limits: limits, Error: "the task has not started"},
	}
	for got, want := range map[string]string{
		InstanceUsage(tasks, "memory"): `INSTANCE      HOST  CPU                 MEMORY                    DISK  RESTARTS
a/prod/db/0   h1    0.10 / 0.50 (20%)   90.0 MB / 100.0 MB (90%)  -     0
a/prod/web/1  h2    0.25 / 0.50 (50%)   30.0 MB / 100.0 MB (30%)  -     1
a/prod/web/0  h1    0.75 / 0.50 (150%)  10.0 MB / 100.0 MB (10%)  -     2
a/prod/web/2  h3    -                   -                         -     -         the task has not started
`,
		JobUsage(tasks, "cpu"): `JOB         TASKS  CPU                 MEMORY                    DISK  RESTARTS
a/prod/web  3      1.00 / 1.00 (100%)  40.0 MB / 200.0 MB (20%)  -     3         1 task not measured
a/prod/db   1      0.10 / 0.50 (20%)   90.0 MB / 100.0 MB (90%)  -     0
`,
	} {
		if got != want {
			t.Errorf("got\n%swant\n%s", got, want)
		}
	}
}

func TestUsageOfVolumes(t *testing.T) {
	volume := func(used int64) *[]v1.Volume {
		return &[]v1.Volume{{Name: "data", Size: 100 << 20, Used: new(used << 20), Free: new((100 - used) << 20)}}
	}
	tasks := []v1.TaskUsage{{Job: "db", Volumes: volume(10)}, {Job: "db", Instance: 1, Volumes: volume(75)}, {Job: "web"}}
	if got := InstanceUsage(tasks, "name"); !strings.Contains(got, "(10%), 90") || !strings.Contains(got, "(75%), 25") {
		t.Errorf("want each volume:\n%s", got)
	}
	if got := JobUsage(tasks, "name"); strings.Contains(got, "(10%)") || !strings.Contains(got, "(75%), 25") {
		t.Errorf("want the fullest volume:\n%s", got)
	}
}
