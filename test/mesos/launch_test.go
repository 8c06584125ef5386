package mesos

import (
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	mesos "github.com/mesos/mesos-go/api/v1/lib"

	"github.com/dewarhq/dewar/test/support/needs"
)

// A task runs and is killed. Each state is reported once, and no process is left.
func TestLaunchAndKill(t *testing.T) {
	needs.Repeat(t, needs.InV2Guest|needs.InOtherGuests)
	needs.Smoke(t)
	f := newFixture(t)
	f.launch(f.task("web", process("server", f.recordRun("web", "server")+"sleep 1000")))
	f.waitForState("web", mesos.TASK_RUNNING, time.Minute)
	f.kill("web", 5*time.Second)
	f.waitForState("web", mesos.TASK_KILLED, time.Minute)
	if left := f.liveProcesses(); len(left) > 0 {
		t.Errorf("processes %v are alive after TASK_KILLED", left)
	}
	f.waitForEvent("the executor to exit", time.Minute, func() bool { return len(f.failures) > 0 })
	if status := f.failures[0].Status; status == nil || *status != 0 {
		t.Errorf("got container exit status %v, want 0", status)
	}
	want := []mesos.TaskState{mesos.TASK_STARTING, mesos.TASK_RUNNING, mesos.TASK_KILLED}
	if got := f.states("web"); !slices.Equal(got, want) {
		t.Errorf("got states %v, want %v", got, want)
	}
}

func TestExitIsReported(t *testing.T) {
	f := newFixture(t)
	f.launch(f.task("good", process("job", "true")))
	f.waitForState("good", mesos.TASK_FINISHED, time.Minute)
	f.launch(f.task("bad", process("job", "echo no such table >&2; exit 4")))
	s := f.waitForState("bad", mesos.TASK_FAILED, time.Minute)
	for _, part := range []string{"job", "4", "no such table"} {
		if !strings.Contains(s.GetMessage(), part) {
			t.Errorf("the message lacks %q: %s", part, s.GetMessage())
		}
	}
}

// The container's first process gets SIGKILL. The task is reported as terminated, and no
// process is left.
func TestKillShim(t *testing.T) {
	needs.Repeat(t, needs.InViews|needs.InOtherGuests)
	needs.Smoke(t)
	f := newFixture(t)
	f.launch(f.task("web", process("server", f.recordRun("web", "server")+"trap '' TERM; setsid sleep 1000 & sleep 1000")))
	f.waitForState("web", mesos.TASK_RUNNING, time.Minute)
	f.waitForRun("web", "server")
	shims := f.shims()
	if len(shims) != 1 {
		t.Fatalf("got %d shims, want 1", len(shims))
	}
	if err := syscall.Kill(shims[0], syscall.SIGKILL); err != nil {
		t.Fatal(err)
	}
	f.waitForEvent("a terminal state", time.Minute, func() bool {
		all := f.updates["web"]
		return isTerminal(all[len(all)-1].GetState())
	})
	f.checkNoLeaks()
	if runs := f.ledger("web", "server"); len(runs) != 1 {
		t.Errorf("got %d runs of the server, want 1", len(runs))
	}
}
