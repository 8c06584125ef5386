package shim_test

import (
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/dewarhq/dewar/internal/filelock"
	"github.com/dewarhq/dewar/internal/proc"
	"github.com/dewarhq/dewar/shim/client"
	"github.com/dewarhq/dewar/shim/protocol"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/test/support/needs"
)

// readFields reads a file of key=value fields.
func readFields(t *testing.T, path string) map[string]string {
	t.Helper()
	b, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	m := map[string]string{}
	if err := protocol.EachField(b, func(k, v []byte) error {
		m[string(k)] = string(v)
		return nil
	}); err != nil {
		t.Fatal(err)
	}
	return m
}

func exists(path string) bool {
	_, err := os.Lstat(path)
	return err == nil
}

// waitExit waits for the shim to exit and returns its exit code.
func (f *fixture) waitExit() int {
	f.t.Helper()
	done := make(chan struct{})
	go func() { // ends with the shim, at the latest when stop kills it
		defer close(done)
		f.cmd.Wait()
	}()
	select {
	case <-done:
		return f.cmd.ProcessState.ExitCode()
	case <-time.After(waitTimeout):
		f.t.Fatal("the shim did not exit")
		return -1
	}
}

// TestSupervisorRestart checks that the supervisor is restarted immediately after its first
// failure and with a delay after later ones, and that brain-failing records the cause.
func TestSupervisorRestart(t *testing.T) {
	f := start(t, withEnv("DEWAR_BRAIN_RETRY=0,100ms,300ms", "DEWAR_BRAIN_WORKED=50ms"),
		withSupervisor("/bin/sh", "-c", "echo start >> "+"$0/starts; echo complaint >&2; test -e $0/good && exec sleep 1000; exit 3", "DIR"), withDirArgument)
	starts := filepath.Join(string(f.dir), "starts")
	waitFor(t, "three supervisor failures", func() bool {
		b, _ := os.ReadFile(starts)
		return strings.Count(string(b), "start") >= 3 && exists(f.dir.SupervisorFailing())
	})
	fields := readFields(t, f.dir.SupervisorFailing())
	count, _ := strconv.Atoi(fields["count"])
	if fields["exit"] != "3" || count < 2 || fields["next"] <= fields["wall"] || !strings.Contains(fields["stderr"], "complaint") {
		t.Errorf("brain-failing: %v", fields)
	}
	// The shim's run continues, and so does the task when a supervisor works again.
	if s := f.waitEnded(f.spawn("p", "exit 5")); s.Exit != 5 {
		t.Errorf("status %+v", s)
	}
	if err := os.WriteFile(filepath.Join(string(f.dir), "good"), nil, 0o644); err != nil {
		t.Fatal(err)
	}
	waitFor(t, "a live supervisor", func() bool {
		g, err := f.conn.List()
		if err != nil {
			t.Fatal(err)
		}
		st, err := proc.ReadStat(g.SupervisorPid)
		return err == nil && !st.Dead() && commOf(g.SupervisorPid) == "sleep"
	})
	if !exists(f.dir.SupervisorFailing()) {
		t.Error("brain-failing was removed before a supervisor became stable")
	}
	if err := f.conn.Hello("test"); err != nil {
		t.Fatal(err)
	}
	waitFor(t, "brain-failing to be removed", func() bool { return !exists(f.dir.SupervisorFailing()) })
}

func commOf(pid int) string {
	b, err := os.ReadFile("/proc/" + itoa(pid) + "/comm")
	if err != nil {
		return ""
	}
	return strings.TrimSpace(string(b))
}

// withDirArgument replaces the argument DIR with the task's directory.
func withDirArgument(c *exec.Cmd) {
	for i, a := range c.Args {
		if a == "DIR" {
			c.Args[i] = c.Args[1]
		}
	}
}

// TestRestartDelayIsBounded checks that the restart delay never exceeds five seconds, however the
// supervisor fails.
func TestRestartDelayIsBounded(t *testing.T) {
	needs.AnyUser(t)
	needs.Time(t)
	for name, supervisor := range map[string][]string{
		"exit":     {"/bin/false"},
		"signal":   {"/bin/sh", "-c", "kill -9 $$"},
		"no start": {"/no/such/supervisor"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			f := start(t, withSupervisor(supervisor...))
			waitFor(t, "three supervisor failures", func() bool {
				if !exists(f.dir.SupervisorFailing()) {
					return false
				}
				count, _ := strconv.Atoi(readFields(t, f.dir.SupervisorFailing())["count"])
				return count >= 3
			})
			fields := readFields(t, f.dir.SupervisorFailing())
			wall, _ := strconv.ParseInt(fields["wall"], 10, 64)
			next, _ := strconv.ParseInt(fields["next"], 10, 64)
			if pause := time.Duration(next - wall); pause <= 0 || pause > 5*time.Second {
				t.Errorf("got a restart delay of %v after the third failure", pause)
			}
		})
	}
}

// TestNoSuchSupervisor checks that the shim reports a missing supervisor binary and keeps
// running.
func TestNoSuchSupervisor(t *testing.T) {
	f := start(t, withSupervisor("/no/such/supervisor"), withEnv("DEWAR_BRAIN_RETRY=0,60s"))
	waitFor(t, "brain-failing to be written", func() bool { return exists(f.dir.SupervisorFailing()) })
	if fields := readFields(t, f.dir.SupervisorFailing()); !strings.Contains(fields["error"], "start the supervisor /no/such/supervisor: no such file or directory") {
		t.Errorf("brain-failing: %v", fields)
	}
	if s := f.waitEnded(f.spawn("p", "exit 5")); s.Exit != 5 {
		t.Errorf("status %+v", s)
	}
}

// TestSupervisorLog checks that a large brain.log is rotated.
func TestSupervisorLog(t *testing.T) {
	dir := newDir(t)
	if err := os.WriteFile(dir.SupervisorLog(), make([]byte, 1<<20+1), 0o640); err != nil {
		t.Fatal(err)
	}
	startIn(t, dir, withSupervisor("/bin/sh", "-c", "echo new; sleep 1000"))
	waitFor(t, "the new log", func() bool {
		b, err := os.ReadFile(dir.SupervisorLog())
		return err == nil && string(b) == "new\n"
	})
	if info, err := os.Stat(dir.SupervisorLog() + ".1"); err != nil || info.Size() != 1<<20+1 {
		t.Errorf("rotated log: %v, %v", info, err)
	}
}

// TestEnd checks that the shim exits after its supervisor.
func TestEnd(t *testing.T) {
	f := start(t)
	id := f.spawn("p", "sleep 1000")
	f.waitEvent(protocol.EventStarted, id)
	var rejected *client.RejectedError
	if err := f.conn.End(); !errors.As(err, &rejected) {
		t.Fatalf("end with a live run: %v", err)
	}
	if err := f.conn.Do(client.Kill(id)); err != nil {
		t.Fatal(err)
	}
	f.waitEnded(id)
	if err := f.conn.End(); err != nil {
		t.Fatal(err)
	}
	g, err := f.conn.List()
	if err != nil {
		t.Fatal(err)
	}
	if err := syscall.Kill(g.SupervisorPid, syscall.SIGKILL); err != nil {
		t.Fatal(err)
	}
	if code := f.waitExit(); code != protocol.ExitDone {
		t.Errorf("exit code %d", code)
	}
}

// TestSignalStartsSupervisor checks that a signal skips the restart delay. SIGTERM also
// requests a shutdown; SIGCONT does not.
func TestSignalStartsSupervisor(t *testing.T) {
	for _, sig := range []syscall.Signal{syscall.SIGTERM, syscall.SIGCONT} {
		t.Run(sig.String(), func(t *testing.T) {
			f := start(t, withEnv("DEWAR_BRAIN_RETRY=3600s"), withSupervisor("/bin/sh", "-c", "test -e $0/good && exec sleep 1000; exit 1", "DIR"), withDirArgument)
			waitFor(t, "the supervisor to fail", func() bool { return exists(f.dir.SupervisorFailing()) })
			if err := os.WriteFile(filepath.Join(string(f.dir), "good"), nil, 0o644); err != nil {
				t.Fatal(err)
			}
			if err := f.cmd.Process.Signal(sig); err != nil {
				t.Fatal(err)
			}
			waitFor(t, "a live supervisor", func() bool {
				g, err := f.conn.List()
				if err != nil {
					t.Fatal(err)
				}
				return g.SupervisorPid != 0 && commOf(g.SupervisorPid) == "sleep"
			})
			if exists(f.dir.Shutdown()) != (sig == syscall.SIGTERM) {
				t.Error("want a shutdown file for SIGTERM only")
			}
		})
	}
}

func TestSecondShimExits(t *testing.T) {
	f := start(t)
	second := launch(t, f.dir)
	if code := second.waitExit(); code != protocol.ExitHeld {
		t.Errorf("exit code %d", code)
	}
	if pid, err := filelock.Holder(f.dir.ShimLock()); err != nil || pid != f.cmd.Process.Pid {
		t.Errorf("holder %d, %v", pid, err)
	}
	if s := f.waitEnded(f.spawn("p", "exit 5")); s.Exit != 5 {
		t.Errorf("status %+v", s)
	}
}

func TestUsageErrors(t *testing.T) {
	dir := newDir(t)
	for _, args := range [][]string{
		{}, {"x"}, {string(dir)}, {string(dir), "--"}, {"relative", "--", "/bin/true"}, {string(dir), "--", "true"},
		{"/no/such/dir", "--", "/bin/true"}, {"exec", "runs/p/0"}, {string(dir), "/bin/true"},
	} {
		exe, err := os.Executable()
		if err != nil {
			t.Fatal(err)
		}
		cmd := exec.Cmd{Path: exe, Args: append([]string{"dewar-shim"}, args...)}
		var stderr strings.Builder
		cmd.Stderr = &stderr
		if err := cmd.Run(); err == nil || cmd.ProcessState.ExitCode() != protocol.ExitMisuse || !strings.HasPrefix(stderr.String(), "dewar-shim: ") {
			t.Errorf("%q: %v, stderr %q", args, err, stderr.String())
		}
	}
}

// TestLongPath uses a 300-byte task directory, although a socket address is limited to 107
// bytes.
func TestLongPath(t *testing.T) {
	dir := newDir(t)
	long := string(dir)
	for len(long) < 300 {
		long = filepath.Join(long, strings.Repeat("d", 50))
	}
	if err := os.MkdirAll(long+"/sandbox", 0o755); err != nil {
		t.Fatal(err)
	}
	f := startIn(t, task.Dir(long))
	id := f.spawn("a name with spaces and ünïcödé", "echo x", func(s *protocol.Spec) { s.Notify = true })
	if s := f.waitEnded(id); s.Exit != 0 {
		t.Errorf("status %+v", s)
	}
	if got := f.log(id, "stdout"); got != "x\n" {
		t.Errorf("log %q", got)
	}
}
