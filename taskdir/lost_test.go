package taskdir

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/dewarhq/dewar/shim/client"
	"github.com/dewarhq/dewar/shim/protocol"
	"github.com/dewarhq/dewar/supervisor/machine"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/test/support/leaky"
	"github.com/dewarhq/dewar/test/support/needs"
)

// If the shim and supervisor in a container die together, the end of the task is never
// recorded.
func TestReadExitedContainer(t *testing.T) {
	runs := filepath.Join(t.TempDir(), "slaves/S1/frameworks/F1/executors/e/runs")
	startTime := func(id string) *testTask {
		w := newTestTask(t, runs, id, task.Process{Name: "p"}, task.Process{Name: "q"}, task.Process{Name: "last", Final: true}).begin()
		w.start(runID("p", 0))
		w.start(runID("q", 0))
		return w
	}
	cut := startTime("cut")
	status := protocol.Status{State: protocol.Ended, Pid: 4711, Exit: 3, Signal: -1, EndedWall: 5, EndedBoot: 5}
	if err := os.MkdirAll(cut.dir.Run(runID("q", 0)), 0o755); err != nil {
		t.Fatal(err)
	}
	cut.writeFile(cut.dir.Status(runID("q", 0)), status.Append(nil))
	killed := startTime("killed")
	killed.record(machine.Cleaning{Result: machine.Killed, Reason: "killed by a user"})
	requested := startTime("requested")
	requested.writeFile(requested.dir.Shutdown(), encodeFields("grace", "1", "by", "me", "reason", "enough", "wall", "7", "end", "1"))
	rebooted := startTime("rebooted")
	rebooted.record(machine.Attached{Pid: 1, Version: "test", BootID: "of another boot"}, machine.KillRequested{Grace: task.Duration(1e18), By: "me"})
	if err := os.Chtimes(rebooted.dir.Journal(), time.Time{}, time.Now().Add(-1000*time.Hour)); err != nil {
		t.Fatal(err)
	}

	for _, c := range []struct {
		task *testTask
		want string
	}{
		{cut, "LOST p=LOST q=FAILED 3"},
		{killed, "KILLED p=LOST q=LOST"},
		{requested, "KILLED p=LOST q=LOST"},
		{rebooted, "KILLED p=LOST q=LOST"},
	} {
		v := mustRead(t, c.task.dir)
		got := string(v.State.State)
		for _, p := range v.State.Processes[:2] {
			got += fmt.Sprintf(" %s=%s", p.Name, p.Last().State)
			if p.Last().Exit != nil {
				got += fmt.Sprintf(" %d", *p.Last().Exit)
			}
		}
		if v.State.Processes[2].Last() != nil {
			got += " and the finalizer ran"
		}
		if got != c.want || len(v.Problems) > 0 || !v.Finished() {
			t.Errorf("%s: got %s, want %s; problems %v", v.ID, got, c.want, v.Problems)
		}
	}

	// A task whose shim is running has not finished.
	kept := startTime("kept")
	_, release := holdLocks(t, string(kept.dir.ShimLock()))
	defer release()
	if v := mustRead(t, kept.dir); v.Finished() {
		t.Errorf("state with a running shim = %s, want unfinished", v.State.State)
	}
}

// No supervisor has masked the end of stderr that the shim has left.
func TestUnrecordedExitHasNoSecret(t *testing.T) {
	needs.Time(t)
	runs := filepath.Join(t.TempDir(), "slaves/S1/frameworks/F1/executors/e/runs")
	id := runID("p", 0)
	w := newTestTask(t, runs, "c", task.Process{Name: "p"}).begin()
	w.start(id)
	secret := filepath.Join(t.TempDir(), "password")
	spec := protocol.Spec{Args: []string{"p"}, Cwd: "/", Dest: "file", Mode: "standard", LogDir: "logs", SecretFiles: []string{"PASSWORD=" + secret}}
	if err := client.WriteSpec(w.dir, id, spec); err != nil {
		t.Fatal(err)
	}
	rapid.Check(t, func(rt *rapid.T) {
		log := leaky.Draw(rt)
		status := protocol.Status{State: protocol.Ended, Pid: 4711, Exit: 3, Signal: -1, Tail: log.Text[max(0, len(log.Text)-protocol.MaxTail):]}
		w.writeFile(secret, []byte(log.Secret))
		w.writeFile(w.dir.Status(id), status.Append(nil))
		run := mustRead(t, w.dir).State.Processes[0].Last()
		if run.Tail == "" {
			rt.Fatal("the run has no output")
		}
		leaky.CheckSecret(rt, "the output", run.Tail)
	})
}
