package supervisor

import (
	"fmt"
	"net/http"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/dewarhq/dewar/healthcheck/judge"
	"github.com/dewarhq/dewar/supervisor/control"
	"github.com/dewarhq/dewar/supervisor/machine"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/test/support/cpuload"
	"github.com/dewarhq/dewar/test/support/load"
	"github.com/dewarhq/dewar/test/support/needs"
	"github.com/dewarhq/dewar/test/support/soak"
)

// newStarvedFixture returns a task with a healthy, CPU-starved server whose check tolerates no
// failure. The task has 0.1 CPU, shared with higher-priority processes. For the duration span,
// other programs also saturate all CPUs of the host.
func newStarvedFixture(t *testing.T, span time.Duration, change func(live *task.Check)) *fixture {
	t.Helper()
	requireCgroups(t, "cpu")
	span += 2 * testTimeout // until the test is over
	stress, seconds := needs.Program(t, "stress-ng"), fmt.Sprintf("%.0fs", span.Seconds())
	web := serverProcess(t, time.Second, time.Second, 0)
	change(&web.Checks[0])
	web.Cmdline = fmt.Sprintf(`(until [ -e "$HOME/go" ]; do sleep 0.1; done; exec %s --cpu 8 --timeout %s) & exec nice -n 19 "%s"`, stress, seconds, strings.Join(web.Argv, `" "`))
	web.Argv = nil
	spec := taskOf(web)
	spec.Resources = &task.Resources{CPU: 0.1, CPUHard: 0.1}
	f := newFixture(t, spec)
	f.start()
	f.waitForVerdict("live", judge.Healthy)

	others := exec.Command(stress, "--cpu", "0", "--timeout", seconds) // 0: as many as there are processors
	if err := others.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := others.Process.Signal(syscall.SIGTERM); err != nil {
			t.Error(err)
		}
		others.Wait() // its status shows that it received the signal
	})
	group := f.tree().Process("web")
	before, err := group.Contention()
	if err != nil {
		t.Fatal(err)
	}
	f.write(f.sandbox("go"), "")
	f.waitFor("the task is starved of CPU", func() bool {
		is, err := group.Contention()
		return err == nil && is.Since(before).Starvation(time.Second) != ""
	})
	return f
}

// A CPU-starved server is not killed.
func TestCheckStarved(t *testing.T) {
	needs.FullCheck(t)
	needs.Time(t)
	needs.AnyUser(t)
	span := 3 * time.Second
	if soak.Promised(t, 0, 1) > 0 {
		span = 4 * time.Minute
	}
	f := newStarvedFixture(t, span, func(*task.Check) {})
	f.waitFor("a probe times out", func() bool { return f.isFinished() || f.inconclusiveCount("live") > 0 })
	time.Sleep(span) // this is what is tested
	soak.Record(t, "stress-ng on all processors, and in a task with a tenth of one, for "+span.String(), f.inconclusiveCount("live"), "a healthy server that did not answer in time was not killed")
	if f.isFinished() {
		t.Fatalf("the process was killed: %s", f.state().Reason)
	}
	f.request(control.PathKill, `{"grace":0}`, http.StatusOK)
	f.waitFinished()
}

// A CPU-starved server that really hangs is killed within the time reported by "dewar inspect".
func TestCheckStarvedHung(t *testing.T) {
	needs.FullCheck(t)
	needs.Time(t)
	needs.AnyUser(t)
	check := task.DefaultCheck()
	if soak.Promised(t, 0, 1) == 0 {
		check.MaxInconclusive, check.InconclusiveFor = 3, task.Duration(2*time.Second)
	}
	tolerated := time.Duration(check.InconclusiveFor)
	var output task.Detection
	f := newStarvedFixture(t, tolerated, func(live *task.Check) {
		live.MaxInconclusive, live.InconclusiveFor = check.MaxInconclusive, check.InconclusiveFor
		output = live.Detection()
	})
	if err := syscall.Kill(f.lastRun("web").Pid, syscall.SIGSTOP); err != nil { // pause would wait for its starved threads
		t.Fatal(err)
	}
	time.Sleep(tolerated) // it cannot be over sooner
	s := f.waitFinished()
	if s.State != machine.Failed || !strings.Contains(s.Reason, "inconclusive for") {
		t.Errorf("got %s: %s; want FAILED because of inconclusive probes", s.State, s.Reason)
	}
	// Probes are counted instead of timed, because a starved process may take seconds to stop,
	// and a busy host delays the supervisor too.
	probes := 0
	for _, result := range f.checkResults("web") {
		probes++
		if result.Outcome == judge.OK {
			probes = 0
		}
	}
	limit := time.Duration(output.Running + output.Starved)
	soak.Record(t, "SIGSTOP to a server, with stress-ng on all processors and in its task, which has a tenth of one", 1,
		fmt.Sprintf("killed after %d probes, one per second; dewar inspect says %v at most", probes, limit.Round(time.Second)))
	if time.Duration(probes)*time.Second > limit {
		t.Errorf("killed after %d probes, one per second; want at most %v", probes, limit)
	}
}

// A server that shares its CPU with a busy loop gets more attempts to start than its check allows.
// One that spins without ever listening is still killed.
func TestSlowStartOnBusyCPU(t *testing.T) {
	needs.FullCheck(t)
	needs.Time(t)
	needs.AnyUser(t)
	requireCgroups(t, "cpu")
	loops := cpuload.New(t)
	web := serverProcess(t, 200*time.Millisecond, testTimeout, 9)
	web.Checks = web.Checks[:1]
	web.Checks[0].MaxInconclusive = 1
	web.Checks[0].InconclusiveFor = task.Duration(time.Second)
	web.Argv = []string{"taskset", "-c", strconv.Itoa(loops.CPU), "sh", "-c", load.BusyLoop}
	rival := shellProcess("rival", loops.Cmdline("rival"))
	gate := shellProcess("gate", "until test -e go; do sleep 0.05; done")
	spec := taskOf(web, rival, gate)
	spec.Constraints = []task.Constraint{{Order: []string{"gate", "web"}}}
	f := newFixture(t, spec)
	f.start()
	loops.Run("rival") // until the task ends
	f.waitFor("the gate is running", func() bool { return f.state().Counts.Live == 2 })
	f.write(f.sandbox("go"), "")
	var waited time.Duration
	group := f.tree().Process("web")
	f.waitFor("the server is killed", func() bool {
		if c, err := group.Contention(); err == nil {
			waited = max(waited, c.Queued)
		}
		return f.isFinished()
	})
	if waited == 0 {
		t.Skip(needs.Prefix + "cgroup v2, for pressure stall information")
	}
	if s := f.waitFinished(); s.State != machine.Failed || !strings.Contains(s.Reason, "web/live is unhealthy") {
		t.Errorf("got %s: %s; want FAILED because of the check", s.State, s.Reason)
	}
	results := f.checkResults("web")
	excused := func(r machine.ProbeResult) bool { return strings.Contains(r.Reason, "for a CPU while starting") }
	if allowed := 10; len(results) <= allowed || !slices.ContainsFunc(results, excused) {
		t.Errorf("the server waited %v for a CPU, but was killed after %+v", waited, results)
	}
}

// inconclusiveCount returns the number of inconclusive results of a check so far.
func (f *fixture) inconclusiveCount(check string) (n int) {
	for _, e := range f.entries() {
		if a, ok := e.Record.(machine.Probed); ok && a.Check == check {
			for _, one := range a.Results {
				if one.Outcome == judge.Inconclusive {
					n++
				}
			}
		}
	}
	return n
}
