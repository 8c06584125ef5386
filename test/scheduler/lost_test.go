package scheduler

import (
	"net/http"
	"testing"

	v1 "github.com/dewarhq/dewar/scheduler/api/v1"
	"github.com/dewarhq/dewar/test/support/needs"
)

// An agent fails, and its tasks are replaced on others.
func TestAgentDies(t *testing.T) {
	needs.AnyUser(t)
	t.Parallel()
	f := newFixture(t, 3, false)
	job := f.create("web", 3, "sleep 1000")
	var before map[int]v1.Task
	f.waitFor("3 tasks", func() bool {
		before = f.running(job)
		return len(before) == 3
	})
	if err := f.StopAgent(1); err != nil {
		t.Fatal(err)
	}
	f.waitFor("a replacement", func() bool {
		now, replaced := f.running(job), 0
		for i, task := range now {
			if task.ID != before[i].ID {
				replaced++
			}
		}
		return len(now) == 3 && replaced > 0 // a busy host may lose another agent
	})
	f.mustDo(http.MethodPost, job+"/kill", v1.Kill{}, nil)
	f.waitFor("the other tasks to terminate", func() bool { return len(f.running(job)) == 0 })
}
