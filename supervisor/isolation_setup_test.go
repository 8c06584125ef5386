package supervisor

import (
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/dewarhq/dewar/shim/client"
	"github.com/dewarhq/dewar/shim/protocol"
	"github.com/dewarhq/dewar/supervisor/machine"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/test/support/needs"
)

func TestIsolationSetupFails(t *testing.T) {
	needs.Time(t)
	for name, c := range map[string]struct {
		isolation func(*task.Isolation)
		env, want string
	}{
		"no program": {privatePID, "CONTAINER=/nonexistent/dewar-container", "isolation requires /nonexistent/dewar-container, which is not installed"},
		"no path":    {func(i *task.Isolation) { i.Hidden = []string{"/nonexistent"} }, "A=b", "set up the isolation of web/0: hide /nonexistent: "},
	} {
		t.Run(name, func(t *testing.T) {
			f := newIsolatedFixture(t, c.isolation, taskOf(shellProcess("web", "touch ran")), c.env)
			f.start()
			s := f.waitFinished()
			if got := runResults(s); s.State != machine.Failed || len(got) != 1 || !strings.HasPrefix(got[0], "web/0 FAILED -1 0 "+c.want) {
				t.Errorf("got %s: %q; want one failed run with %q", s.State, got, c.want)
			}
			if fileExists(f.sandbox("ran")) {
				t.Error("the command was executed")
			}
			f.checkNothingLeft("")
		})
	}
}

func TestIsolationAsUser(t *testing.T) {
	needs.User(t)
	iso := task.DefaultIsolation()
	spec := taskOf(shellProcess("web", "touch ran"))
	spec.Isolation = &iso
	f := newFixture(t, spec)
	f.start()
	if got := runResults(f.waitFinished()); len(got) != 1 || !strings.HasPrefix(got[0], "web/0 FAILED -1 0 isolation requires root") {
		t.Errorf("got %q, want one run that failed because it requires root", got)
	}
}

const shell = "#!/bin/sh\n"

// fakeContainerBinary writes a script that replaces dewar-container and sets up no isolation.
func fakeContainerBinary(t *testing.T, script string) (env string) {
	t.Helper()
	path := filepath.Join(t.TempDir(), "builder")
	if err := os.WriteFile(path, []byte(script+"\n"), 0o755); err != nil {
		t.Fatal(err)
	}
	return "CONTAINER=" + path
}

// If dewar-container exits for any reason before setup is complete, the run has failed to
// start.
func TestIsolationHelperExitsEarly(t *testing.T) {
	needs.Time(t)
	const nothing = "web/0 FAILED -1 0 set up the isolation of web/0: dewar-container exited before the setup was complete"
	for name, c := range map[string]struct{ script, want string }{
		"exit 0":           {shell + "exit 0", nothing},
		"exit 100":         {shell + "exit 100", nothing},
		"killed":           {shell + "kill -KILL $$", nothing},
		"error message":    {shell + `echo "isolate: no" > "$2/unstarted"; exit 111`, "web/0 FAILED -1 0 isolate: no"},
		"no error message": {shell + `: > "$2/unstarted"`, "web/0 FAILED -1 0 set up the isolation of web/0: unknown error"},
		"not executed":     {"#!/nonexistent", `web/0 FAILED -1 0 execute "`},
	} {
		t.Run(name, func(t *testing.T) {
			f := newIsolatedFixture(t, hostPID, taskOf(shellProcess("web", "true")), fakeContainerBinary(t, c.script))
			f.start()
			if got := runResults(f.waitFinished()); len(got) != 1 || !strings.HasPrefix(got[0], c.want) {
				t.Errorf("%q, want %q", got, c.want)
			}
		})
	}
}

// A run that is stopped during isolation setup has not failed.
func TestIsolationKilledDuringSetup(t *testing.T) {
	f := newIsolatedFixture(t, hostPID, taskOf(shellProcess("web", "true")), fakeContainerBinary(t, shell+"touch up; exec sleep 1000"))
	f.start()
	f.waitFor("the process is up", func() bool { return fileExists(f.sandbox("up")) })
	f.request("/v1/kill", `{"grace":"30s"}`, http.StatusOK)
	if got := runResults(f.waitFinished()); len(got) != 1 || got[0] != "web/0 KILLED -1 0 stopped before it started" {
		t.Errorf("got %q, want one run that was stopped before it started", got)
	}
}

// A later supervisor finds the reason, too.
func TestIsolationSetupFailsWithoutSupervisor(t *testing.T) {
	failing := filepath.Join(t.TempDir(), "failing")
	f := newIsolatedFixture(t, hostPID, taskOf(shellProcess("web", "true")), "PANIC="+failing,
		fakeContainerBinary(t, shell+`until [ -e go ]; do sleep 0.01; done; echo "no isolation" > "$2/unstarted"; exit 3`))
	f.start()
	f.waitStarted("web")
	f.exitWithoutSupervisor(failing, "web")
	if got := runResults(f.waitFinished()); len(got) != 1 || got[0] != "web/0 FAILED -1 0 no isolation" {
		t.Errorf("got %q, want one run that failed with \"no isolation\"", got)
	}
}

// exitWithoutSupervisor lets a run that is waiting for the file "go" exit while no supervisor
// is working.
func (f *fixture) exitWithoutSupervisor(failing, process string) {
	f.Helper()
	f.write(failing, "")
	f.kill(f.lockHolder(f.dir.Lock()))
	f.write(f.sandbox("go"), "")
	f.waitFor("the run has ended", func() bool {
		s, err := client.ReadStatus(f.dir, task.RunID{Process: process})
		return err == nil && s.State == protocol.Ended
	})
	if err := os.Remove(failing); err != nil {
		f.Fatal(err)
	}
}

// Under a limit that is too low to set up the isolation, the run could not be started.
// The numbers are those of docs/reference/tasks/isolation.md.
func TestIsolationWithLowLimit(t *testing.T) {
	needs.Repeat(t, needs.InV2Guest)
	requireCgroups(t, "pids")
	p := shellProcess("web", "exit 3")
	p.Resources = &task.Resources{Pids: 3}
	f := newIsolatedFixture(t, privatePID, taskOf(p))
	f.start()
	f.waitFinished()
	if last := f.lastRun("web"); last.State != machine.RunFailed || last.Exit != nil || last.Signal != 0 || !strings.Contains(last.Reason, "set up the isolation of web/0") {
		t.Errorf("got %+v, want a failure to set up the isolation", last)
	}
	f.checkNothingLeft("")
}
