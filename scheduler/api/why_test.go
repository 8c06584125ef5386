package api

import (
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/dewarhq/dewar/scheduler/api/v1"
	"github.com/dewarhq/dewar/scheduler/core"
)

// Why reports each known cause once, and no speculation.
func TestWhyItEnded(t *testing.T) {
	w := serve(t, Config{})
	w.must("POST", "/v1/jobs", strings.Replace(aJob("web", 2), `"service": true`, `"max_task_failures": 2`, 1), nil)
	for _, end := range []struct {
		instance int
		status   core.Status
		message  string
	}{{0, core.TaskFinished, "every process has finished"}, {1, core.TaskFailed, "no such table"}, {1, core.TaskFailed, "no such table"}} {
		var id string
		for deadline := time.Now().Add(20 * time.Second); id == ""; time.Sleep(5 * time.Millisecond) {
			w.store.View(func(s *core.State) {
				inst := s.Instances[core.Slot{Job: "www/prod/web", Instance: end.instance}]
				if s.Tasks[inst.Task].Status == core.TaskPending {
					id = inst.Task
				}
			})
			if time.Now().After(deadline) {
				t.Fatalf("instance %d has no new task", end.instance)
			}
		}
		w.report(core.Event{Assigned: &core.Assigned{Task: id, Agent: "A1", Host: "host1", Ports: map[string]int{"http": 31000}}})
		w.report(core.Event{Reported: &core.Reported{Task: id, Status: end.status, Agent: "A1", Message: end.message}})
	}
	var why v1.Why
	w.must("GET", webPath+"/why", "", &why)
	var got []string
	for _, i := range why.Instances {
		for _, cause := range i.Causes {
			before, after, _ := strings.Cut(cause, "www-prod-web-")
			_, after, _ = strings.Cut(after, " ")
			got = append(got, before+after)
		}
	}
	want := []string{
		"it is FINISHED on host1: every process has finished; it has done what it was to do",
		"it is FAILED on host1: no such table; it has failed as often as its job allows, and does not run until it is restarted",
		"its task before, on host1, became FAILED: no such table",
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Error(diff)
	}
}

// Why has the numbers of a quota that keeps instances from machines.
func TestWhyQuota(t *testing.T) {
	w := serve(t, Config{})
	w.must("PUT", "/v1/quotas/www", `{"cpu": 1.5}`, nil)
	w.must("POST", "/v1/jobs", strings.Replace(aJob("web", 1), `"instances": 1`, `"instances": "all", "tier": "preferred"`, 1), nil)
	w.report(core.Event{Covered: &core.Covered{Job: "www/prod/web", Machines: 100}})
	var why v1.Why
	if w.must("GET", webPath+"/why", "", &why); !strings.Contains(why.Missing, "machines lack an instance: the quota of www is 1.5 CPUs") {
		t.Errorf("why instances are missing: %q", why.Missing)
	}
}
