package supervisor

import (
	"context"
	"encoding/json"
	"errors"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/dewarhq/dewar/shim/protocol"
	"github.com/dewarhq/dewar/supervisor/control"
	"github.com/dewarhq/dewar/supervisor/machine"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/test/support/needs"
	"github.com/dewarhq/dewar/test/support/wait"
)

// request sends a request to the supervisor, waiting for one to start if necessary, and fails
// the test unless the response has status want.
func (f *fixture) request(path, body string, want int) string {
	f.Helper()
	var request any
	if body != "" {
		request = json.RawMessage(body)
	}
	var response json.RawMessage
	var err error
	f.waitFor("a supervisor responds", func() bool {
		err = control.Do(f.Context(), f.dir, path, request, &response)
		return !errors.Is(err, control.ErrNoSupervisor)
	})
	code := http.StatusOK
	var rejected *control.RejectedError
	if errors.As(err, &rejected) {
		code, response = rejected.Code, json.RawMessage(rejected.Reason)
	} else if err != nil {
		f.Fatal(err)
	}
	if code != want {
		f.Fatalf("%s %s: %d %s, want %d", path, body, code, response, want)
	}
	return string(response)
}

// pause stops a process and waits until all of its threads have stopped. They keep running until
// the one that receives the signal is scheduled.
func pause(t testing.TB, pid int) {
	t.Helper()
	if err := unix.Kill(pid, unix.SIGSTOP); err != nil {
		t.Fatal(err)
	}
	wait.Until(t, "all threads to stop", func() bool {
		threads, err := filepath.Glob("/proc/" + strconv.Itoa(pid) + "/task/*/stat")
		return err == nil && !slices.ContainsFunc(threads, func(file string) bool {
			text, err := os.ReadFile(file)
			return err == nil && !strings.Contains(string(text), ") T ")
		})
	})
}

func (f *fixture) waitStarted(process string) {
	f.Helper()
	f.waitForRecord(process+" is started", func(r machine.Record) bool { s, ok := r.(machine.Started); return ok && s.Process == process })
}

func TestKill(t *testing.T) {
	needs.Repeat(t, needs.InViews|needs.InOtherGuests)
	const graceful = `trap 'echo polite >> "$HOME/told"; exit 0' TERM; touch "$HOME/up"; while :; do sleep 0.01; done`
	const ignoresTerm = `trap '' TERM; touch "$HOME/up"; while :; do sleep 0.01; done`
	for name, c := range map[string]struct {
		cmdline, request string
		output           string
		end              string
		atMost           time.Duration
		state            machine.TaskState
	}{
		"polite":           {graceful, `{"grace":"30s","reason":"enough"}`, "polite\n", "web/0 KILLED 0 0 ", 20 * time.Second, machine.Killed},
		"lost":             {graceful, `{"grace":"30s","lose":true}`, "polite\n", "web/0 KILLED 0 0 ", 20 * time.Second, machine.Lost},
		"stubborn":         {ignoresTerm, `{}`, "", "web/0 KILLED -1 9 ", 20 * time.Second, machine.Killed},
		"stubborn, budget": {ignoresTerm, `{"grace":"300ms"}`, "", "web/0 KILLED -1 9 ", 20 * time.Second, machine.Killed},
		"now":              {graceful, `{"grace":0}`, "", "web/0 KILLED -1 9 ", 20 * time.Second, machine.Killed},
	} {
		t.Run(name, func(t *testing.T) {
			p := shellProcess("web", c.cmdline)
			if name == "stubborn" {
				p.StopTimeout = 300e6
			}
			f := newFixture(t, taskOf(p))
			f.start()
			f.waitFor("the process is up", func() bool { _, err := os.Stat(f.sandbox("up")); return err == nil })
			start := time.Now()
			f.request(control.PathKill, c.request, http.StatusOK)
			s := f.waitFinished()
			if elapsed := time.Since(start); elapsed > c.atMost {
				t.Errorf("the kill took %v", elapsed)
			}
			if got := describeRuns(s); len(got) != 1 || got[0] != c.end || f.readFile("told") != c.output || s.State != c.state {
				t.Errorf("got %q, signals %q, task %s; want %q, %q, %s", got, f.readFile("told"), s.State, c.end, c.output, c.state)
			}
			if strings.Contains(c.request, "enough") && !strings.Contains(s.Kill.Reason, "enough") {
				t.Errorf("the reason is missing: %+v", s.Kill)
			}
		})
	}
}

// If a signal was delivered, the next supervisor does not send it again.
func TestStopSignalIsSentOnce(t *testing.T) {
	p := shellProcess("web", `trap 'echo told >> "$HOME/told"' TERM; touch "$HOME/up"; until [ -e "$HOME/go" ]; do sleep 0.01; done`)
	f := newFixture(t, taskOf(p))
	f.start()
	f.waitFor("the process is up", func() bool { _, err := os.Stat(f.sandbox("up")); return err == nil })
	f.request(control.PathKill, `{"grace":"50s"}`, http.StatusOK)
	f.waitFor("the process receives the signal", func() bool { return f.readFile("told") != "" })
	for range 3 {
		f.killLockHolder(f.dir.Lock())
		f.request(control.PathStatus, "", http.StatusOK)
	}
	f.write(f.sandbox("go"), "")
	f.waitFinished()
	if got := f.readFile("told"); got != "told\n" {
		t.Errorf("the process received %q", got)
	}
}

// A kill can be requested through a file, which the supervisor reads at startup and when the
// shim notifies it.
func TestShutdownFile(t *testing.T) {
	for name, before := range map[string]bool{"before the start": true, "with a bell": false} {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t, taskOf(shellProcess("web", `exec sleep 1000`)))
			request := protocol.AppendField(protocol.AppendField(protocol.AppendField(nil, "grace", "20"), "by", "somebody"), "reason", "enough")
			if before {
				f.write(f.dir.Shutdown(), string(request))
			}
			f.start()
			if !before {
				f.waitStarted("web")
				f.write(f.dir.Shutdown(), string(request))
				if err := unix.Kill(f.lockHolder(f.dir.ShimLock()), unix.SIGTERM); err != nil {
					t.Fatal(err)
				}
			}
			s := f.waitFinished()
			if s.State != machine.Killed {
				t.Errorf("State = %v, want %v", s.State, machine.Killed)
			}
			if s.Kill == nil {
				t.Fatal("Kill = nil, want the request from the shutdown file")
			}
			if s.Kill.By != "somebody" {
				t.Errorf(`Kill.By = %q, want "somebody"`, s.Kill.By)
			}
			if s.Kill.Reason != "enough" {
				t.Errorf(`Kill.Reason = %q, want "enough"`, s.Kill.Reason)
			}
		})
	}
}

func TestSingleProcessRequests(t *testing.T) {
	p := shellProcess("web", `trap 'echo hup >> "$HOME/hup"' HUP; touch "$HOME/up$DEWAR_RUN"; while :; do sleep 0.01; done`)
	f := newFixture(t, taskOf(p, shellProcess("other", "exec sleep 1000")))
	f.start()
	up := func(run string) {
		t.Helper()
		f.waitFor("run "+run+" is up", func() bool { _, err := os.Stat(f.sandbox("up" + run)); return err == nil })
	}
	up("0")
	f.request(control.PathSignal, `{"process":"web","signal":"HUP"}`, http.StatusOK)
	f.waitFor("SIGHUP arrives", func() bool { return f.readFile("hup") == "hup\n" })
	f.request(control.PathRestart, `{"process":"web"}`, http.StatusOK)
	up("1")
	f.request(control.PathStop, `{"process":"web"}`, http.StatusOK)
	f.waitForRecord("the process is stopped", func(r machine.Record) bool { e, ok := r.(machine.Ended); return ok && e.Run == 1 })
	f.request(control.PathSignal, `{"process":"web","signal":"HUP"}`, http.StatusConflict)
	f.request(control.PathStart, `{"process":"web"}`, http.StatusOK)
	up("2")
	for body, path := range map[string]string{
		`{"process":"nosuch"}`:                control.PathRestart,
		`{"process":"nosuch","signal":"HUP"}`: control.PathSignal,
	} {
		f.request(path, body, http.StatusConflict)
	}
	f.request(control.PathSignal, `{"process":"web","signal":"NOSUCH"}`, http.StatusBadRequest)
	f.request(control.PathKill, `{"grace":"-1s"}`, http.StatusBadRequest)
	f.request(control.PathKill, `[]`, http.StatusBadRequest)
	f.request("/v1/nosuch", "", http.StatusNotFound)
	var status control.Status
	if err := json.Unmarshal([]byte(f.request(control.PathStatus, "", http.StatusOK)), &status); err != nil {
		t.Fatal(err)
	}
	if status.State == nil {
		t.Fatalf("status = %+v, want one with a state", status)
	}
	if status.State.State != machine.Active {
		t.Errorf("state = %v, want %v", status.State.State, machine.Active)
	}
	if want := f.lockHolder(f.dir.Lock()); status.Pid != want {
		t.Errorf("Pid = %v, want %v", status.Pid, want)
	}
	f.request(control.PathKill, `{"grace":0}`, http.StatusOK)
	s := f.waitFinished()
	for _, p := range s.Processes {
		if p.Failures != 0 {
			t.Errorf("%s: %d failures", p.Name, p.Failures)
		}
	}
}

// A supervisor that always panics kills no process, and the next working one resumes.
func TestAlwaysPanickingSupervisor(t *testing.T) {
	unhealthy := t.TempDir() + "/ill"
	f := newFixture(t, taskOf(shellProcess("web", `touch "$HOME/up"; until [ -e "$HOME/go" ]; do sleep 0.01; done; exit 5`)), "PANIC="+unhealthy, "DEWAR_BRAIN_RETRY=0s,200ms")
	f.start()
	f.waitStarted("web")
	f.write(unhealthy, "")
	f.killLockHolder(f.dir.Lock())
	f.waitFor("the shim reports a supervisor crash loop", func() bool { _, err := os.Stat(f.dir.SupervisorFailing()); return err == nil })
	f.write(f.sandbox("go"), "")
	if err := os.Remove(unhealthy); err != nil {
		t.Fatal(err)
	}
	s := f.waitFinished()
	if got := describeRuns(s); len(got) != 1 || got[0] != "web/0 FAILED 5 0 " {
		t.Errorf("got %q, want one run that failed with status 5", got)
	}
}

// A kill without a grace period gets the task's finalization_wait if that is longer than a minute.
func TestDefaultGraceCoversFinalizationWait(t *testing.T) {
	for name, kill := range map[string]func(*fixture){
		"request": func(f *fixture) { f.request("/v1/kill", `{}`, http.StatusOK) },
		"signal to the shim": func(f *fixture) {
			if err := unix.Kill(f.lockHolder(f.dir.ShimLock()), unix.SIGTERM); err != nil {
				t.Error(err)
			}
		},
	} {
		t.Run(name, func(t *testing.T) {
			spec := taskOf(shellProcess("web", "exec sleep 1000"))
			spec.FinalizationWait = task.Duration(3 * time.Minute)
			f := newFixture(t, spec)
			f.start()
			f.waitStarted("web")
			kill(f)
			if got := f.waitFinished().Kill.Grace; got != spec.FinalizationWait {
				t.Errorf("got a grace period of %s, want %s", got, spec.FinalizationWait)
			}
		})
	}
}

// The supervisor does nothing else during a kill's delay, so a client must not choose a long one.
func TestKillDelayIsLimited(t *testing.T) {
	needs.Time(t)
	t.Parallel()
	f := newFixture(t, taskOf(shellProcess("a", "exec sleep 1000")))
	f.start()
	f.waitForRecord("the process has started", isRecord[machine.Started])
	ctx, cancel := context.WithTimeout(t.Context(), wait.DefaultTimeout)
	defer cancel()
	request := control.Kill{Delay: task.Duration(2 * wait.DefaultTimeout)}
	if err := control.Do(ctx, f.dir, control.PathKill, request, nil); err != nil {
		t.Fatal(err)
	}
	f.waitFinished()
}
