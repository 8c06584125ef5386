package supervisor

import (
	"fmt"
	"net"
	"net/http"
	"os"
	"os/user"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/dewarhq/dewar/supervisor/control"
	"github.com/dewarhq/dewar/supervisor/machine"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/test/support/needs"
	"github.com/dewarhq/dewar/test/support/ports"
	"github.com/dewarhq/dewar/test/support/soak"
)

// longWait is long enough to make a test visibly slow if it ever elapses.
const longWait = task.Duration(100 * time.Second)

// serverTask returns a task with one server and lifecycle calls; see runServer.
func serverTask(t testing.TB, mode string, wait task.Duration) (spec task.Task, addr string) {
	t.Helper()
	self, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	port := strconv.Itoa(ports.Port(t))
	addr = net.JoinHostPort("127.0.0.1", port)
	spec = taskOf(shellProcess("web", fmt.Sprintf("exec '%s' payload server told %s %s", self, addr, mode)))
	spec.FinalizationWait = 4 * longWait // enough for all waits together
	spec.Lifecycle = &task.Lifecycle{HTTP: &task.HTTPLifecycle{
		Port: task.Port(port), GracefulEndpoint: "/quit", GracefulShutdownWait: wait,
		ShutdownEndpoint: "/abort", ShutdownWait: wait,
	}}
	return spec, addr
}

// waitListening waits until a server listens on addr.
func (f *fixture) waitListening(addr string) {
	f.Helper()
	f.waitFor("a process listens on "+addr, func() bool {
		c, err := net.Dial("tcp", addr)
		if err != nil {
			return false
		}
		c.Close()
		return true
	})
}

// spans returns the times from the Cleaning record to the records that follow it, by
// their type in the journal: "calling", "stopping".
func (f *fixture) spans() map[string]time.Duration {
	start, at := int64(0), make(map[string]time.Duration)
	for _, e := range f.entries() {
		name := machine.TypeOf(e.Record)
		if c, ok := e.Record.(machine.Calling); ok {
			name = string(c.Step)
		}
		switch {
		case name == "cleaning":
			start = e.At.Boot
		case start != 0:
			at[name] = time.Duration(e.At.Boot - start)
		}
	}
	return at
}

var killedLine = "TERM: the task was killed by " + currentUser() + ": enough\n"

// currentUser returns the user who makes the requests in these tests.
func currentUser() string {
	u, err := user.Current()
	if err != nil {
		return fmt.Sprintf("uid %d", os.Getuid())
	}
	return fmt.Sprintf("uid %s (%s)", u.Uid, u.Username)
}

func TestLifecycleCalls(t *testing.T) {
	needs.AnyUser(t)
	needs.Time(t)
	const short = task.Duration(2500 * time.Millisecond) // also the timeout of a call
	type bounds struct{ lower, upper time.Duration }     // from the kill to the stop signal
	for name, c := range map[string]struct {
		mode   string
		wait   task.Duration
		kill   string
		told   string
		stop   bounds // zero: there is none
		end    string
		output []string // of the calls
	}{
		"Aurora's timeline": {"ok", short, `{"reason":"enough"}`, "POST /quit\nPOST /abort\n" + killedLine, bounds{5e9, 30e9}, "web/0 KILLED 0 0 ",
			[]string{"returned 200", "returned 200"}},
		"404 is not waited for": {"404", longWait, `{"reason":"enough"}`, "POST /quit\nPOST /abort\n" + killedLine, bounds{0, 20e9}, "web/0 KILLED 0 0 ",
			[]string{"returned 404", "returned 404"}},
		"hung server": {"hang", short, `{"reason":"enough"}`, "POST /quit\nPOST /abort\n" + killedLine, bounds{5e9, 30e9}, "web/0 KILLED 0 0 ",
			[]string{"", ""}},
		"budget shorter than the waits": {"ok", longWait, `{"grace":"8s","reason":"enough"}`, "POST /quit\nPOST /abort\n" + killedLine, bounds{5000e6, 8e9}, "web/0 KILLED 0 0 ",
			[]string{"returned 200", "returned 200"}},
		"exits":                    {"quit", longWait, `{}`, "POST /quit\n", bounds{}, "web/0 FAILED 7 0 ", []string{""}},
		"exits without a response": {"abort", longWait, `{}`, "POST /quit\n", bounds{}, "web/0 FAILED 7 0 ", []string{""}},
		"now":                      {"ok", longWait, `{"grace":0}`, "", bounds{}, "web/0 KILLED -1 9 ", nil},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			spec, addr := serverTask(t, c.mode, c.wait)
			f := newFixture(t, spec)
			f.start()
			f.waitListening(addr)
			start := time.Now()
			f.request(control.PathKill, c.kill, http.StatusOK)
			s := f.waitFinished()
			if elapsed := time.Since(start); elapsed > 40*time.Second {
				t.Errorf("took %v", elapsed)
			}
			if got := describeRuns(s); len(got) != 1 || got[0] != c.end || s.State != machine.Killed {
				t.Errorf("%q, task %s; want %q", got, s.State, c.end)
			}
			if diff := cmp.Diff(c.told, f.readFile("told")); diff != "" {
				t.Errorf("requests (-want +got):\n%s", diff)
			}
			stop, stopped := f.spans()["stopping"]
			if stopped != (c.stop != bounds{}) || stop < c.stop.lower || stop > c.stop.upper {
				t.Errorf("from the kill to the signal: %v, %v; want %v", stop, stopped, c.stop)
			}
			if len(s.Calls) != len(c.output) {
				t.Fatalf("calls: %+v", s.Calls)
			}
			for i, call := range s.Calls {
				if c.output[i] != "" && call.Result != c.output[i] {
					t.Errorf("%s %s; want %q", call.Endpoint, call.Result, c.output[i])
				}
			}
		})
	}
}

// If nothing is listening, the calls are not waited for. If no process is running, no calls are
// made.
func TestLifecycleCallsWithoutListener(t *testing.T) {
	spec, _ := serverTask(t, "ok", longWait)
	spec.Processes[0].Cmdline = `trap 'exit 0' TERM; touch up; while :; do sleep 0.01; done`
	f := newFixture(t, spec)
	f.start()
	f.waitFor("the process is up", func() bool { _, err := os.Stat(f.sandbox("up")); return err == nil })
	f.request(control.PathKill, `{}`, http.StatusOK)
	s := f.waitFinished()
	if stop, ok := f.spans()["stopping"]; !ok || stop > 20*time.Second {
		t.Errorf("the signal arrived after %v, %v", stop, ok)
	}
	for _, c := range s.Calls {
		if c.Delivered || !strings.Contains(c.Result, "no server is listening") {
			t.Errorf("got %s %s, want an undelivered call because no server is listening", c.Endpoint, c.Result)
		}
	}

	spec.Processes[0].Cmdline = "true"
	f = newFixture(t, spec)
	f.start()
	if s := f.waitFinished(); len(s.Calls) != 0 || s.State != machine.Success {
		t.Errorf("%s, calls %+v", s.State, s.Calls)
	}
}

// A finalizer receives the task's stop reason, whatever it is.
func TestFinalProcessGetsStopReason(t *testing.T) {
	for name, c := range map[string]struct{ cmdline, kill, want string }{
		"killed": {`trap 'cp .dewar-stop-reason told; exit' TERM; touch up; while :; do sleep 0.01; done`, `{"reason":"two\nlines"}`, "the task was killed by " + currentUser() + ": two lines\n"},
		"failed": {"exit 3", "", "the task failed: web exited with status 3 (run 0, no retries left)\n"},
		"over":   {"true", "", "the task finished: all processes finished\n"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			last := shellProcess("last", `echo "$DEWAR_STOP_REASON" > why`)
			last.Final = true
			f := newFixture(t, taskOf(shellProcess("web", c.cmdline+"; env > env"), last))
			f.start()
			if c.kill != "" {
				f.waitFor("the process is up", func() bool { _, err := os.Stat(f.sandbox("up")); return err == nil })
				f.request(control.PathKill, c.kill, http.StatusOK)
			}
			f.waitFinished()
			if got := f.readFile("why"); got != c.want {
				t.Errorf("got stop reason %q, want %q", got, c.want)
			}
			if got := f.readFile("told"); c.kill != "" && got != c.want {
				t.Errorf("the stopped process got reason %q, want %q", got, c.want)
			}
			if strings.Contains(f.readFile("env"), "DEWAR_STOP_REASON") {
				t.Errorf("an ordinary process also has a stop reason: %q", f.readFile("env"))
			}
		})
	}
}

// A finalizer gets the reason of a kill, whatever text the user has sent.
func TestStopReasonIsTruncated(t *testing.T) {
	t.Parallel()
	last := shellProcess("last", `echo "$DEWAR_STOP_REASON" > why`)
	last.Final = true
	f := newFixture(t, taskOf(shellProcess("web", "touch up; exec sleep 1000"), last))
	f.start()
	f.waitFor("the process is up", func() bool { _, err := os.Stat(f.sandbox("up")); return err == nil })
	f.request(control.PathKill, `{"reason":"\u001b[2J\u0000`+strings.Repeat("ä", 500<<10)+`"}`, http.StatusOK)
	f.waitFinished()
	got := strings.TrimSuffix(f.readFile("why"), "\n")
	if want := "the task was killed by " + currentUser() + ": \ufffd[2J\ufffdä"; !strings.HasPrefix(got, want) || !strings.HasSuffix(got, "ä…") || len(got) > 1<<10 {
		t.Errorf("got a stop reason of %d bytes, %.80q…, want %q…", len(got), got, want)
	}
}

// lateCalls returns the lifecycle calls that had little or no time left. On a busy host, the
// next supervisor can start that late.
func (f *fixture) lateCalls() (late []machine.LifecycleStep) {
	var open *machine.Calling
	for _, e := range f.entries() {
		switch r := e.Record.(type) {
		case machine.Calling:
			open = &r
		case machine.Called:
			open = nil
		case machine.Attached:
			if open != nil && e.At.Boot > open.ResponseDeadline-int64(500*time.Millisecond) {
				late = append(late, open.Step)
			}
		}
	}
	return late
}

// The supervisor is killed at every point of the steps before a stop. The calls and the
// pre_stop still happen in order, possibly twice. Waits do not restart, and the signal is sent
// once.
func TestSupervisorDiesAtHooks(t *testing.T) {
	needs.Time(t)
	needs.AnyUser(t)
	lifecycleCalls := func(t *testing.T, wait time.Duration, env ...string) *fixture {
		spec, addr := serverTask(t, "ok", task.Duration(wait))
		spec.Processes[0].PreStop = &task.PreStop{Cmdline: "echo bye >> told", Timeout: task.Duration(20 * time.Second)} // all fits into a kill's minute
		f := newFixture(t, spec, env...)
		f.start()
		f.waitListening(addr)
		f.request(control.PathKill, `{"grace":"5m","reason":"enough"}`, http.StatusOK) // enough time for all steps
		s := f.waitFinished()
		if got, want := describeRuns(s), []string{"web/0 KILLED 0 0 "}; !slices.Equal(got, want) {
			t.Errorf("runs = %q, want %q", got, want)
		}
		if s.State != machine.Killed {
			t.Errorf("State = %v, want %v", s.State, machine.Killed)
		}
		var calls, others int
		for _, e := range f.entries() {
			switch e.Record.(type) {
			case machine.Calling:
				calls++
			case machine.Called, machine.PreStopping, machine.PreStopped, machine.Stopping, machine.CallsDone:
				others++
			}
		}
		if lower := 6 - len(f.lateCalls()); calls != 2 || others < lower || others > 6 {
			t.Errorf("the journal has %d calls and %d related records, want %d", calls, others, lower)
		}
		if stop := f.spans()["stopping"]; stop < 2*wait {
			t.Errorf("the signal arrived after %v", stop)
		}
		return f
	}
	points := filepath.Join(t.TempDir(), "points")
	f := lifecycleCalls(t, 1500*time.Millisecond, "POINTS="+points)
	if diff := cmp.Diff("POST /quit\nPOST /abort\nbye\n"+killedLine, f.readFile("told")); diff != "" {
		t.Fatalf("requests (-want +got):\n%s", diff)
	}
	counted, err := os.ReadFile(points)
	if err != nil || len(counted) < 30 {
		t.Fatalf("only %d crash points: %v", len(counted), err)
	}
	step := max(1, len(counted)/soak.Times(t, 10))
	soak.Record(t, "SIGKILL to the supervisor at a point of the lifecycle hooks", len(counted)/step, "each step done, at most twice, in order; one signal")
	for point := 1; point <= len(counted) && !t.Failed(); point += step {
		t.Run(strconv.Itoa(point), func(t *testing.T) {
			t.Parallel()
			f := lifecycleCalls(t, 300*time.Millisecond, "CRASH_AT="+strconv.Itoa(point), "CRASHED="+filepath.Join(t.TempDir(), "crashed"))
			output := f.readFile("told")
			for _, line := range []string{"POST /quit\n", "POST /abort\n", "bye\n"} {
				output = strings.Replace(output, line+line, line, 1)
			}
			want := "POST /quit\nPOST /abort\nbye\n" + killedLine
			for _, step := range f.lateCalls() {
				line := map[machine.LifecycleStep]string{machine.GracefulShutdown: "POST /quit\n", machine.Shutdown: "POST /abort\n"}[step]
				if !strings.Contains(output, line) {
					want = strings.Replace(want, line, "", 1)
				}
			}
			if diff := cmp.Diff(want, output); diff != "" {
				t.Errorf("requests (-want +got):\n%s", diff)
			}
		})
	}
}
