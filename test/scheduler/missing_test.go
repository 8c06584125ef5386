package scheduler

import (
	"net/http"
	"strings"
	"testing"
	"time"

	v1 "github.com/dewarhq/dewar/scheduler/api/v1"
	"github.com/dewarhq/dewar/test/support/needs"
)

// The executor binary is missing on all agents. The scheduler does not create tasks endlessly, and
// reports what is missing.
func TestExecutorIsMissing(t *testing.T) {
	needs.AnyUser(t)
	t.Parallel()
	f := newStableFixture(t, 3, false)
	f.kill()
	f.options = append(f.options, "--executor", "/nowhere/dewar-executor")
	f.start()
	job := f.create("web", 2, "sleep 1000")
	f.waitFor("pending instances", func() bool { return len(f.tasks(job, "THROTTLED")) == 2 })
	time.Sleep(time.Second)
	var history v1.Tasks
	f.mustDo(http.MethodGet, job+"/history", nil, &history)
	if len(history.Tasks) > 6 {
		t.Errorf("%d tasks were created, want at most 6", len(history.Tasks))
	}
	var why v1.Why
	f.mustDo(http.MethodGet, job+"/why", nil, &why)
	for _, i := range why.Instances {
		if !strings.Contains(strings.Join(i.Causes, "\n"), "at the scheduler's --shim and --executor paths") {
			t.Errorf("no hint in the causes: %q", i.Causes)
		}
	}
}
