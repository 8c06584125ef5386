package shim_test

import (
	"os"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/dewarhq/dewar/shim/protocol"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/test/support/needs"
)

// A test that acts as a responsive supervisor must respond within the shutdown timeout, even on a
// busy host. Such tests mostly wait, so they run in parallel.
const (
	shortShutdownTimeout   = "DEWAR_SHUTDOWN_PATIENCE=1500ms"
	outlastShutdownTimeout = "sleep 1.7; "
)

// freezeSupervisorAndTerm sends hello, suspends the supervisor and requests a shutdown. It
// returns the supervisor's pid.
func (f *fixture) freezeSupervisorAndTerm() int {
	f.t.Helper()
	if err := f.conn.Hello("test"); err != nil {
		f.t.Fatal(err)
	}
	g, err := f.conn.List()
	if err != nil {
		f.t.Fatal(err)
	}
	if err := syscall.Kill(g.SupervisorPid, syscall.SIGSTOP); err != nil {
		f.t.Fatal(err)
	}
	if err := f.cmd.Process.Signal(syscall.SIGTERM); err != nil {
		f.t.Fatal(err)
	}
	return g.SupervisorPid
}

// waitDisconnect waits until the connection is closed.
func (f *fixture) waitDisconnect() {
	f.t.Helper()
	timeout := time.After(waitTimeout)
	for {
		select {
		case _, ok := <-f.conn.Events():
			if !ok {
				f.conn.Close()
				f.conn = nil
				return
			}
		case <-timeout:
			f.t.Fatal("the connection to the unresponsive supervisor was not closed")
		}
	}
}

// TestUnresponsiveSupervisorIsReplaced requests a shutdown while the supervisor is suspended. The
// next supervisor is notified and gets as much time as it needs.
func TestUnresponsiveSupervisorIsReplaced(t *testing.T) {
	needs.Time(t)
	t.Parallel()
	f := start(t, withEnv(shortShutdownTimeout))
	id := f.spawn("p", "sleep 1000")
	f.waitEvent(protocol.EventStarted, id)
	stopped := f.freezeSupervisorAndTerm()
	f.waitDisconnect()
	f.connect()
	if err := f.conn.Hello("test"); err != nil {
		t.Fatal(err)
	}
	f.waitEvent(protocol.EventShutdown, task.RunID{})
	waitFor(t, "a new supervisor", func() bool {
		g, err := f.conn.List()
		if err != nil {
			t.Fatal(err)
		}
		return !alive(stopped) && g.SupervisorPid != 0 && g.SupervisorPid != stopped
	})
	// This takes longer than the shutdown timeout.
	if s := f.waitEnded(f.spawn("q", outlastShutdownTimeout+"exit 5")); s.Exit != 5 {
		t.Errorf("status %+v", s)
	}
	if s := f.status(id); s.State != protocol.Running {
		t.Errorf("status %+v", s)
	}
}

// TestShutdownWithUnresponsiveSupervisors checks that the shim stops the processes if the next
// supervisor is unresponsive too.
func TestShutdownWithUnresponsiveSupervisors(t *testing.T) {
	f := start(t, withEnv("DEWAR_SHUTDOWN_PATIENCE=200ms"))
	id := f.spawn("p", "sleep 1000")
	f.waitEvent(protocol.EventStarted, id)
	f.freezeSupervisorAndTerm()
	if code := f.waitExit(); code != protocol.ExitDone {
		t.Errorf("exit code %d", code)
	}
	if s := f.status(id); s.State != protocol.Ended || s.Signal != int(syscall.SIGTERM) {
		t.Errorf("status %+v", s)
	}
}

// TestRepeatedShutdownRequest checks that a supervisor that responded to one shutdown request must also
// respond to the next.
func TestRepeatedShutdownRequest(t *testing.T) {
	needs.AnyUser(t)
	needs.Time(t)
	t.Parallel()
	f := start(t, withEnv(shortShutdownTimeout))
	if err := f.conn.Hello("test"); err != nil {
		t.Fatal(err)
	}
	if err := f.cmd.Process.Signal(syscall.SIGTERM); err != nil {
		t.Fatal(err)
	}
	f.waitEvent(protocol.EventShutdown, task.RunID{})
	f.freezeSupervisorAndTerm()
	if code := f.waitExit(); code != protocol.ExitDone {
		t.Errorf("exit code %d", code)
	}
}

// TestSignalRequestsShutdown checks that SIGTERM writes the shutdown file and notifies the supervisor.
func TestSignalRequestsShutdown(t *testing.T) {
	f := start(t)
	for _, sig := range []syscall.Signal{syscall.SIGTERM, syscall.SIGINT, syscall.SIGHUP} {
		if err := f.cmd.Process.Signal(sig); err != nil {
			t.Fatal(err)
		}
		f.waitEvent(protocol.EventShutdown, task.RunID{})
		f := readFields(t, f.dir.Shutdown())
		if f["grace"] != "60" || !strings.Contains(f["by"], "signal 15 to the shim") {
			t.Errorf("shutdown: %v", f)
		}
	}
	// Other signals have no effect.
	for _, sig := range []syscall.Signal{syscall.SIGPIPE, syscall.SIGXFSZ, syscall.SIGUSR1, syscall.SIGUSR2, syscall.SIGALRM, syscall.SIGTSTP, syscall.SIGCHLD, syscall.SIGURG} {
		if err := f.cmd.Process.Signal(sig); err != nil {
			t.Fatal(err)
		}
	}
	if s := f.waitEnded(f.spawn("p", "exit 5")); s.Exit != 5 {
		t.Errorf("status %+v", s)
	}
}

// TestShutdownWithoutSupervisor checks that the shim stops the task itself if no supervisor is responsive.
func TestShutdownWithoutSupervisor(t *testing.T) {
	needs.Time(t)
	t.Parallel()
	f := start(t, withEnv("DEWAR_BRAIN_RETRY=60s", "DEWAR_SHUTDOWN_PATIENCE=200ms"), withSupervisor("/bin/false"))
	polite := f.spawn("polite", "trap 'exit 4' TERM; touch polite; while :; do sleep 0.01; done")
	stubborn := f.spawn("stubborn", "trap '' TERM; touch stubborn; while :; do sleep 0.01; done")
	orphans := f.spawn("orphans", daemonScript("sleep 1000"))
	waitFor(t, "the traps to be set", func() bool {
		return exists(f.dir.Sandbox()+"/polite") && exists(f.dir.Sandbox()+"/stubborn")
	})
	f.waitEnded(orphans)
	request := protocol.AppendField(protocol.AppendInt(nil, "version", 1), "grace", "2")
	if err := os.WriteFile(f.dir.Shutdown(), protocol.AppendInt(request, "end", 1), 0o640); err != nil {
		t.Fatal(err)
	}
	if err := f.cmd.Process.Signal(syscall.SIGTERM); err != nil {
		t.Fatal(err)
	}
	if code := f.waitExit(); code != protocol.ExitDone {
		t.Errorf("exit code %d", code)
	}
	if s := f.status(polite); s.Exit != 4 || s.Signals[0] != 15 {
		t.Errorf("polite: %+v", s)
	}
	if s := f.status(stubborn); s.Signal != 9 {
		t.Errorf("stubborn: %+v", s)
	}
	if alive(f.readPidFile("orphan")) {
		t.Error("the orphan is still alive")
	}
}

// TestShutdownWaitsForResponsiveSupervisor checks that the shim does not interfere with a responsive
// supervisor.
func TestShutdownWaitsForResponsiveSupervisor(t *testing.T) {
	needs.AnyUser(t)
	needs.Time(t)
	t.Parallel()
	f := start(t, withEnv(shortShutdownTimeout))
	if err := f.conn.Hello("test"); err != nil {
		t.Fatal(err)
	}
	id := f.spawn("p", "sleep 1000")
	f.waitEvent(protocol.EventStarted, id)
	if err := f.cmd.Process.Signal(syscall.SIGTERM); err != nil {
		t.Fatal(err)
	}
	f.waitEvent(protocol.EventShutdown, task.RunID{})
	// This takes longer than the shutdown timeout.
	if s := f.waitEnded(f.spawn("q", outlastShutdownTimeout+"exit 5")); s.Exit != 5 {
		t.Errorf("status %+v", s)
	}
	if s := f.status(id); s.State != protocol.Running {
		t.Errorf("status %+v", s)
	}
	// The shim acts when no supervisor has been connected for that time.
	f.conn.Close()
	f.conn = nil
	if code := f.waitExit(); code != protocol.ExitDone {
		t.Errorf("exit code %d", code)
	}
}

// TestTaskDirRemoved checks that the task and its shim stop when the task directory is deleted.
func TestTaskDirRemoved(t *testing.T) {
	f := start(t)
	id := f.spawn("p", "sleep 1000")
	f.waitEvent(protocol.EventStarted, id)
	s := f.status(id)
	if err := os.RemoveAll(string(f.dir)); err != nil {
		t.Fatal(err)
	}
	f.waitExit()
	if alive(s.Pid) {
		t.Error("the run is still alive")
	}
}
