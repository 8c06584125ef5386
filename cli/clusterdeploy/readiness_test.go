package clusterdeploy

import (
	"strings"
	"testing"
	"time"

	v1 "github.com/dewarhq/dewar/scheduler/api/v1"
	"github.com/dewarhq/dewar/task"
)

var waitStart = time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)

// serviceStatus returns a service whose instances have had the given statuses since waitStart.
func serviceStatus(statuses string) *v1.JobStatus {
	j := &v1.JobStatus{Job: v1.Job{Key: "a/b/c", Service: true}}
	for n, status := range strings.Fields(statuses) {
		ready := status == v1.TaskRunning
		t := &v1.Task{ID: "first", Status: status, Since: waitStart, Revision: 1, Ready: &ready}
		if status == v1.TaskStarting {
			t.Agent = "agent"
		}
		health := &v1.InstanceHealth{Ready: ready, CrashLoop: status == v1.TaskThrottled}
		j.Each = append(j.Each, v1.Instance{Instance: n, Wanted: v1.InstanceRunning, Task: t, Health: health})
	}
	return j
}

func TestJudge(t *testing.T) {
	const onePending = "RUNNING RUNNING PENDING"
	for name, test := range map[string]struct {
		statuses                       string
		unchanged, everywhere, watched bool
		change                         func(*v1.JobStatus) // after the first status
		after                          time.Duration
		want                           string
	}{
		"ready":         {statuses: "RUNNING", want: "done"},
		"starting":      {statuses: "STARTING", after: 9 * time.Minute, want: "waiting"},
		"start_timeout": {statuses: "STARTING", after: 10 * time.Minute, want: "overdue"},
		"on watch":      {statuses: "RUNNING", watched: true, after: 44 * time.Second, want: "waiting"},
		"past watch":    {statuses: "RUNNING", watched: true, after: 45 * time.Second, want: "done"},
		"failure on watch": {statuses: "RUNNING", watched: true, want: "failed",
			change: func(j *v1.JobStatus) { j.Each[0].Health.Restarts = 2 }},
		"other revision": {statuses: "RUNNING", want: "waiting",
			change: func(j *v1.JobStatus) { j.OtherRevisions = []v1.RevisionUse{{Instances: []int{0}}} }},
		"stale": {statuses: "RUNNING", after: time.Hour, want: "waiting",
			change: func(j *v1.JobStatus) { j.Stale = &v1.Stale{Code: v1.CauseDisconnected} }},
		"earlier crash loop": {statuses: "THROTTLED", after: time.Hour, want: "waiting"},
		"new failure": {statuses: "RUNNING RUNNING THROTTLED", unchanged: true, want: "failed",
			change: func(j *v1.JobStatus) { j.Each[2].Task.ID = "second" }},
		"new loop of exits with status 0": {statuses: "STARTING", want: "failed",
			change: func(j *v1.JobStatus) {
				j.Each[0].Health.CrashLoop = true
				j.Each[0].Health.LastFailure = &v1.ProcessFailure{Task: "first", Process: "web", Exit: "exited with status 0 within a second"}
			}},
		"backoff of earlier tasks without a failed process": {statuses: "STARTING", want: "waiting",
			change: func(j *v1.JobStatus) { j.Each[0].Health.CrashLoop = true }},
		"loop from a run that began earlier": {statuses: "STARTING", want: "waiting",
			change: func(j *v1.JobStatus) {
				j.Each[0].Health.CrashLoop = true
				j.Each[0].Health.PendingRestarts = 1
			}},
		"throttled successor of a lost task": {statuses: "STARTING", want: "waiting",
			change: func(j *v1.JobStatus) {
				j.Each[0].Task = &v1.Task{ID: "second", Ancestor: "first", Status: v1.TaskThrottled, Revision: 1}
				j.Each[0].Health.CrashLoop = true
			}},
		"surplus":               {statuses: onePending, everywhere: true, after: 11 * time.Minute, want: "waiting"},
		"surplus that stays":    {statuses: onePending, everywhere: true, after: 12 * time.Minute, want: "overdue"},
		"hostless":              {statuses: onePending, unchanged: true, after: time.Minute, want: "done"},
		"unreachable":           {statuses: "RUNNING RUNNING PARTITIONED", unchanged: true, want: "done"},
		"awaiting an offer":     {statuses: onePending, unchanged: true, after: time.Second, want: "waiting"},
		"hostless and changed":  {statuses: onePending, after: time.Minute, want: "waiting"},
		"half hostless":         {statuses: onePending + " PENDING", unchanged: true, after: time.Minute, want: "waiting"},
		"hostless and starting": {statuses: onePending + " RUNNING STARTING", unchanged: true, after: time.Minute, want: "waiting"},
	} {
		t.Run(name, func(t *testing.T) {
			s := step{JobResult: JobResult{Action: actionUpdate}}
			if test.unchanged {
				s.Action = actionNone
			}
			r := readiness{spec: &task.Job{}, watched: map[int]bool{1: test.watched}}
			r.spec.Everywhere = test.everywhere
			status := serviceStatus(test.statuses)
			status.Time = waitStart
			r.judge(status, waitStart)
			if test.change != nil {
				test.change(status)
			}
			now := waitStart.Add(test.after)
			status.Time = now
			r.ignored = s.findHostless(status)
			v := r.judge(status, now)
			got := "waiting"
			switch {
			case v.failure != "":
				got = "failed"
			case v.overdue:
				got = "overdue"
			case v.Done():
				got = "done"
			}
			if got != test.want {
				t.Errorf("got %s, want %s: %+v", got, test.want, v)
			}
		})
	}
}
