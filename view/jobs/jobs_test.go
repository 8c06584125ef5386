package jobs

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	v1 "github.com/dewarhq/dewar/scheduler/api/v1"
)

func TestWhy(t *testing.T) {
	got := Why(&v1.Why{Job: "www/prod/web", Instances: []v1.WhyInstance{{
		Instance: 3, Causes: []string{"PENDING: waiting for capacity"},
		Vetoes: &v1.Vetoes{Agents: 40, Reasons: []v1.Veto{{Agents: 38, Reason: "not enough CPUs: 4.01 needed"}, {Agents: 2, Reason: "dedicated to others"}},
			Nearest: &v1.Nearest{Host: "h\x1b7", Lacks: []string{"CPUs: 4.01 needed, 3.5 free", "ports: 2 needed, 1 free"}}},
	}, {Instance: 4, Causes: []string{"x"}, Vetoes: &v1.Vetoes{}}}})
	want := `instance www/prod/web/3: no agent fits (40 agents made offers in the last 10 minutes)
      38  not enough CPUs: 4.01 needed
       2  dedicated to others
  the closest fit is h·7: CPUs: 4.01 needed, 3.5 free, ports: 2 needed, 1 free
  PENDING: waiting for capacity
instance www/prod/web/4: x
  no agent has made an offer in the last 10 minutes
`
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("mismatch (-want +got):\n%s", diff)
	}
}

// The explanation fits on one screen, however many instances are not running.
func TestWhyGroupsInstances(t *testing.T) {
	w := v1.Why{Job: "www/prod/web"}
	for i := range 100 {
		cause := "waiting for capacity"
		if i%10 == 3 {
			cause = fmt.Sprintf("failed on host%d", i)
		}
		w.Instances = append(w.Instances, v1.WhyInstance{Instance: i, Causes: []string{cause}})
	}
	got := Why(&w)
	if lines := strings.Count(got, "\n"); lines > 24 || !strings.HasPrefix(got, "instances www/prod/web/0-2,4-12,14-22,") ||
		!strings.Contains(got, "\ninstance www/prod/web/13: failed on host13\n") || !strings.HasSuffix(got, "6 more instances with other causes; for example, run \"dewar job why www/prod/web/43\"\n") {
		t.Errorf("%d lines:\n%s", lines, got)
	}
}

func newJobStatus(rolling string, instances ...string) *v1.JobStatus {
	j := &v1.JobStatus{Rolling: rolling, Job: v1.Job{Service: true}}
	for i, text := range instances {
		wanted, status, _ := strings.Cut(text, " ")
		j.Each = append(j.Each, v1.Instance{Instance: i, Wanted: wanted, Task: &v1.Task{Status: status, Since: time.Now(), Ready: new(status == v1.TaskRunning)}})
	}
	return j
}

// While an update with overlap replaces an instance, both of its tasks are shown.
func TestStatusShowsOverlappingTasks(t *testing.T) {
	now := time.Date(2026, 3, 1, 12, 0, 0, 0, time.UTC)
	task := func(status, host string, age time.Duration) v1.Task {
		return v1.Task{Instance: 3, Status: status, Host: host, Since: now.Add(-age), Ready: new(status == v1.TaskRunning)}
	}
	last, next := task("RUNNING", "h1", time.Hour), task("STARTING", "h2", 2*time.Second)
	got := Status(&v1.JobStatus{Each: []v1.Instance{{Instance: 3, Wanted: "runs", Task: &next, Older: &last}}}, now)
	want := `INSTANCE  STATE     FOR    HOST  PORTS  READY  RESTARTS
3         RUNNING   1h00m  h1    -      yes    -         runs until its replacement is healthy
3         STARTING  2s     h2    -      no     -
`
	if _, table, _ := strings.Cut(got, "\n\n"); table != want {
		t.Error(cmp.Diff(want, table))
	}
}

// After a rollback, instances that the update never touched are not reported as failed.
func TestUpdate(t *testing.T) {
	at := time.Date(2026, 3, 1, 12, 0, 0, 0, time.Local)
	for status, want := range map[string]string{
		"ROLLING_FORWARD": "10 instances: 1 updated, 2 in progress, 0 failed",
		"ROLLING_BACK":    "10 instances: 1 rolled back, 2 in progress, 0 failed",
		"ROLLED_BACK":     "all instances were rolled back; the update had reached 1 of 10",
		"ABORTED":         "10 instances: 1 updated, 2 unfinished, 0 failed",
	} {
		u := v1.Update{Job: "www/prod/web", Revision: 2, Status: status, Over: status == "ABORTED" || status == "ROLLED_BACK", Touched: 10, Done: 1, Flight: 2, Steps: []v1.UpdateStep{{At: at, Status: status}}}
		want = fmt.Sprintf("update of www/prod/web to revision 2  %s\n%s\n  2026-03-01 12:00:00  %[1]s\n", status, want)
		if got := Update(&u, ""); got != want {
			t.Error(cmp.Diff(want, got))
		}
	}
}

func TestProgress(t *testing.T) {
	batch := newJobStatus("", "runs RUNNING", "done FINISHED")
	batch.Service = false
	failedRestart := newJobStatus("", "runs RUNNING", "runs STARTING", "runs RUNNING")
	failedRestart.Each[1].Older = failedRestart.Each[0].Task
	failedRestart.RestartFailure = &v1.RestartFailure{Message: "instance 1 is not ready", Remaining: []int{2}}
	for _, test := range []struct {
		job     *v1.JobStatus
		goal    Goal
		only    []int
		reached int
		wanted  int
		failed  string
	}{
		{newJobStatus("", "runs RUNNING", "runs STARTING", "stopped KILLED"), Settled, nil, 2, 3, ""},
		{newJobStatus("", "runs RUNNING", "runs STARTING"), Settled, []int{0}, 1, 1, ""},
		{newJobStatus("restarted", "runs RUNNING", "runs RUNNING"), Settled, nil, 1, 2, ""},
		{failedRestart, Settled, nil, 3, 3, ""},
		{failedRestart, Restarted, nil, 1, 3, ""},
		{batch, Settled, nil, 1, 2, ""},
		{batch, Up, nil, 2, 2, ""},
		{newJobStatus("", "done FINISHED", "done FAILED"), Settled, nil, 2, 2, "FAILED"},
		{newJobStatus("", "done FINISHED", "runs PENDING"), Settled, nil, 1, 2, ""},
		{newJobStatus("", "stopped KILLING", "stopped KILLED"), Terminated, nil, 1, 2, ""},
		{newJobStatus("", "stopped KILLED", "done FAILED"), Terminated, nil, 2, 2, ""},
	} {
		if p := ComputeProgress(test.job, test.goal, test.only); p.Reached != test.reached || p.Wanted != test.wanted || p.Failed != test.failed {
			t.Errorf("%+v: got %+v; want %d of %d reached, failed %v", test, p, test.reached, test.wanted, test.failed)
		}
	}
	const paused = "update to revision 2: ROLL_FORWARD_PAUSED, 1 of 2 instances updated"
	if p := ComputeProgress(newJobStatus(paused, "runs RUNNING", "runs RUNNING"), Serving, nil); !strings.HasSuffix(p.Summary, "; "+paused) {
		t.Errorf("summary %q does not name the update that it waits for", p.Summary)
	}
	if got := (Progress{Reached: 1, Wanted: 4, Summary: "1 running"}).Line("www/prod/web", 8); got != "www/prod/web  ██░░░░░░  1 of 4  1 running" {
		t.Error(got)
	}
}

// The start of a new service counts as downtime, which must not look like an outage.
func TestUptime(t *testing.T) {
	for want, sla := range map[string]v1.SLA{
		"shown after the first hour; median start time 2s": {Window: 2.5, Uptime: 0.2, Start: 2},
		"99.5% in the last 24 hours; median start time 2s": {Window: 24 * 3600, Uptime: 0.995, Start: 2},
	} {
		if got := Uptime(&sla); got != want {
			t.Errorf("Uptime(%+v) = %q, want %q", sla, got, want)
		}
	}
}

func TestListWithin(t *testing.T) {
	now := time.Now()
	cause := "crash loop: web exited with status 1; last output: no database"
	list := []v1.Job{{Key: "www/prod/web", Created: now, State: "FAILING", Cause: cause}, {Key: "www/prod/db", Created: now, State: "STOPPED"}}
	for _, width := range []int{0, 200} {
		if got := ListWithin(list, now, width); got != List(list, now) {
			t.Errorf("width %d changes the list:\n%s", width, got)
		}
	}
	if got := ListWithin(list, now, 80); !strings.Contains(got, "FAILING\n  "+cause+"\nwww/prod/db") {
		t.Errorf("the cause is not below its job:\n%s", got)
	}
}
