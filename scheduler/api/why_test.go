package api

import (
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	v1 "github.com/dewarhq/dewar/scheduler/api/v1"
	"github.com/dewarhq/dewar/scheduler/fsm"
	"github.com/dewarhq/dewar/scheduler/service"
	"github.com/dewarhq/dewar/test/support/wait"
)

// Why reports each known cause once, and no speculation.
func TestWhyExplainsTerminatedInstances(t *testing.T) {
	f := newFixture(t, service.Config{})
	f.mustDo(http.MethodPost, "/v1/jobs", strings.Replace(jobFileText("web", 2), `"service": true`, `"max_task_failures": 2`, 1), nil)
	for _, exit := range []struct {
		instance int
		status   fsm.Status
		message  string
	}{{0, fsm.TaskFinished, "every process has finished"}, {1, fsm.TaskFailed, "no such table"}, {1, fsm.TaskFailed, "no such table"}} {
		var id string
		wait.Until(t, "a new task", func() bool {
			f.store.View(func(s *fsm.State) {
				inst := s.Instances[fsm.Slot{Job: "www/prod/web", Instance: exit.instance}]
				if s.Tasks[inst.Task].Status == fsm.TaskPending {
					id = inst.Task
				}
			})
			return id != ""
		})
		f.propose(fsm.Event{Assigned: &fsm.Assigned{Task: id, Agent: "A1", Host: "host1", Ports: map[string]int{"http": 31000}}})
		f.propose(fsm.Event{Reported: &fsm.Reported{Task: id, Status: exit.status, Agent: "A1", Message: exit.message}})
	}
	var why v1.Why
	f.mustDo(http.MethodGet, webPath+"/why", "", &why)
	var got []string
	for _, i := range why.Instances {
		for _, cause := range i.Causes {
			before, after, _ := strings.Cut(cause, "www-prod-web-")
			_, after, _ = strings.Cut(after, " ")
			got = append(got, before+after)
		}
	}
	want := []string{
		"FINISHED on host1: every process has finished; the instance is complete",
		"FAILED on host1: no such table; no retries left (max_task_failures), so the instance stays stopped until it is restarted",
		"previous task on host1 FAILED: no such table",
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("mismatch (-want +got):\n%s", diff)
	}
}

// Why reports the quota that leaves hosts without an instance.
func TestWhyQuota(t *testing.T) {
	f := newFixture(t, service.Config{})
	f.mustDo(http.MethodPut, "/v1/quotas/www", `{"cpu": 1.5}`, nil)
	f.mustDo(http.MethodPost, "/v1/jobs", strings.Replace(jobFileText("web", 1), `"instances": 1`, `"instances": "all", "tier": "preferred"`, 1), nil)
	f.propose(fsm.Event{HostsCounted: &fsm.HostsCounted{Job: "www/prod/web", Machines: 100}})
	var why v1.Why
	f.mustDo(http.MethodGet, webPath+"/why", "", &why)
	if !strings.Contains(why.Missing, "its quota is 1.5 CPUs") {
		t.Errorf("Missing = %q, want the quota as the reason", why.Missing)
	}
}

// details returns the codes and commands that why reports for a job and then for its instances.
func (f *fixture) details() (lines []string) {
	f.Helper()
	var why v1.Why
	f.mustDo(http.MethodGet, webPath+"/why", "", &why)
	causes := why.Details
	for _, i := range why.Instances {
		if !slices.EqualFunc(i.Details, i.Causes, func(c v1.Cause, message string) bool { return c.Message == message }) {
			f.Errorf("details %+v do not match causes %q", i.Details, i.Causes)
		}
		causes = append(causes, i.Details...)
	}
	for _, c := range causes {
		lines = append(lines, strings.Join(append([]string{c.Code}, c.Commands...), ": "))
	}
	return lines
}

func TestWhyHasCodesAndCommands(t *testing.T) {
	f := newMixedService(t)
	f.mustDo(http.MethodPost, webPath+"/kill", `{"instances": [0]}`, nil)
	want := []string{"stopped: dewar job restart www/prod/web/0", "not_ready", "process_failed", "crash_loop", "not_ready"}
	if diff := cmp.Diff(want, f.details()); diff != "" {
		t.Errorf("mismatch (-want +got):\n%s", diff)
	}

	f = newUpdatingService(t, "batch_size: 1")
	if diff := cmp.Diff([]string{"updating", "stopping"}, f.details()); diff != "" {
		t.Errorf("during an update (-want +got):\n%s", diff)
	}
	f.mustDo(http.MethodPost, webPath+"/update/pause", "{}", nil)
	if diff := cmp.Diff([]string{"update_paused: dewar update resume www/prod/web", "stopping"}, f.details()); diff != "" {
		t.Errorf("during a pause (-want +got):\n%s", diff)
	}
}

func TestWhyOfFailedCronRun(t *testing.T) {
	f := newFixture(t, service.Config{})
	f.mustDo(http.MethodPost, "/v1/jobs", strings.Replace(jobFileText("web", 1), `"service": true`, `"cron_schedule": "0 3 * * *"`, 1), nil)
	f.mustDo(http.MethodPost, webPath+"/cron/start", "{}", nil)
	f.reportHealth(0, fsm.TaskFailed, readySummary)
	if got := strings.Join(f.causes("")[0], "\n"); strings.Contains(got, "stays stopped") || !strings.Contains(got, "in this cron run\ncron schedule: 0 3 * * *, next run") {
		t.Errorf("want the next run:\n%s", got)
	}
}
