package supervisor

import (
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/dewarhq/dewar/supervisor/control"
	"github.com/dewarhq/dewar/supervisor/machine"
	"github.com/dewarhq/dewar/test/support/needs"
)

// The probe records the exhaustion, which is no longer visible once the run has been stopped.
func TestFailedProbeNamesExhaustedDescriptors(t *testing.T) {
	needs.AnyUser(t)
	requireCgroups(t, "pids")
	web := serverProcess(t, 100*time.Millisecond, 100*time.Millisecond, 100000)
	web.Checks = web.Checks[:1] // without the startup check
	web.Argv = nil
	web.Cmdline = "ulimit -n 5; exec sleep 1000"
	f := newFixture(t, taskOf(web))
	f.start()
	f.waitFor("a probe names the descriptors", func() bool {
		return slices.ContainsFunc(f.state().Processes[0].Checks[0].Results, func(r machine.ProbeResult) bool {
			return strings.Contains(r.Reason, "out of file descriptors")
		})
	})
	f.request(control.PathKill, `{"grace":0}`, http.StatusOK)
	f.waitFor("the task has finished", f.isFinished)
}
