package supervisor

import (
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/dewarhq/dewar/supervisor/machine"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/test/support/needs"
	"github.com/dewarhq/dewar/test/support/soak"
)

// Under very low process or task limits, a run starts, fails to start, or is OOM-killed. It
// never gets an exit status that its command did not return, and its log never contains Dewar's
// messages.
func TestVeryLowLimits(t *testing.T) {
	needs.FullCheck(t)
	needs.AnyUser(t)
	needs.Time(t)
	needs.Repeat(t, needs.InViews|needs.InV2Guest|needs.InOtherGuests)
	// VM guests are slow: a start with 1% of a CPU takes half a minute.
	guest := os.Getenv("DEWAR_LANE") != "" && os.Getenv("DEWAR_LANE") != "root"
	times, cpus := 20, 0.01
	if guest {
		times, cpus = 2, 0.05
	}
	for name, c := range map[string]struct {
		controller string
		limits     task.Resources
		reason     string // why a run could not be started
	}{
		"pids":   {"pids", task.Resources{Pids: 1}, "fork: "},
		"memory": {"memory", task.Resources{RAM: 512 << 10}, ""},
		"cpu":    {"cpu", task.Resources{CPU: cpus, CPUHard: cpus}, ""},
	} {
		for _, whole := range []bool{false, true} {
			t.Run(name+map[bool]string{true: " of the task"}[whole], func(t *testing.T) {
				requireCgroups(t, c.controller)
				t.Parallel()
				p := shellProcess("a", "")
				p.Argv = []string{"/bin/sh", "-c", "exit 7"}
				p.MaxFailures, p.MinDuration, p.Daemon = 0, task.Duration(time.Millisecond), true
				spec := taskOf(p)
				if whole {
					spec.Resources = &c.limits
				} else {
					spec.Processes[0].Resources = &c.limits
				}
				f := newFixture(t, spec)
				f.start()
				f.waitForExit(task.RunID{Process: "a", Run: soak.Times(t, times) - 1})
				f.request("/v1/kill", `{"grace":0}`, http.StatusOK)
				f.waitFinished()
				exits := map[string]int{}
				for _, e := range f.entries() {
					if e, ok := e.Record.(machine.Ended); ok && e.State != machine.RunKilled {
						exits[describeLimitedExit(f, e, c.reason)]++
					}
				}
				t.Logf("%v", exits)
				checkNoInternalMessages(f)
				f.checkNoCgroups()
			})
		}
	}
}

// describeLimitedExit describes the result of a run under very low limits, and reports an error
// for an unexpected one.
func describeLimitedExit(f *fixture, e machine.Ended, reason string) string {
	f.Helper()
	switch {
	case e.State == machine.RunFailed && e.Exit != nil && *e.Exit == 7 && e.OOM == nil:
		return "started"
	case e.State == machine.RunFailed && e.Exit == nil && e.Signal == 0 && e.Reason != "" && (strings.Contains(e.Reason, reason) || e.OOM != nil):
		return e.Reason
	case e.Signal == sigkill && e.OOM != nil && e.OOM.Kills > 0:
		return "out of memory"
	}
	f.Errorf("the run exited as %+v, %+v", e, e.OOM)
	return "otherwise"
}

// checkNoInternalMessages checks that no run's log contains messages from the Go runtime or
// Dewar.
func checkNoInternalMessages(f *fixture) {
	f.Helper()
	logs, err := filepath.Glob(filepath.Join(f.dir.Sandbox(), ".logs", "*", "*", "std*"))
	if err != nil || len(logs) == 0 {
		f.Fatalf("no logs: %v", err)
	}
	for _, path := range logs {
		text, err := os.ReadFile(path)
		if err != nil {
			f.Fatal(err)
		}
		for _, word := range []string{"goroutine", "runtime", "panic", "dewar"} {
			if strings.Contains(string(text), word) {
				f.Errorf("the user can read %s: %s", path, text)
			}
		}
	}
}
