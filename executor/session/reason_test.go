package session

import (
	"fmt"
	"testing"

	mesos "github.com/mesos/mesos-go/api/v1/lib"

	"github.com/dewarhq/dewar/task/health"
	"github.com/dewarhq/dewar/test/support/needs"
)

// A check whose output differs in every probe causes few updates, and delays no other change.
func TestChangingCheckOutput(t *testing.T) {
	needs.Time(t)
	f := newFixture()
	f.play("started,subscribed,launch t1,task-read grace=30s")
	failedProbe := func(process string) health.Problem {
		return health.Problem{Kind: health.ProbeFailed, Process: process, Check: "readiness"}
	}
	var summary health.Summary
	for i := range 360 {
		summary.SetProblem(failedProbe("web"), fmt.Sprintf("HTTP status 503 (output: request %d)", i))
		f.report(summary)
		f.play("wait 10s")
	}
	if updates := f.s.State().Reported; updates > 20 {
		t.Errorf("360 probes caused %d updates, want at most 20", updates)
	}
	f.play("wait 320s")
	f.checkLastUpdate(t, mesos.TASK_RUNNING, summary)
	for _, result := range []string{"timeout", "HTTP status 404"} {
		summary.SetProblem(failedProbe("db"), result)
		f.report(summary)
		f.play("wait 5s")
		f.checkLastUpdate(t, mesos.TASK_RUNNING, summary)
	}
}
