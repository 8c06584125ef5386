package supervisor

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/dewarhq/dewar/healthcheck/judge"
	"github.com/dewarhq/dewar/sandbox/container"
	"github.com/dewarhq/dewar/supervisor/machine"
	"github.com/dewarhq/dewar/task"
)

// TestIsolationWhileDewarIsRemoved: when Dewar's package is removed, nothing of a task with
// isolation fails. Runs wait until the package is there again, and checks are
// inconclusive.
func TestIsolationWhileDewarIsRemoved(t *testing.T) {
	program := filepath.Join(t.TempDir(), container.Program)
	install := func() {
		if err := os.Symlink(filepath.Join(programs, container.Program), program); err != nil {
			t.Fatal(err)
		}
	}
	install()
	w := newIsolatedWorld(t, private, tasks(checked(sh("web", "touch up$DEWAR_RUN; exec sleep 1000"), task.Check{Shell: "true"})), "CONTAINER="+program)
	w.start()
	answered := func(is func(machine.Answer) bool) func() bool {
		return func() bool { return slices.ContainsFunc(w.answers("web"), is) }
	}
	w.until("it is well", answered(func(a machine.Answer) bool { return a.Outcome == judge.OK }))
	if err := os.Remove(program); err != nil {
		t.Fatal(err)
	}
	w.until("the check misses the program", answered(func(a machine.Answer) bool { return strings.Contains(a.Reason, program) }))
	w.ask("/v1/process/restart", `{"process":"web"}`, 200)
	w.until("the next run waits", func() bool {
		log, err := os.ReadFile(w.dir.BrainLog())
		return err == nil && strings.Contains(string(log), errRemoved.Error())
	})
	install()
	w.until("the next run is up", func() bool { return fileExists(w.sandbox("up1")) })
	bad := answered(func(a machine.Answer) bool { return a.Outcome != judge.OK && a.Outcome != judge.Inconclusive })
	if p := w.state().Processes[0]; p.Failed != 0 || bad() {
		t.Errorf("%d runs have failed; the checks' answers: %+v", p.Failed, w.answers("web"))
	}
	w.ask("/v1/kill", `{"grace":0}`, 200)
	w.finished()
	w.nothingLeft("")
}
