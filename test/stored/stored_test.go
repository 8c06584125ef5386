package stored

import (
	"fmt"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/dewarhq/dewar/executor/session"
	"github.com/dewarhq/dewar/supervisor/journal"
	"github.com/dewarhq/dewar/supervisor/machine"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/test/support/needs"
	"github.com/dewarhq/dewar/test/support/programs"
)

// upgrade boots a host that has the data of a version, its settings file, and the tree's programs.
func upgrade(t *testing.T, v version) *host {
	t.Parallel()
	h := boot(t, programs.Dir(t))
	args := []string{"--extract", "--file", v.archive(), "--directory", h.disk + "/lib/dewar"}
	h.output(exec.Command(needs.Program(t, "tar"), append(args, tarFlags...)...))
	h.write(settings, v.settingsFile())
	return h
}

// glob returns the names on the host that match a pattern. There must be at least one.
func (h *host) glob(pattern string) []string {
	h.t.Helper()
	names, err := filepath.Glob(h.path(pattern))
	if len(names) == 0 {
		h.t.Fatalf("nothing matches %s (%v)", pattern, err)
	}
	for i := range names {
		names[i] = strings.TrimPrefix(names[i], h.path("/"))
	}
	return names
}

func (h *host) checkOutput(want string, args ...string) {
	h.t.Helper()
	if got := h.dewar(args...); !strings.Contains(got, want) {
		h.t.Errorf("dewar %s does not print %.200q:\n%s", strings.Join(args, " "), want, got)
	}
}

// Every record of every journal is read, and a supervisor could continue from there.
func TestJournals(t *testing.T) {
	needs.Time(t)
	forEachVersion(t, func(t *testing.T, v version) {
		h := upgrade(t, v)
		h.write(settings, "")
		for _, dir := range append(h.glob(taskRoot+"/[a-z]*"), h.glob(executorDirs)...) {
			records := 0
			h.must(journal.Read(h.path(task.Dir(dir).Journal()), func([]byte) error {
				records++
				return nil
			}))
			if got := strings.Count(h.dewar("read", dir), "\n"); got != records {
				t.Errorf("dewar read %s prints %d records, want %d", dir, got, records)
			}
			h.output(h.program("/opt/dewar-executor", "--can-take", dir))
		}
	})
}

func TestFinishedTask(t *testing.T) {
	needs.Time(t)
	forEachVersion(t, func(t *testing.T, v version) {
		h := upgrade(t, v)
		s := h.status("finished")
		if flaky := s.Processes[1]; s.State != machine.Failed || flaky.Failures != 2 || *flaky.Last().Exit != 3 {
			t.Errorf("got the state %s and the process %+v, want FAILED after two exits with status 3", s.State, flaky)
		}
		h.checkOutput("no such table", "why", "finished")

		var counted strings.Builder
		for i := range countedLines {
			fmt.Fprintln(&counted, i+1)
		}
		h.checkOutput(counted.String(), "tail", "--lines", "10000", "finished", "count")
		h.checkOutput("counted\n", "logs", "finished", "count")
		h.checkOutput("no such table\n", "logs", "--run", "0", "finished", "flaky")
		h.dewar("rm", "finished")
	})
}

// After an undo, 0.8 has tolerated the first failure of a step. Later releases have retried it first.
func TestStepAfterUndo(t *testing.T) {
	needs.Time(t)
	for v, wantRuns := range map[version]int{8: 2, 9: 4, 15: 4} {
		t.Run(v.String(), func(t *testing.T) {
			step := upgrade(t, v).status("undone").Processes[0]
			if step.Runs != wantRuns || step.Retired != machine.RetiredFinished {
				t.Errorf("the step is %s after %d runs, want it to be finished after %d", step.State, step.Runs, wantRuns)
			}
		})
	}
}

// These releases have stored the ID of the failed task only in a sentence.
func TestUndoLeadsToItsCause(t *testing.T) {
	needs.Time(t)
	for _, v := range []version{10, 15} {
		t.Run(v.String(), func(t *testing.T) {
			upgrade(t, v).checkOutput(`; for details, run "dewar why undone-`, "why", "undone")
		})
	}
}

func TestMesosTask(t *testing.T) {
	needs.Time(t)
	forEachVersion(t, func(t *testing.T, v version) {
		h := upgrade(t, v)
		dir := task.Dir(h.glob(executorDirs)[0])
		s := session.New(session.Rules{})
		h.must(journal.Read(h.path(dir.Session()), s.Replay))
		state := s.State()
		if state.Task == nil || !state.Task.Acknowledged || !state.TaskStarted || state.Hostname != "agent1" {
			t.Fatalf("got the session %+v, want a started and acknowledged task on agent1", state)
		}
		if _, ok := s.Snapshot(); !ok {
			t.Error("the session has unknown records")
		}
		h.checkOutput("serving\n", "logs", state.Task.ID, "server")
	})
}

// Tasks come back after the reboot with their sandboxes, volumes, images and saved settings.
func TestResume(t *testing.T) {
	needs.Time(t)
	needs.Root(t)
	programs.Container(t)
	forEachVersion(t, func(t *testing.T, v version) {
		h := upgrade(t, v)
		if v >= withShutdown && !h.status("suspended").State.IsTerminal() {
			t.Error("the suspended task was not stopped")
		}
		h.write("/run/after-undo", "") // lets the step of the task "undone" succeed
		h.dewar("resume", "--all")

		h.waitForOutput("crashed", "server/1", "start 2")
		h.checkOutput("start 1\n", "logs", "--run", "0", "crashed", "server")
		h.checkSavedSettings("crashed")
		if v >= withShutdown {
			h.waitForOutput("suspended", "server/2", "start 3")
			h.waitForOutput("image", "server/1", imageOutput(2))
			h.checkOutput("/app:1", "image", "list")
		}
		if v >= withUndoFiles {
			h.waitForOutput("undone", "server/2", "start 3")
			h.waitForOutput("replaced", "server/1", "start 2")
			if s := h.status(h.glob(taskRoot + "/replaced-*")[0]); !s.State.IsTerminal() {
				t.Errorf("the release that never became ready is %s", s.State)
			}
		}
		if v >= withStorage {
			h.waitForOutput("volume", "server/1", "rows 2")
			h.checkVolumeOutlivesTask()
		}
	})
}

// checkSavedSettings checks that a task has the settings that it had before the upgrade.
func (h *host) checkSavedSettings(id string) {
	h.t.Helper()
	out, err := h.command("snooze", id, "--for", "2h", "--reason", "test").CombinedOutput()
	if err == nil || !strings.Contains(string(out), "1h") {
		h.t.Errorf("got %v and %q, want a snooze to be limited to 1h", err, out)
	}
}

// checkVolumeOutlivesTask replaces a resumed task with one that the tree launches.
func (h *host) checkVolumeOutlivesTask() {
	h.t.Helper()
	h.write(settings, "")
	h.dewar("run", "--detach", "--replace", "--isolation", "none", h.write("/run/next.yaml", "name: volume\n"+volumeFile))
	h.waitForOutput("volume-*", "server/0", "rows 3")
}
