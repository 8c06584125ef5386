package jobs

import (
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	v1 "github.com/dewarhq/dewar/scheduler/api/v1"
)

// serviceWith returns a service whose instances are all RUNNING.
func serviceWith(now time.Time, sum v1.JobHealth, instances ...v1.InstanceHealth) *v1.JobStatus {
	j := &v1.JobStatus{Job: v1.Job{Key: "www/prod/web", Service: true, Instances: len(instances), Revision: 1, Created: now, Tasks: map[string]int{"RUNNING": len(instances)}, Health: &sum}}
	for i, h := range instances {
		j.Each = append(j.Each, v1.Instance{Instance: i, Wanted: "runs", Health: &h, Task: &v1.Task{Instance: i, Status: "RUNNING", Host: "h", Since: now, Ready: &h.Ready}})
	}
	return j
}

var loopingInstance = v1.InstanceHealth{CrashLoop: true, Restarts: 4, LastFailure: &v1.ProcessFailure{Process: "app", Exit: "exited with status 1", Output: "no \x1b[2Jroute"}}

func TestStatusShowsHealth(t *testing.T) {
	now := time.Now()
	j := serviceWith(now, v1.JobHealth{Ready: 1, Degraded: 1, CrashLooping: 1, Restarts: 5},
		v1.InstanceHealth{Ready: true, Listed: true}, v1.InstanceHealth{Listed: true, Restarts: 1}, loopingInstance)
	want := `service www/prod/web  3 instances, 3 running
failing    app exited with status 1: "no route" (instance 2)
revision   1 (job created 1m00s ago)
health     1 of 3 ready, 2 serving, 1 in a crash loop; 5 restarts

INSTANCE  STATE    FOR    HOST  PORTS  READY     RESTARTS
0         RUNNING  1m00s  h     -      yes       0
1         RUNNING  1m00s  h     -      degraded  1
2         RUNNING  1m00s  h     -      no        4         crash loop
`
	if diff := cmp.Diff(want, Status(j, now.Add(time.Minute))); diff != "" {
		t.Errorf("mismatch (-want +got):\n%s", diff)
	}
	if got := List([]v1.Job{j.Job}, now); !strings.Contains(got, "3 running (1 ready, 2 serving); 1 in a crash loop\n") {
		t.Errorf("List() = %q, want the health counts", got)
	}
}

func TestServiceProgress(t *testing.T) {
	service := func(h v1.InstanceHealth) *v1.JobStatus { return serviceWith(time.Now(), v1.JobHealth{}, h) }
	restarting := service(loopingInstance)
	restarting.Rolling = "restarted"
	for name, c := range map[string]struct {
		job             *v1.JobStatus
		over, crashLoop bool
	}{
		"ready":                         {job: service(v1.InstanceHealth{Ready: true, Listed: true}), over: true},
		"degraded":                      {job: service(v1.InstanceHealth{Listed: true})},
		"crash loop":                    {job: service(loopingInstance), crashLoop: true},
		"crash loop, not yet restarted": {job: restarting},
	} {
		if p := ComputeProgress(c.job, Settled, nil); p.Done() != c.over || (p.CrashLoop != "") != c.crashLoop {
			t.Errorf("%s: %+v, want over %v and crash loop %v", name, p, c.over, c.crashLoop)
		}
	}
}

func TestCauseNamesClosestAgent(t *testing.T) {
	got := Cause(&v1.WhyInstance{Vetoes: &v1.Vetoes{
		Agents:  3,
		Reasons: []v1.Veto{{Agents: 2, Reason: "port 5672 is not in the agent's port range"}, {Agents: 1, Reason: "not enough CPUs: 4 needed"}},
		Nearest: &v1.Nearest{Host: "mq1", Lacks: []string{"CPUs: 4 needed, 1 free"}},
	}})
	if want := "no agent fits: CPUs: 4 needed, 1 free (on mq1, the closest)"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestCauseOmitsPendingStatus(t *testing.T) {
	const message = "PENDING: the agent has dropped the task"
	for heading, want := range map[string]string{
		"PENDING": "the agent has dropped the task",
		"":        message,
	} {
		i := v1.WhyInstance{Status: v1.TaskPending, Causes: []string{message}, Details: []v1.Cause{{Message: message, Heading: heading}}}
		if got := Cause(&i); got != want {
			t.Errorf("with the heading %q, Cause() = %q, want %q", heading, got, want)
		}
	}
}
