package scheduler

import (
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	v1 "github.com/dewarhq/dewar/scheduler/api/v1"
	"github.com/dewarhq/dewar/test/support/needs"
)

// The scheduler's reason for a stop reaches the signal handlers of the task.
func TestStopReasonReachesProcesses(t *testing.T) {
	needs.AnyUser(t)
	needs.Time(t)
	t.Parallel()
	f := newStableFixture(t, 1, false)
	dir := t.TempDir()
	job := f.create("web", 1, fmt.Sprintf("trap 'cp .dewar-stop-reason %[1]s/reason; exit' TERM; touch %[1]s/up; while :; do sleep 0.1; done", dir))
	f.waitFor("the process to start", func() bool {
		_, err := os.Stat(filepath.Join(dir, "up"))
		return err == nil
	})
	f.mustDo(http.MethodPost, job+"/kill", v1.Kill{Reason: "no longer needed"}, nil)
	f.waitFor("the task to be killed", func() bool { return len(f.tasks(job, "KILLED")) == 1 })
	reason, err := os.ReadFile(filepath.Join(dir, "reason"))
	if err != nil || !strings.HasPrefix(string(reason), "the task was killed by the scheduler: ") || !strings.Contains(string(reason), "no longer needed") {
		t.Errorf("the process read %q, %v", reason, err)
	}
	t.Logf("%s %+v", reason, f.tasks(job, "KILLED"))
}
