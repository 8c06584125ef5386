package shim_test

import (
	"syscall"
	"testing"
	"time"

	"github.com/dewarhq/dewar/supervisor/shim"
	"github.com/dewarhq/dewar/task"
)

// silent asks for the end of a task whose supervisor has said hello and was then stopped.
// It returns that supervisor's pid.
func (r *rig) silent() int {
	r.t.Helper()
	if err := r.conn.Hello("test"); err != nil {
		r.t.Fatal(err)
	}
	g, err := r.conn.List()
	if err != nil {
		r.t.Fatal(err)
	}
	if err := syscall.Kill(g.SupervisorPid, syscall.SIGSTOP); err != nil {
		r.t.Fatal(err)
	}
	if err := r.cmd.Process.Signal(syscall.SIGTERM); err != nil {
		r.t.Fatal(err)
	}
	return g.SupervisorPid
}

// hungUp waits for the end of the connection.
func (r *rig) hungUp() {
	r.t.Helper()
	late := time.After(patience)
	for {
		select {
		case _, ok := <-r.conn.Events():
			if !ok {
				r.conn.Close()
				r.conn = nil
				return
			}
		case <-late:
			r.t.Fatal("the connection to the silent brain does not end")
		}
	}
}

// TestSilentSupervisorIsReplaced: the task has to end, and its supervisor is stopped. The next
// supervisor is notified and gets the time that it needs.
func TestSilentSupervisorIsReplaced(t *testing.T) {
	r := start(t, withEnv("DEWAR_SHUTDOWN_PATIENCE=500ms"))
	id := r.spawn("p", "sleep 1000")
	r.hear(shim.EventStarted, id)
	stopped := r.silent()
	r.hungUp()
	r.connect()
	if err := r.conn.Hello("test"); err != nil {
		t.Fatal(err)
	}
	r.hear(shim.EventShutdown, task.RunID{})
	until(t, "another brain lives in the place of the one that was stopped", func() bool {
		g, err := r.conn.List()
		if err != nil {
			t.Fatal(err)
		}
		return !alive(stopped) && g.SupervisorPid != 0 && g.SupervisorPid != stopped
	})
	// This takes longer than the shim's patience.
	if s := r.ended(r.spawn("q", "sleep 1.2; exit 5")); s.Exit != 5 {
		t.Errorf("status %+v", s)
	}
	if s := r.status(id); s.State != shim.Running {
		t.Errorf("status %+v", s)
	}
}

// TestSilentSupervisorsCostNoTask: if the next supervisor does not answer either, the shim ends
// the processes.
func TestSilentSupervisorsCostNoTask(t *testing.T) {
	r := start(t, withEnv("DEWAR_SHUTDOWN_PATIENCE=200ms"))
	id := r.spawn("p", "sleep 1000")
	r.hear(shim.EventStarted, id)
	r.silent()
	if code := r.waitExit(); code != shim.ExitDone {
		t.Errorf("exit code %d", code)
	}
	if s := r.status(id); s.State != shim.Ended || s.Signal != int(syscall.SIGTERM) {
		t.Errorf("status %+v", s)
	}
}

// TestWishIsRepeated: a supervisor that has answered one request to end the task and hangs
// later must answer the next one too.
func TestWishIsRepeated(t *testing.T) {
	r := start(t, withEnv("DEWAR_SHUTDOWN_PATIENCE=200ms"))
	if err := r.conn.Hello("test"); err != nil {
		t.Fatal(err)
	}
	if err := r.cmd.Process.Signal(syscall.SIGTERM); err != nil {
		t.Fatal(err)
	}
	r.hear(shim.EventShutdown, task.RunID{})
	r.silent()
	if code := r.waitExit(); code != shim.ExitDone {
		t.Errorf("exit code %d", code)
	}
}
