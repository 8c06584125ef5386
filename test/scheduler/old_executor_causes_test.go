package scheduler

import (
	"net/http"
	"os"
	"path/filepath"
	"testing"

	v1 "github.com/dewarhq/dewar/scheduler/api/v1"
	"github.com/dewarhq/dewar/test/support/needs"
	"github.com/dewarhq/dewar/test/support/programs"
)

// An executor of 0.15 reports its causes only as sentences.
func TestCausesOfExecutorOf015(t *testing.T) {
	needs.AnyUser(t)
	needs.Time(t)
	t.Parallel()
	released := programs.Version(15).Dir(t)
	f := newCluster(t, 1, false)
	f.node = f.newNode()
	f.options = append(f.options, "--shim", released+"/dewar-shim", "--executor", released+"/dewar-executor")
	f.bin = released
	f.startNode(f.node)
	c := f.newCLIUser()
	oldUser := c
	oldUser.program = released + "/dewar"
	const task = `resources: {cpu: 0.1, ram: 64MB, disk: 64MB}, processes: [
  {name: web, restart: always, cmdline: exec sleep 1000,
   check: {name: up, interval: 200ms, initial_interval: 0s, timeout: 30s, shell: "test ! -e sick"}},
  {name: deaf, stop_timeout: 200ms, cmdline: "trap '' TERM; touch deaf; exec sleep 1000"}]`
	key := f.ownRole() + "/test/web"
	oldUser.dewar(0, "job", "create", "--wait", f.writeServiceFile("web", "instances: 1", task))

	// Only the old scheduler can launch a task that the old executor reads. The tree's stores the causes.
	f.node.stop()
	f.bin = tree
	f.start()
	f.waitForLeader()
	var trapped []string
	f.waitFor("the trap", func() bool {
		trapped, _ = filepath.Glob(f.WorkDir(0) + "/slaves/*/frameworks/*/executors/*/runs/latest/sandbox/deaf") // the pattern is valid
		return len(trapped) > 0
	})
	f.must(os.WriteFile(filepath.Join(filepath.Dir(trapped[0]), "sick"), nil, 0o644))

	var failure *v1.ProcessFailure
	f.waitFor("the check to stop its process", func() bool {
		var status v1.JobStatus
		f.mustDo(http.MethodGet, "/v1/jobs/"+key, nil, &status)
		failure = status.Each[0].Health.LastFailure
		return failure != nil
	})
	if failure.StoppedBy != "check" {
		t.Errorf("got the last failure %+v, want one that a check has stopped", failure)
	}
	c.waitForOutput(`: check web/up is unhealthy: 3 consecutive failures`, "job", "why", key)
	c.checkContains(c.dewar(0, "job", "stop", "--wait", key), "warning: instance "+key+"/0: deaf did not exit within")
}
