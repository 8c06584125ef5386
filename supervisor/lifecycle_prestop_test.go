package supervisor

import (
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/dewarhq/dewar/supervisor/control"
	"github.com/dewarhq/dewar/supervisor/machine"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/test/support/needs"
)

const gracefulWebScript = `trap 'echo "TERM: $(cat .dewar-stop-reason)" >> told; exit 0' TERM; touch "up$DEWAR_RUN"; while :; do sleep 0.01; done`

func TestPreStop(t *testing.T) {
	needs.Time(t)
	restarted := "TERM: web was restarted by " + currentUser() + "\n"
	for name, c := range map[string]struct {
		preStop task.PreStop
		output  string
		end     string // of the first run
		failure string
	}{
		"done": {task.PreStop{Cmdline: `echo "bye $DEWAR_PROCESS/$DEWAR_RUN: $DEWAR_STOP_REASON" >> told`, Timeout: longWait},
			"bye web/0: web was restarted by " + currentUser() + "\n" + restarted, "web/0 KILLED 0 0 ", ""},
		"without a shell": {task.PreStop{Argv: []string{"/bin/sh", "-c", `test -e up0 && echo "at $PWD" >> "$HOME/told"`}, Timeout: longWait},
			"at SANDBOX\n" + restarted, "web/0 KILLED 0 0 ", ""},
		"fails":         {task.PreStop{Cmdline: `echo bye >> told; exit 3`, Timeout: longWait}, "bye\n" + restarted, "web/0 KILLED 0 0 ", "exit status 3"},
		"cannot start":  {task.PreStop{Argv: []string{"/nosuch/program"}, Timeout: longWait}, restarted, "web/0 KILLED 0 0 ", "nosuch"},
		"hangs":         {task.PreStop{Cmdline: `echo bye >> told; exec -a HANGS sleep 1000`, Timeout: 3e9}, "bye\n" + restarted, "web/0 KILLED 0 0 ", "timed out"},
		"exits the run": {task.PreStop{Cmdline: `echo bye >> told; kill -KILL $DEWAR_PID; exec -a HANGS sleep 1000`, Timeout: longWait}, "bye\n", "web/0 KILLED -1 9 ", ""},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			p := shellProcess("web", gracefulWebScript)
			p.PreStop = &c.preStop
			spec := taskOf(p)
			spec.FinalizationWait = 2 * longWait
			f := newFixture(t, spec)
			f.start()
			f.waitFor("the process is up", func() bool { _, err := os.Stat(f.sandbox("up0")); return err == nil })
			f.waitStarted("web")
			f.request(control.PathRestart, `{"process":"web"}`, http.StatusOK)
			f.waitFor("the second run is up", func() bool { _, err := os.Stat(f.sandbox("up1")); return err == nil })
			if diff := cmp.Diff(strings.ReplaceAll(c.output, "SANDBOX", f.dir.Sandbox()), f.readFile("told")); diff != "" {
				t.Errorf("requests (-want +got):\n%s", diff)
			}
			f.waitFor("the pre_stop hook is killed", func() bool { return len(f.pidsWithArgument("HANGS")) == 0 })
			f.request(control.PathKill, `{"grace":0}`, http.StatusOK)
			s := f.waitFinished()
			if got := describeRuns(s); len(got) != 2 || got[0] != c.end || s.Processes[0].Failures != 0 {
				t.Errorf("%q, %d failures; want %q", got, s.Processes[0].Failures, c.end)
			}
			first := s.Processes[0].History[0]
			if first.PreStop == nil || (c.failure == "") != (first.PreStop.Failure == "") || !strings.Contains(first.PreStop.Failure, c.failure) {
				t.Errorf("hook result: %+v, want %q", first.PreStop, c.failure)
			}
			if second := s.Processes[0].History[1]; second.PreStop != nil || strings.Count(f.readFile("told"), "bye") > 1 {
				t.Errorf("a kill without grace ran the pre_stop hook: %+v, output %q", second.PreStop, f.readFile("told"))
			}
		})
	}
}

// An HTTP pre_stop is sent once, to the server being stopped.
func TestPreStopHTTP(t *testing.T) {
	needs.AnyUser(t)
	needs.Time(t)
	for name, c := range map[string]struct {
		mode, host, output, failure string
		timeout                     task.Duration
	}{
		"heard":      {"ok", "", "POST /drain\n", "", longWait},
		"by address": {"ok", "127.0.0.1", "POST /drain\n", "", longWait},
		"refused":    {"404", "", "POST /drain\n", "HTTP status 404", longWait},
		"hangs":      {"hang", "", "POST /drain\n", "time", 3e9},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			spec, addr := serverTask(t, c.mode, 0)
			port := spec.Lifecycle.HTTP.Port
			spec.Lifecycle = nil
			spec.Processes[0].PreStop = &task.PreStop{Timeout: c.timeout, HTTP: &task.HTTPCheck{Host: c.host, Port: port, Endpoint: "/drain", Method: http.MethodPost}}
			f := newFixture(t, spec)
			f.start()
			f.waitListening(addr)
			f.waitStarted("web")
			f.request(control.PathKill, `{"reason":"enough"}`, http.StatusOK)
			s := f.waitFinished()
			if diff := cmp.Diff(c.output+killedLine, f.readFile("told")); diff != "" {
				t.Errorf("requests (-want +got):\n%s", diff)
			}
			if p := s.Processes[0].Last().PreStop; p == nil || (p.Failure == "") != (c.failure == "") || !strings.Contains(p.Failure, c.failure) {
				t.Errorf("hook result: %+v, want %q", p, c.failure)
			}
		})
	}
}

// If a check restarts its process, the pre_stop and the file in the sandbox give that
// check as the reason.
func TestPreStopForHealth(t *testing.T) {
	t.Parallel()
	p := shellProcess("web", gracefulWebScript)
	p.PreStop = &task.PreStop{Cmdline: `echo "bye: $DEWAR_STOP_REASON" >> told`, Timeout: task.Duration(10 * time.Second)}
	p.MaxFailures = 3
	check := task.DefaultCheck()
	check.Name, check.Role, check.Action, check.Shell = "live", task.Liveness, task.Restart, `if [ -e up0 ] && [ "$DEWAR_RUN" = 0 ]; then exit 9; fi`
	check.Interval, check.Timeout, check.InitialInterval = 50e6, 40e9, 0
	p.Checks = []task.Check{check}
	f := newFixture(t, taskOf(p))
	f.start()
	f.waitFor("the second run is up", func() bool { _, err := os.Stat(f.sandbox("up1")); return err == nil })
	const reason = "web was restarted: check web/live is unhealthy: 1 failure, none allowed; last probe: exit status 9\n"
	if diff := cmp.Diff("bye: "+reason+"TERM: "+reason, f.readFile("told")); diff != "" {
		t.Errorf("requests (-want +got):\n%s", diff)
	}
	f.request(control.PathKill, `{"grace":0}`, http.StatusOK)
	s := f.waitFinished()
	first := s.Processes[0].History[0]
	if s.Processes[0].Failures != 1 {
		t.Errorf("Failures = %v, want 1", s.Processes[0].Failures)
	}
	if first.State != machine.RunFailed {
		t.Errorf("first run: State = %v, want %v", first.State, machine.RunFailed)
	}
	if want := "check web/live is unhealthy"; !strings.HasPrefix(first.Reason, want) {
		t.Errorf("first run: Reason = %q, want prefix %q", first.Reason, want)
	}
}

// pidsWithArgument returns the processes in the task's sandbox whose command line starts with
// arg.
func (f *fixture) pidsWithArgument(arg string) (pids []string) {
	files, err := filepath.Glob("/proc/[0-9]*/cmdline")
	if err != nil {
		f.Fatal(err)
	}
	for _, file := range files {
		args, err := os.ReadFile(file)
		if cwd, linkErr := os.Readlink(filepath.Dir(file) + "/cwd"); err != nil || linkErr != nil || cwd != f.dir.Sandbox() {
			continue
		}
		if strings.HasPrefix(string(args), arg+"\x00") {
			pids = append(pids, file)
		}
	}
	return pids
}
