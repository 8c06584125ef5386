package clusterdeploy

import (
	"context"
	"testing"

	"github.com/dewarhq/dewar/cli/jobutil"
	"github.com/dewarhq/dewar/host/cmdio"
	v1 "github.com/dewarhq/dewar/scheduler/api/v1"
	"github.com/dewarhq/dewar/scheduler/client"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/view/jobs"
)

func TestJudgeOutcome(t *testing.T) {
	service := func(lostHosts ...int) *step {
		s := newStep(&task.Job{Service: true, Instances: 4}, false)
		s.lostHosts = lostHosts
		return s
	}
	update := func(s *step, u v1.Update) error {
		u.Over = !u.Paused()
		u.Steps = []v1.UpdateStep{{Status: u.Status}}
		_, err := s.judgeUpdate(&u)
		return err
	}
	skipping := func(instances ...int) v1.Update {
		return v1.Update{Status: v1.UpdateRolledForward, Skipped: instances, Unplaced: instances}
	}
	canaries := func(unhealthy ...int) v1.Update {
		return v1.Update{Status: v1.UpdateForwardPaused, AfterCanaries: new(true), UnhealthyCanaries: unhealthy}
	}
	batch := newStep(&task.Job{}, false).judgeProgress
	for _, test := range []struct {
		name   string
		err    error
		status int
		want   outcome
	}{
		{"rolled forward", update(service(), v1.Update{Status: v1.UpdateRolledForward}), 0, outcomeSucceeded},
		{"rolled back", update(service(), v1.Update{Status: v1.UpdateRolledBack}), 1, outcomeFailed},
		{"paused", update(service(), v1.Update{Status: v1.UpdateForwardPaused}), 5, outcomeBlocked},
		{"healthy canaries", update(service(), canaries()), 6, outcomeBlocked},
		{"unhealthy canary", update(service(), canaries(0)), 5, outcomeBlocked},
		{"minority skipped", update(service(), skipping(0)), 0, outcomeSucceeded},
		{"half skipped", update(service(), skipping(0, 1)), 1, outcomeFailed},
		{"host lost with the release", update(service(0), skipping(0)), 1, outcomeFailed},
		{"batch job succeeded", batch(jobs.Progress{}), 0, outcomeSucceeded},
		{"batch job failed", batch(jobs.Progress{Failed: v1.TaskFailed}), 1, outcomeFailed},
		{"batch job stopped", batch(jobs.Progress{Failed: v1.TaskKilled}), 3, outcomeFailed},
		{"batch job lost", batch(jobs.Progress{Failed: v1.TaskLost}), 4, outcomeFailed},
		{"batch result discarded", batch(jobs.Progress{Unknown: []int{0}}), 111, outcomeUnknown},
		{"hosts absent", absenceError{jobutil.FailureErrorf("not ready")}, 1, outcomeHostsAbsent},
		{"job removed", jobutil.RemovedError("a/b/c"), 5, outcomeBlocked},
		{"request rejected", jobutil.UsageErrorf("invalid"), 100, outcomeFailed},
		{"outage", client.ErrUnavailable, 111, outcomeUnknown},
		{"interrupted", context.Canceled, 111, outcomeUnknown},
	} {
		status := cmdio.ExitCode(test.err)
		if got := judgeOutcome(test.err); got != test.want || status != test.status {
			t.Errorf("%s: got outcome %d and exit status %d, want %d and %d", test.name, got, status, test.want, test.status)
		}
	}
}
