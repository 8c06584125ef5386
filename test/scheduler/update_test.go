package scheduler

import (
	"context"
	"fmt"
	"net/http"
	"net/url"
	"os/user"
	"testing"

	v1 "github.com/dewarhq/dewar/scheduler/api/v1"
	"github.com/dewarhq/dewar/test/support/idleexecutor"
	"github.com/dewarhq/dewar/test/support/needs"
)

// update begins to bring a service to a command, and returns its path in the API. If the
// job is not there yet, it is created.
func (f *fixture) update(name string, instances int, cmdline, config string) string {
	f.Helper()
	me, err := user.Current()
	if err != nil {
		f.Fatal(err)
	}
	job := "/v1/jobs/" + me.Username + "/test/" + name
	f.mustDo(http.MethodPost, job+"/update?reason="+url.QueryEscape(cmdline), fmt.Appendf(nil, `{"jobs": [{"role": %q, "environment": "test", "name": %q, "cluster": "here", "instances": %d, "service": true,
		"update_config": {%s}, "task": {"processes": [{"name": "p", "cmdline": %q}], "resources": {"cpu": 0.1, "ram": "64MB", "disk": "64MB"}}}]}`, me.Username, name, instances, config, cmdline), nil)
	return job
}

// waitForUpdate waits until the last update of a job is over.
func (f *fixture) waitForUpdate(job string) v1.Update {
	f.Helper()
	var all v1.Updates
	f.waitFor("the end of an update", func() bool {
		return f.Do(context.Background(), http.MethodGet, job+"/updates", nil, &all) == nil && len(all.Updates) > 0 && all.Updates[0].Over
	})
	return all.Updates[0]
}

// liveTaskIDs returns the IDs of the live tasks.
func (f *fixture) liveTaskIDs() []string {
	f.Helper()
	live, err := idleexecutor.LiveTasks(f.notes)
	if err != nil {
		f.Fatal(err)
	}
	return live
}

// TestUpdateKeepsStderr: the history of an update has the last lines of an instance that has failed.
func TestUpdateKeepsStderr(t *testing.T) {
	needs.AnyUser(t)
	t.Parallel()
	f := newFixture(t, 1, false)
	f.waitForUpdate(f.update("web", 1, "sleep 1000", "watch: 0"))
	u := f.waitForUpdate(f.update("web", 1, "seq 7 >&2; exit 3", "watch: 1m, rollback_on_failure: false"))
	if len(u.Failures) == 0 || u.Failures[0].Stderr != "3\n4\n5\n6\n7" {
		t.Errorf("the update: %+v", u)
	}
}
