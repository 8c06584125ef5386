package supervisor

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/dewarhq/dewar/supervisor/machine"
	"github.com/dewarhq/dewar/supervisor/shim"
	"github.com/dewarhq/dewar/supervisor/shim/client"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/test/needs"
)

func TestIsolationThatCannotBeBuilt(t *testing.T) {
	for name, c := range map[string]struct {
		isolation func(*task.Isolation)
		env, want string
	}{
		"no program": {private, "CONTAINER=/nonexistent/dewar-container", "isolate a task: /nonexistent/dewar-container is not there"},
		"no path":    {func(i *task.Isolation) { i.Hidden = []string{"/nonexistent"} }, "A=b", "set up the isolation of web/0: hide /nonexistent: "},
	} {
		t.Run(name, func(t *testing.T) {
			w := newIsolatedWorld(t, c.isolation, tasks(sh("web", "touch ran")), c.env)
			w.start()
			s := w.finished()
			if got := ends(s); s.State != machine.Failed || len(got) != 1 || !strings.HasPrefix(got[0], "web/0 FAILED -1 0 "+c.want) {
				t.Errorf("%s: %q", s.State, got)
			}
			if fileExists(w.sandbox("ran")) {
				t.Error("the command was executed")
			}
			w.nothingLeft("")
		})
	}
}

func TestIsolationOfAUser(t *testing.T) {
	needs.User(t)
	iso := task.DefaultIsolation()
	spec := tasks(sh("web", "touch ran"))
	spec.Isolation = &iso
	w := newWorld(t, spec)
	w.start()
	if got := ends(w.finished()); len(got) != 1 || !strings.HasPrefix(got[0], "web/0 FAILED -1 0 isolate a task: only root can") {
		t.Errorf("%q", got)
	}
}

const shell = "#!/bin/sh\n"

// builder writes a script that takes the place of dewar-container, and sets up no
// isolation.
func builder(t *testing.T, script string) (env string) {
	t.Helper()
	path := filepath.Join(t.TempDir(), "builder")
	if err := os.WriteFile(path, []byte(script+"\n"), 0o755); err != nil {
		t.Fatal(err)
	}
	return "CONTAINER=" + path
}

// If dewar-container ends before the isolation is complete, the run could not be
// started, however the program ended.
func TestIsolationOfABuilderThatEnds(t *testing.T) {
	const nothing = "web/0 FAILED -1 0 set up the isolation of web/0: dewar-container ended before it was done"
	for name, c := range map[string]struct{ script, want string }{
		"exit 0":       {shell + "exit 0", nothing},
		"exit 100":     {shell + "exit 100", nothing},
		"killed":       {shell + "kill -KILL $$", nothing},
		"its sentence": {shell + `echo "isolate: no" > "$2/unstarted"; exit 111`, "web/0 FAILED -1 0 isolate: no"},
		"no sentence":  {shell + `: > "$2/unstarted"`, "web/0 FAILED -1 0 set up the isolation of web/0: nothing says what went wrong"},
		"not executed": {"#!/nonexistent", `web/0 FAILED -1 0 execute "`},
	} {
		t.Run(name, func(t *testing.T) {
			w := newIsolatedWorld(t, host, tasks(sh("web", "true")), builder(t, c.script))
			w.start()
			if got := ends(w.finished()); len(got) != 1 || !strings.HasPrefix(got[0], c.want) {
				t.Errorf("%q, want %q", got, c.want)
			}
		})
	}
}

// A run that is told to stop while its isolation is set up has not failed.
func TestIsolationKilledWhileBuilding(t *testing.T) {
	w := newIsolatedWorld(t, host, tasks(sh("web", "true")), builder(t, shell+"touch up; exec sleep 1000"))
	w.start()
	w.until("it is up", func() bool { return fileExists(w.sandbox("up")) })
	w.ask("/v1/kill", `{"grace":"30s"}`, 200)
	if got := ends(w.finished()); len(got) != 1 || got[0] != "web/0 KILLED -1 0 it was asked to stop before it was started" {
		t.Errorf("%q", got)
	}
}

// A later supervisor finds the reason, too.
func TestIsolationUnstartedWithoutASupervisor(t *testing.T) {
	failing := filepath.Join(t.TempDir(), "failing")
	w := newIsolatedWorld(t, host, tasks(sh("web", "true")), "PANIC="+failing,
		builder(t, shell+`until [ -e go ]; do sleep 0.01; done; echo "no isolation" > "$2/unstarted"; exit 3`))
	w.start()
	w.untilStarted("web")
	w.endWithoutSupervisor(failing, "web")
	if got := ends(w.finished()); len(got) != 1 || got[0] != "web/0 FAILED -1 0 no isolation" {
		t.Errorf("%q", got)
	}
}

// endWithoutSupervisor lets a run that waits for the file go end while no supervisor works.
func (w *world) endWithoutSupervisor(failing, process string) {
	w.Helper()
	w.write(failing, "")
	w.kill(w.holder(w.dir.Lock()))
	w.write(w.sandbox("go"), "")
	w.until("the run has ended", func() bool {
		s, err := client.ReadStatus(w.dir, task.RunID{Process: process})
		return err == nil && s.State == shim.Ended
	})
	if err := os.Remove(failing); err != nil {
		w.Fatal(err)
	}
}

// Under a limit that is too low to set up the isolation, the run could not be started.
// The numbers are those of docs/writing-tasks.md.
func TestIsolationUnderATightLimit(t *testing.T) {
	needGroups(t, "pids")
	p := sh("web", "exit 3")
	p.Resources = &task.Resources{Pids: 3}
	w := newIsolatedWorld(t, private, tasks(p))
	w.start()
	w.finished()
	if last := w.last("web"); last.State != machine.RunFailed || last.Exit != nil || last.Signal != 0 || !strings.Contains(last.Reason, "set up the isolation of web/0") {
		t.Errorf("%+v", last)
	}
	w.nothingLeft("")
}
