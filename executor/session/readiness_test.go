package session

import (
	"fmt"
	"testing"
	"time"

	mesos "github.com/mesos/mesos-go/api/v1/lib"

	"github.com/dewarhq/dewar/task/health"
)

// launchPrompt returns a session whose task has requested prompt reports of readiness.
func launchPrompt() *fixture {
	f := newFixture()
	f.play("started,subscribed,launch t1")
	f.step(TaskRead{Grace: 30 * time.Second, PromptReadiness: true})
	return f
}

func TestBriefReadinessIsHiddenByDefault(t *testing.T) {
	f := newFixture()
	f.play("started,subscribed,launch t1,task-read grace=30s")
	starting := health.Summary{Reason: "check web/readiness has not passed yet"}
	f.report(starting)
	f.report(health.Summary{Ready: true, Listed: true})
	f.play("wait 900ms")
	f.checkLastUpdate(t, mesos.TASK_RUNNING, starting)
}

// The number of earlier updates does not matter: a task may run several steps before its server.
func TestFirstReadinessIsReportedImmediately(t *testing.T) {
	for _, steps := range []int{0, 2 * burstUpdates} {
		f := launchPrompt()
		for i := range steps {
			f.report(health.Summary{Reason: fmt.Sprint("web is waiting for step", i)})
			f.play("wait 5s")
			f.acknowledgeAll()
		}
		f.report(health.Summary{Reason: "check web/readiness has not passed yet"})
		f.play("wait 100ms")

		ready := health.Summary{Ready: true, Listed: true}
		f.report(ready)
		f.checkLastUpdate(t, mesos.TASK_RUNNING, ready)
	}
}

func TestCrashAfterFirstReadinessIsReportedImmediately(t *testing.T) {
	f := launchPrompt()
	f.report(health.Summary{Reason: "check web/readiness has not passed yet"})
	f.report(health.Summary{Ready: true, Listed: true})
	f.play("wait 100ms")

	crashed := health.Summary{Reason: "web is waiting for its restart", Failures: 1}
	f.report(crashed)
	f.checkLastUpdate(t, mesos.TASK_RUNNING, crashed)
}

func TestFlappingReadinessIsRateLimited(t *testing.T) {
	const seconds = 10
	f := launchPrompt()
	var summary health.Summary
	f.report(summary)
	before := f.s.State().Reported
	for range 100 * seconds {
		f.advance(10 * time.Millisecond)
		summary.Ready = !summary.Ready
		f.report(summary)
	}
	if sent, limit := f.s.State().Reported-before, seconds+2; sent > limit {
		t.Errorf("sent %d updates in %d seconds, want at most %d", sent, seconds, limit)
	}
	f.play("wait 1s")
	f.checkLastUpdate(t, mesos.TASK_RUNNING, summary)
}
