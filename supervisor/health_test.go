package supervisor

import (
	"fmt"
	"net"
	"net/http"
	"os"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/dewarhq/dewar/healthcheck/judge"
	"github.com/dewarhq/dewar/internal/proc"
	"github.com/dewarhq/dewar/supervisor/control"
	"github.com/dewarhq/dewar/supervisor/machine"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/test/support/needs"
)

// fakeTargets is a server with a state per endpoint: "ok" (the default), "ill" (responds with
// 500), "flapping" (both in turn) or "hung".
type fakeTargets struct {
	port       string
	mu         sync.Mutex
	states     map[string]string
	probeTimes map[string][]int64 // the boot times of the requests
}

func newFakeTargets(t testing.TB) *fakeTargets {
	t.Helper()
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	p := &fakeTargets{states: make(map[string]string), probeTimes: make(map[string][]int64)}
	p.port = strconv.Itoa(listener.Addr().(*net.TCPAddr).Port)
	server := &http.Server{Handler: p}
	done := make(chan error, 1)
	go func() { done <- server.Serve(listener) }()
	t.Cleanup(func() { server.Close(); <-done })
	return p
}

func (f *fakeTargets) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	name := strings.TrimPrefix(r.URL.Path, "/")
	f.mu.Lock()
	state := f.states[name]
	f.probeTimes[name] = append(f.probeTimes[name], proc.BootTime())
	if state == "flapping" && len(f.probeTimes[name])%2 == 0 {
		state = "ill"
	}
	f.mu.Unlock()
	switch state {
	case "ill":
		w.WriteHeader(http.StatusInternalServerError)
	case "hung":
		<-r.Context().Done()
	default:
		fmt.Fprint(w, "ok")
	}
}

func (f *fakeTargets) setState(name, state string) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.states[name] = state
}

func (f *fakeTargets) requestCount(name string) int {
	f.mu.Lock()
	defer f.mu.Unlock()
	return len(f.probeTimes[name])
}

// requestsBetween returns the number of requests to an endpoint between two boot times.
func (f *fakeTargets) requestsBetween(name string, begin, end int64) (n int) {
	f.mu.Lock()
	defer f.mu.Unlock()
	for _, at := range f.probeTimes[name] {
		if begin < at && at < end {
			n++
		}
	}
	return n
}

// check returns a check that probes an endpoint ten times per second and tolerates two
// failures.
func (f *fakeTargets) check(name string) task.Check {
	c := task.DefaultCheck()
	h := task.DefaultHTTP()
	h.Host, h.Port, h.Endpoint = "127.0.0.1", task.Port(f.port), "/"+name
	c.Name, c.HTTP = name, &h
	c.Interval, c.Timeout, c.InitialInterval, c.MaxConsecutiveFailures = 100e6, task.Duration(20*time.Second), 0, 2
	return c
}

// sleeperWithChecks returns a sleeping process with the given checks.
func sleeperWithChecks(checks ...task.Check) task.Process {
	p := shellProcess("web", "")
	p.Argv = []string{"sleep", "1000"}
	p.Checks = checks
	return p
}

// verdicts returns the recorded verdicts of a check, without repetitions.
func (f *fixture) verdicts(check string) (all []judge.Verdict) {
	for _, e := range f.entries() {
		a, ok := e.Record.(machine.Probed)
		if ok && a.Check == check && a.State.Verdict != "" && (len(all) == 0 || all[len(all)-1] != a.State.Verdict) {
			all = append(all, a.State.Verdict)
		}
	}
	return all
}

func (f *fixture) waitForVerdict(check string, want judge.Verdict) {
	f.Helper()
	f.waitFor(check+" is "+string(want), func() bool {
		all := f.verdicts(check)
		return len(all) > 0 && all[len(all)-1] == want
	})
}

func TestCheckFailsTask(t *testing.T) {
	p := newFakeTargets(t)
	w := newFixture(t, taskOf(sleeperWithChecks(p.check("live"))))
	w.start()
	w.waitForVerdict("live", judge.Healthy)
	p.setState("live", "ill")
	s := w.waitFinished()
	if s.State != machine.Failed || !strings.Contains(s.Reason, "web/live") || !strings.Contains(s.Reason, "3 consecutive failures") || !strings.Contains(s.Reason, "500") {
		t.Errorf("got %s: %s; want FAILED because of the health check", s.State, s.Reason)
	}
	probes := p.requestCount("live")
	time.Sleep(300 * time.Millisecond) // three intervals
	if p.requestCount("live") != probes {
		t.Error("the process was probed after it exited")
	}
}

func TestCheckRestarts(t *testing.T) {
	needs.Time(t)
	c := task.DefaultCheck()
	c.Name, c.Action, c.Shell = "live", task.Restart, "test ! -e sick$DEWAR_RUN"
	c.Interval, c.Timeout, c.InitialInterval, c.MaxConsecutiveFailures = 100e6, task.Duration(20*time.Second), 0, 2
	web := sleeperWithChecks(c)
	web.MaxFailures = 3
	w := newFixture(t, taskOf(web))
	w.start()
	for run := range 3 {
		w.waitForRecord("the check is healthy", func(r machine.Record) bool {
			a, ok := r.(machine.Probed)
			return ok && a.Run == run && a.State.Verdict == judge.Healthy
		})
		w.write(w.sandbox(fmt.Sprintf("sick%d", run)), "")
		w.waitForRecord("the run exits", func(r machine.Record) bool { e, ok := r.(machine.Ended); return ok && e.Run == run })
	}
	s := w.waitFinished()
	if s.State != machine.Failed || s.Processes[0].Failures != 3 {
		t.Errorf("%s, %d failures: %s", s.State, s.Processes[0].Failures, s.Reason)
	}
	for _, r := range s.Processes[0].History {
		if r.State != machine.RunFailed || r.Stop == nil || r.Stop.Cause != machine.CauseHealth {
			t.Errorf("got %+v, want a run that failed its health check", r)
		}
	}
}

func TestCheckSnoozed(t *testing.T) {
	needs.AnyUser(t)
	needs.Time(t)
	for name, c := range map[string]struct {
		snooze   func(w *fixture)
		unsnooze func(w *fixture) (at int64) // returns the boot time after which the check may be probed again
	}{
		"asked for": {
			func(w *fixture) {
				w.request(control.PathSnooze, `{"check":"live","for":"20m","reason":"repairs"}`, http.StatusOK)
			},
			func(w *fixture) int64 {
				at := proc.BootTime()
				w.request(control.PathUnsnooze, `{}`, http.StatusOK)
				return at
			},
		},
		"the file": {
			func(w *fixture) { w.write(w.sandbox(snoozeFileName), "") },
			func(w *fixture) int64 {
				at := proc.BootTime()
				if err := os.Remove(w.sandbox(snoozeFileName)); err != nil {
					w.Fatal(err)
				}
				return at
			},
		},
		"for a while": {
			func(w *fixture) { w.request(control.PathSnooze, `{"for":"3s","reason":"repairs"}`, http.StatusOK) },
			func(w *fixture) (at int64) {
				for _, e := range w.entries() {
					if s, ok := e.Record.(machine.Snoozed); ok {
						at = s.Until.Boot
					}
				}
				return at
			},
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			p := newFakeTargets(t)
			w := newFixture(t, taskOf(sleeperWithChecks(p.check("live"))))
			w.start()
			w.waitForVerdict("live", judge.Healthy)
			c.snooze(w)
			w.waitForRecord("no probe is in progress", isSnoozed)
			p.setState("live", "ill")
			start := proc.BootTime()
			w.killLockHolder(w.dir.Lock()) // the next supervisor knows of the snooze, too
			w.request(control.PathStatus, "", http.StatusOK)
			time.Sleep(600 * time.Millisecond) // six intervals
			if checks := w.state().Processes[0].Checks; len(checks) != 1 || checks[0].Counts.Snoozed == 0 {
				t.Errorf("the snooze is not in the state: %+v", checks)
			}
			end := c.unsnooze(w)
			if s := w.waitFinished(); s.State != machine.Failed {
				t.Errorf("got %s: %s; want FAILED", s.State, s.Reason)
			}
			if n := p.requestsBetween("live", start, end); n > 0 {
				t.Errorf("the snoozed check was probed %d times", n)
			}
			for _, e := range w.entries() {
				if a, ok := e.Record.(machine.Probed); ok && a.State.Verdict == judge.Unhealthy && e.At.Boot < end {
					t.Errorf("the snoozed check became unhealthy: %s", a.Why)
				}
			}
		})
	}
}

// isSnoozed reports whether a record's last result is "snoozed".
func isSnoozed(r machine.Record) bool {
	a, ok := r.(machine.Probed)
	return ok && len(a.Results) > 0 && a.Results[len(a.Results)-1].Outcome == judge.Snoozed
}

func TestInvalidSnoozeIsRejected(t *testing.T) {
	p := newFakeTargets(t)
	w := newFixture(t, taskOf(sleeperWithChecks(p.check("live"))))
	w.start()
	for _, c := range []struct {
		body, want string
		code       int
	}{
		{`{"for":"25h","reason":"r"}`, "24h", 400},
		{`{"for":"0s","reason":"r"}`, "positive duration", 400},
		{`{"for":"1m"}`, "reason", 400},
		{`{"for":"1m","reason":"r","check":"web/life"}`, "unknown check web/life (available: web/live)", 409},
	} {
		if output := w.request(control.PathSnooze, c.body, c.code); !strings.Contains(output, c.want) {
			t.Errorf("%s: got %s, want %q", c.body, output, c.want)
		}
	}
	w.request(control.PathKill, `{"grace":0}`, http.StatusOK)
	w.waitFinished()
}
