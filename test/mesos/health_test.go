package mesos

import (
	"syscall"
	"testing"
	"time"

	mesos "github.com/mesos/mesos-go/api/v1/lib"

	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/task/health"
	"github.com/dewarhq/dewar/test/support/needs"
)

// summaryOf returns the health summary that every update from the executor must have.
func summaryOf(t *testing.T, s mesos.TaskStatus) health.Summary {
	t.Helper()
	for _, l := range s.GetLabels().GetLabels() {
		if l.Key == health.Label {
			summary, err := health.Decode(l.GetValue())
			if err != nil {
				t.Fatal(err)
			}
			return summary
		}
	}
	t.Fatalf("%s has no label %s", s.GetState(), health.Label)
	return health.Summary{}
}

// waitForSummary waits until the latest update of a task has a summary that satisfies ok.
func (f *fixture) waitForSummary(id, what string, ok func(health.Summary) bool) (summary health.Summary) {
	f.t.Helper()
	f.waitForEvent(what, time.Minute, func() bool {
		updates := f.updates[id]
		if len(updates) == 0 {
			return false
		}
		summary = summaryOf(f.t, updates[len(updates)-1])
		return ok(summary)
	})
	return summary
}

// A process crashes four times and then stays up. The end of its crash loop is reported although
// no record marks it, and although the supervisor is replaced in the meantime.
func TestSummaryFollowsCrashLoop(t *testing.T) {
	needs.AnyUser(t)
	f := newFixture(t)
	app := process("app", `test $DEWAR_RUN -ge 4 && exec sleep 1000; echo "cannot read app.toml"; exit 3`)
	app.Daemon, app.MaxFailures, app.MinDuration = true, 0, task.Duration(10*time.Millisecond)
	f.launch(f.task("web", app))

	looping := f.waitForSummary("web", "a crash loop", func(s health.Summary) bool { return s.CrashLoop == "app" })
	failure := health.Failure{Process: "app", Exit: "exited with status 3", Output: "cannot read app.toml"}
	if looping.Ready || looping.Listed || looping.LastFailure.Value() != failure {
		t.Errorf("summary during the crash loop = %+v, want not ready, not listed and the last failure", looping)
	}
	for _, pid := range f.supervisors() {
		if err := syscall.Kill(pid, syscall.SIGKILL); err != nil {
			t.Fatal(err)
		}
	}
	got := f.waitForSummary("web", "readiness", func(s health.Summary) bool { return s.Ready })
	if want := (health.Summary{Ready: true, Listed: true, Restarts: 4, Failures: 4, LastFailure: failure.Handle()}); got != want {
		t.Errorf("summary after the crash loop = %+v, want %+v", got, want)
	}

	f.kill("web", time.Second)
	f.waitForState("web", mesos.TASK_KILLED, 30*time.Second)
	f.mu.Lock()
	defer f.mu.Unlock()
	for _, update := range f.updates["web"] {
		if s := summaryOf(t, update); s.Ready && s.Restarts < 4 {
			t.Errorf("a run that crashed at once was reported as ready: %+v", s)
		}
	}
}
