package cli

import (
	"path/filepath"
	"testing"
	"time"

	"github.com/dewarhq/dewar/host/cmdio"
	"github.com/dewarhq/dewar/host/launch"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/taskdir"
)

// TestKillAfterShutdown kills a task that a host shutdown has already stopped. The task
// must not be resumable afterward.
func TestKillAfterShutdown(t *testing.T) {
	s := newShell(t)
	dewar := func(want int, args ...string) {
		t.Helper()
		p := s.start(args...)
		if code := p.wait(); code != want {
			t.Fatalf("dewar %v: exit status %d, want %d: %s", args, code, want, p.output())
		}
	}
	dewar(0, "simplerun", "--detach", "--task-id", "t", "--", "exec sleep 1000")
	dir := task.Dir(filepath.Join(s.dir, "tasks", "t"))
	shutdown := taskdir.StopRequest{By: "a test", At: time.Now(), Shutdown: true}
	if _, err := launch.Kill(t.Context(), dir, shutdown, time.Minute, func() error { return nil }); err != nil {
		t.Fatal(err)
	}
	dewar(cmdio.ExitKilled, "wait", "t")
	dewar(0, "kill", "t")
	dewar(cmdio.ExitConflict, "resume", "t")
}
