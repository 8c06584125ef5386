package supervisor

import (
	"fmt"
	"net/http"
	"os"
	"strconv"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/dewarhq/dewar/healthcheck/judge"
	"github.com/dewarhq/dewar/internal/proc"
	"github.com/dewarhq/dewar/supervisor/control"
	"github.com/dewarhq/dewar/supervisor/machine"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/test/support/needs"
	"github.com/dewarhq/dewar/test/support/ports"
	"github.com/dewarhq/dewar/test/support/soak"
)

// verdicts holds the states of web's checks. Since changes with every verdict, so it also
// reveals changes that were reverted.
type verdicts map[string]machine.CheckState

// update records the current verdicts and returns how many checks have none yet. It ignores a
// partial read of a journal that is being compacted.
func (v verdicts) update(f *fixture) (starting int) {
	f.Helper()
	s := f.state()
	if len(s.Processes) == 0 || len(s.Processes[0].Checks) == 0 {
		return 1
	}
	for _, c := range s.Processes[0].Checks {
		before, known := v[c.Name]
		switch {
		case c.Judged.Verdict == judge.Starting:
			starting++
		case !known:
			v[c.Name] = c
		case before.Judged.Verdict != c.Judged.Verdict || before.Since != c.Since:
			f.Errorf("%s was %s since %d, but is now %s since %d: %s", c.Name, before.Judged.Verdict, before.Since.Boot, c.Judged.Verdict, c.Since.Boot, c.Why)
		}
	}
	return starting
}

// Regardless of when a supervisor dies, healthy checks stay healthy, failing ones stay
// unhealthy, hangs are detected, and nothing is restarted needlessly.
func TestChecksSurviveSupervisorKill(t *testing.T) {
	needs.Time(t)
	checks, kills := soak.Promised(t, 30, 300), soak.Promised(t, 6, 100)
	soak.Record(t, fmt.Sprintf("SIGKILL to the supervisor at a random moment of %d checks", checks), kills, "no verdict changed")
	p := newFakeTargets(t)
	rng := soak.NewRand(t)
	var all []task.Check
	states := []string{"ok", "ok", "ok", "ill", "hung"}
	for i := range checks {
		name := fmt.Sprintf("c%d", i)
		c := p.check(name)
		c.Action = task.NoAction
		c.Interval = task.Duration(100+rng.IntN(900)) * 1e6
		state := states[i%len(states)]
		p.setState(name, state)
		if state == "hung" {
			c.Timeout = 300e6
		}
		all = append(all, c)
	}
	f := newFixture(t, taskOf(sleeperWithChecks(all...)))
	f.start()
	seen := make(verdicts)
	for range kills {
		f.lockHolder(f.dir.Lock())
		time.Sleep(rng.Duration(time.Second))
		f.killLockHolder(f.dir.Lock())
		seen.update(f)
	}
	f.waitFor("each check has a verdict", func() bool { return seen.update(f) == 0 && len(seen) == checks })
	for i, c := range all {
		want := judge.Healthy
		if states[i%len(states)] != "ok" {
			want = judge.Unhealthy
		}
		if got := seen[c.Name].Judged.Verdict; got != want {
			t.Errorf("%s changed from %s to %s", c.Name, states[i%len(states)], got)
		}
	}
	f.request(control.PathKill, `{"grace":0}`, http.StatusOK)
	if s := f.waitFinished(); s.Processes[0].Runs != 1 || s.State != machine.Killed {
		t.Errorf("%s after %d runs: %s", s.State, s.Processes[0].Runs, s.Reason)
	}
}

// Stopping the supervisor itself does not cause check failures.
func TestChecksSurviveSupervisorStop(t *testing.T) {
	needs.AnyUser(t)
	needs.Time(t)
	t.Parallel()
	span := 5 * time.Second // more than the timeout
	if soak.Promised(t, 0, 1) > 0 {
		span = time.Minute
	}
	p := newFakeTargets(t)
	var all []task.Check
	for i := range 20 {
		c := p.check(fmt.Sprintf("c%d", i))
		c.Timeout, c.MaxConsecutiveFailures = task.Duration(4*time.Second), 0
		all = append(all, c)
	}
	f := newFixture(t, taskOf(sleeperWithChecks(all...)), "DEWAR_MAX_SUSPENSION=1h")
	f.start()
	seen := make(verdicts)
	hasAllVerdicts := func() bool { return seen.update(f) == 0 && len(seen) == len(all) }
	f.waitFor("each check has a verdict", hasAllVerdicts)
	supervisorPid := f.lockHolder(f.dir.Lock())
	pause(t, supervisorPid)
	time.Sleep(span) // this is what is tested
	if err := unix.Kill(supervisorPid, unix.SIGCONT); err != nil {
		t.Fatal(err)
	}
	probes := p.requestCount("c0")
	f.waitFor("probing resumes", func() bool { return p.requestCount("c0") > probes+25 })
	f.waitFor("each check still has its verdict", hasAllVerdicts) // update reports any change
	for name, c := range seen {
		if c.Judged.Verdict != judge.Healthy || f.isFinished() {
			t.Errorf("%s is %s; finished: %t", name, c.Judged.Verdict, f.isFinished())
		}
	}
	f.request(control.PathKill, `{"grace":0}`, http.StatusOK)
	f.waitFinished()
	soak.Record(t, "SIGSTOP to the supervisor for "+span.String(), 1, "no failure counted")
}

// Check results of a task that is being killed are not recorded.
func TestChecksStopWhenTaskIsKilled(t *testing.T) {
	needs.Time(t)
	p := newFakeTargets(t)
	spec := taskOf(sleeperWithChecks(p.check("live")))
	spec.Processes[0].Argv = []string{"/bin/bash", "-c", "trap '' TERM; while :; do sleep 0.1; done"}
	whole := p.check("health")
	spec.Check = &whole
	f := newFixture(t, spec)
	f.start()
	f.waitForVerdict("live", judge.Healthy)
	f.waitForVerdict("health", judge.Healthy)
	f.request(control.PathKill, `{"grace":"1s"}`, http.StatusOK) // ten intervals
	p.setState("live", "ill")
	p.setState("health", "ill")
	if s := f.waitFinished(); s.State != machine.Killed {
		t.Errorf("got %s: %s; want KILLED", s.State, s.Reason)
	}
	output := false
	for _, e := range f.entries() {
		_, answered := e.Record.(machine.Probed)
		if _, probes := e.Record.(machine.KillRequested); probes {
			output = true
		} else if output && answered {
			t.Errorf("after the kill request: %+v", e.Record)
		}
	}
}

// serverProcess returns a process that serves "ok" on a free port. Its check has the given
// interval and timeout and counts from the first probe, because a startup check waits for the
// server.
func serverProcess(t *testing.T, interval, timeout time.Duration, failures int) task.Process {
	t.Helper()
	port := strconv.Itoa(ports.Port(t))
	self, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	p := shellProcess("web", "")
	p.Argv = []string{self, "payload", "server", "/dev/null", "127.0.0.1:" + port, "ok"}
	c := task.DefaultCheck()
	h := task.DefaultHTTP()
	h.Host, h.Port, h.Expect = "127.0.0.1", task.Port(port), ""
	c.Name, c.HTTP = "live", &h
	c.Interval, c.Timeout, c.MaxConsecutiveFailures = task.Duration(interval), task.Duration(timeout), failures
	up := c
	c.InitialInterval = 0
	up.Name, up.Role, up.Interval, up.InitialInterval = "up", task.Startup, 100e6, task.Duration(testTimeout)
	p.Checks = []task.Check{c, up}
	return p
}

// A process that really hangs is killed in time.
func TestCheckHung(t *testing.T) {
	needs.Time(t)
	const interval, timeout, failures = 600 * time.Millisecond, 500 * time.Millisecond, 2
	p := serverProcess(t, interval, timeout, failures)
	f := newFixture(t, taskOf(p))
	f.start()
	f.waitForVerdict("live", judge.Healthy)
	pause(t, f.state().Processes[0].Last().Pid)
	begin := proc.BootTime()
	if s := f.waitFinished(); s.State != machine.Failed {
		t.Errorf("got %s: %s; want FAILED", s.State, s.Reason)
	}
	fails, inconclusive, found := 0, 0, begin
	for _, a := range f.checkResults("web") {
		switch a.Outcome {
		case judge.OK:
			fails, inconclusive = 0, 0
		case judge.Fail:
			fails, found = fails+1, a.At.Boot
		case judge.Inconclusive: // the supervisor was late, on a busy machine
			inconclusive++
		}
	}
	if fails != failures+1 {
		t.Errorf("the process failed %d times", fails)
	}
	upper := interval*(failures+1) + interval/8 + timeout + time.Second + time.Duration(inconclusive)*(timeout+interval)
	for _, a := range f.checkResults("web") {
		upper += time.Duration(a.Missed) * interval // the supervisor was late itself
	}
	if elapsed := time.Duration(found - begin); elapsed > upper {
		t.Errorf("took %v, want at most %v", elapsed, upper)
	}
}
