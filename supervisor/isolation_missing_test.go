package supervisor

import (
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/dewarhq/dewar/healthcheck/judge"
	"github.com/dewarhq/dewar/sandbox/container"
	"github.com/dewarhq/dewar/supervisor/machine"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/test/support/needs"
)

// Removing Dewar's package does not fail an isolated task. Runs wait until it is reinstalled,
// and checks are inconclusive.
func TestIsolationWithMissingContainerBinary(t *testing.T) {
	needs.Time(t)
	program := filepath.Join(t.TempDir(), container.Program)
	install := func() {
		if err := os.Symlink(filepath.Join(binDir, container.Program), program); err != nil {
			t.Fatal(err)
		}
	}
	install()
	f := newIsolatedFixture(t, privatePID, taskOf(withCheck(shellProcess("web", "touch up$DEWAR_RUN; exec sleep 1000"), task.Check{Shell: "true"})), "CONTAINER="+program)
	f.start()
	answered := func(is func(machine.ProbeResult) bool) func() bool {
		return func() bool { return slices.ContainsFunc(f.checkResults("web"), is) }
	}
	f.waitFor("the check is healthy", answered(func(a machine.ProbeResult) bool { return a.Outcome == judge.OK }))
	if err := os.Remove(program); err != nil {
		t.Fatal(err)
	}
	f.waitFor("the check reports the missing binary", answered(func(a machine.ProbeResult) bool { return strings.Contains(a.Reason, program) }))
	f.request("/v1/process/restart", `{"process":"web"}`, http.StatusOK)
	f.waitFor("the next run is deferred", func() bool {
		log, err := os.ReadFile(f.dir.SupervisorLog())
		return err == nil && strings.Contains(string(log), errContainerRemoved.Error())
	})
	install()
	f.waitFor("the next run is up", func() bool { return fileExists(f.sandbox("up1")) })
	bad := answered(func(a machine.ProbeResult) bool { return a.Outcome != judge.OK && a.Outcome != judge.Inconclusive })
	if p := f.state().Processes[0]; p.Failed != 0 || bad() {
		t.Errorf("%d runs failed; check results: %+v", p.Failed, f.checkResults("web"))
	}
	f.request("/v1/kill", `{"grace":0}`, http.StatusOK)
	f.waitFinished()
	f.checkNothingLeft("")
}
