package scheduler

import (
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	v1 "github.com/dewarhq/dewar/scheduler/api/v1"
	"github.com/dewarhq/dewar/test/support/needs"
)

// The only agent cannot create sandboxes, as on a full disk. The job backs off and reports why, and
// runs after the repair.
func TestAgentCannotCreateSandbox(t *testing.T) {
	needs.FullCheck(t)
	needs.AnyUser(t)
	needs.Time(t)
	t.Parallel()
	f := newStableFixture(t, 1, false)
	agent := f.queryMaster("GET_AGENTS").GetAgents.Agents[0].AgentInfo.ID.Value
	obstacle := filepath.Join(f.WorkDir(0), "slaves", agent, "frameworks") // a file in the place of a directory
	if err := os.MkdirAll(filepath.Dir(obstacle), 0o755); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(obstacle, nil, 0o644); err != nil {
		t.Fatal(err)
	}

	start := time.Now()
	job := f.create("web", 1, "sleep 1000")
	f.waitFor("three dropped tasks", func() bool {
		var history v1.Tasks
		f.mustDo(http.MethodGet, job+"/history", nil, &history)
		dropped := 0
		for _, task := range history.Tasks {
			if task.Status == v1.TaskLost {
				dropped++
			}
		}
		return dropped >= 3
	})
	if took := time.Since(start); took < 15*time.Second {
		t.Errorf("three tasks were dropped in %v, want backoffs of 5s and 10s between them", took)
	}

	user, key := f.newCLIUser(), strings.TrimPrefix(job, "/v1/jobs/")
	const backoff = "could not create the task's sandbox"
	user.checkContains(user.dewar(0, "job", "status", key), backoff, "0 restarts")
	why := user.dewar(0, "job", "why", key)
	user.checkContains(why, backoff)
	if strings.Count(why, "Failed to create executor directory") != 1 || strings.Contains(why, "installed") {
		t.Errorf("want the agent's reason once, and no advice about the installation:\n%s", why)
	}

	if err := os.Remove(obstacle); err != nil {
		t.Fatal(err)
	}
	f.waitFor("a running task", func() bool { return len(f.running(job)) == 1 })
}
