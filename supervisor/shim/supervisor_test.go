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

	"github.com/dewarhq/dewar/supervisor/shim"
	"github.com/dewarhq/dewar/supervisor/shim/client"
	"github.com/dewarhq/dewar/task"
)

// fields reads a file of key=value fields.
func fields(t *testing.T, path string) map[string]string {
	t.Helper()
	b, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	m := map[string]string{}
	if err := shim.EachField(b, func(k, v []byte) error {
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

// waitExit waits until the shim has ended, and returns its exit code.
func (r *rig) waitExit() int {
	r.t.Helper()
	done := make(chan struct{})
	go func() { // ends with the shim, at the latest when stop kills it
		defer close(done)
		r.cmd.Wait()
	}()
	select {
	case <-done:
		return r.cmd.ProcessState.ExitCode()
	case <-time.After(patience):
		r.t.Fatal("the shim does not end")
		return -1
	}
}

// TestKeepsTheSupervisor: a supervisor is started again at once after the first death, and later
// after further ones. Meanwhile brain-failing says why.
func TestKeepsTheSupervisor(t *testing.T) {
	r := start(t, withEnv("DEWAR_BRAIN_RETRY=0,100ms,300ms", "DEWAR_BRAIN_WORKED=50ms"),
		withSupervisor("/bin/sh", "-c", "echo start >> "+"$0/starts; echo complaint >&2; test -e $0/good && exec sleep 1000; exit 3", "DIR"), dirArgument)
	starts := filepath.Join(string(r.dir), "starts")
	until(t, "three brains have died", func() bool {
		b, _ := os.ReadFile(starts)
		return strings.Count(string(b), "start") >= 3 && exists(r.dir.BrainFailing())
	})
	f := fields(t, r.dir.BrainFailing())
	if f["exit"] != "3" || f["count"] < "2" || f["next"] <= f["wall"] || !strings.Contains(f["stderr"], "complaint") {
		t.Errorf("brain-failing: %v", f)
	}
	// The shim's run continues, and so does the task when a supervisor works again.
	if s := r.ended(r.spawn("p", "exit 5")); s.Exit != 5 {
		t.Errorf("status %+v", s)
	}
	if err := os.WriteFile(filepath.Join(string(r.dir), "good"), nil, 0o644); err != nil {
		t.Fatal(err)
	}
	until(t, "a brain lives", func() bool {
		g, err := r.conn.List()
		if err != nil {
			t.Fatal(err)
		}
		st, err := shim.ReadStat(g.SupervisorPid)
		return err == nil && !st.Dead() && commOf(g.SupervisorPid) == "sleep"
	})
	if !exists(r.dir.BrainFailing()) {
		t.Error("brain-failing is gone before a brain has worked")
	}
	if err := r.conn.Hello("test"); err != nil {
		t.Fatal(err)
	}
	until(t, "brain-failing is gone", func() bool { return !exists(r.dir.BrainFailing()) })
}

func commOf(pid int) string {
	b, err := os.ReadFile("/proc/" + itoa(pid) + "/comm")
	if err != nil {
		return ""
	}
	return strings.TrimSpace(string(b))
}

// dirArgument replaces the argument DIR with the task's directory.
func dirArgument(c *exec.Cmd) {
	for i, a := range c.Args {
		if a == "DIR" {
			c.Args[i] = c.Args[1]
		}
	}
}

// TestPauseIsShort: however and however often supervisors die, the next one is started
// after five seconds at the latest.
func TestPauseIsShort(t *testing.T) {
	for name, supervisor := range map[string][]string{
		"exit":     {"/bin/false"},
		"signal":   {"/bin/sh", "-c", "kill -9 $$"},
		"no start": {"/no/such/brain"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			r := start(t, withSupervisor(supervisor...))
			until(t, "three brains have died", func() bool {
				return exists(r.dir.BrainFailing()) && fields(t, r.dir.BrainFailing())["count"] == "3"
			})
			f := fields(t, r.dir.BrainFailing())
			wall, _ := strconv.ParseInt(f["wall"], 10, 64)
			next, _ := strconv.ParseInt(f["next"], 10, 64)
			if pause := time.Duration(next - wall); pause <= 0 || pause > 5*time.Second {
				t.Errorf("the next one is tried %v after the third death", pause)
			}
		})
	}
}

// TestNoSuchSupervisor: a missing supervisor program is reported, and the shim lives.
func TestNoSuchSupervisor(t *testing.T) {
	r := start(t, withSupervisor("/no/such/brain"), withEnv("DEWAR_BRAIN_RETRY=0,60s"))
	until(t, "brain-failing is there", func() bool { return exists(r.dir.BrainFailing()) })
	if f := fields(t, r.dir.BrainFailing()); !strings.Contains(f["error"], "start the supervisor /no/such/brain: no such file or directory") {
		t.Errorf("brain-failing: %v", f)
	}
	if s := r.ended(r.spawn("p", "exit 5")); s.Exit != 5 {
		t.Errorf("status %+v", s)
	}
}

// TestSupervisorLog: brain.log is renamed when it is large, and a link in its place is never
// followed.
func TestSupervisorLog(t *testing.T) {
	dir := newDir(t)
	if err := os.WriteFile(dir.BrainLog(), make([]byte, 1<<20+1), 0o640); err != nil {
		t.Fatal(err)
	}
	startIn(t, dir, withSupervisor("/bin/sh", "-c", "echo new; sleep 1000"))
	until(t, "the new log is written", func() bool {
		b, err := os.ReadFile(dir.BrainLog())
		return err == nil && string(b) == "new\n"
	})
	if info, err := os.Stat(dir.BrainLog() + ".1"); err != nil || info.Size() != 1<<20+1 {
		t.Errorf("the old one: %v, %v", info, err)
	}
}

// TestEnd: the shim ends after its supervisor.
func TestEnd(t *testing.T) {
	r := start(t)
	id := r.spawn("p", "sleep 1000")
	r.hear(shim.EventStarted, id)
	var no *client.Refused
	if err := r.conn.End(); !errors.As(err, &no) {
		t.Fatalf("end with a live run: %v", err)
	}
	if err := r.conn.Kill(id); err != nil {
		t.Fatal(err)
	}
	r.ended(id)
	if err := r.conn.End(); err != nil {
		t.Fatal(err)
	}
	g, err := r.conn.List()
	if err != nil {
		t.Fatal(err)
	}
	if err := syscall.Kill(g.SupervisorPid, syscall.SIGKILL); err != nil {
		t.Fatal(err)
	}
	if code := r.waitExit(); code != shim.ExitDone {
		t.Errorf("exit code %d", code)
	}
}

// TestTermIsAWish: TERM writes the file shutdown, and the supervisor is notified.
func TestTermIsAWish(t *testing.T) {
	r := start(t)
	for _, sig := range []syscall.Signal{syscall.SIGTERM, syscall.SIGINT, syscall.SIGHUP} {
		if err := r.cmd.Process.Signal(sig); err != nil {
			t.Fatal(err)
		}
		r.hear(shim.EventShutdown, task.RunID{})
		f := fields(t, r.dir.Shutdown())
		if f["grace"] != "60" || !strings.Contains(f["by"], "signal 15 to the shim") {
			t.Errorf("shutdown: %v", f)
		}
	}
	// Other signals have no effect.
	for _, sig := range []syscall.Signal{syscall.SIGPIPE, syscall.SIGXFSZ, syscall.SIGUSR1, syscall.SIGUSR2, syscall.SIGALRM, syscall.SIGTSTP, syscall.SIGCHLD, syscall.SIGURG} {
		if err := r.cmd.Process.Signal(sig); err != nil {
			t.Fatal(err)
		}
	}
	if s := r.ended(r.spawn("p", "exit 5")); s.Exit != 5 {
		t.Errorf("status %+v", s)
	}
}

// TestSignalStartsTheSupervisor: a signal ends the delay before the next supervisor. TERM also
// asks for the task's end, CONT does not.
func TestSignalStartsTheSupervisor(t *testing.T) {
	for _, sig := range []syscall.Signal{syscall.SIGTERM, syscall.SIGCONT} {
		t.Run(sig.String(), func(t *testing.T) {
			r := start(t, withEnv("DEWAR_BRAIN_RETRY=3600s"), withSupervisor("/bin/sh", "-c", "test -e $0/good && exec sleep 1000; exit 1", "DIR"), dirArgument)
			until(t, "the brain has failed", func() bool { return exists(r.dir.BrainFailing()) })
			if err := os.WriteFile(filepath.Join(string(r.dir), "good"), nil, 0o644); err != nil {
				t.Fatal(err)
			}
			if err := r.cmd.Process.Signal(sig); err != nil {
				t.Fatal(err)
			}
			until(t, "a brain lives", func() bool {
				g, err := r.conn.List()
				if err != nil {
					t.Fatal(err)
				}
				return g.SupervisorPid != 0 && commOf(g.SupervisorPid) == "sleep"
			})
			if exists(r.dir.Shutdown()) != (sig == syscall.SIGTERM) {
				t.Error("it is, or is not, taken for a wish to end")
			}
		})
	}
}

// TestEndsItByItself: the task has to end and no supervisor works, so the shim ends it.
func TestEndsItByItself(t *testing.T) {
	r := start(t, withEnv("DEWAR_BRAIN_RETRY=60s", "DEWAR_SHUTDOWN_PATIENCE=200ms"), withSupervisor("/bin/false"))
	polite := r.spawn("polite", "trap 'exit 4' TERM; while :; do sleep 0.01; done")
	deaf := r.spawn("deaf", "trap '' TERM; while :; do sleep 0.01; done")
	strays := r.spawn("strays", stray("sleep 1000"))
	r.hear(shim.EventStarted, polite)
	r.hear(shim.EventStarted, deaf)
	r.ended(strays)
	wish := shim.AppendField(shim.AppendInt(nil, "version", 1), "grace", "0.3")
	if err := os.WriteFile(r.dir.Shutdown(), shim.AppendInt(wish, "end", 1), 0o640); err != nil {
		t.Fatal(err)
	}
	if err := r.cmd.Process.Signal(syscall.SIGTERM); err != nil {
		t.Fatal(err)
	}
	if code := r.waitExit(); code != shim.ExitDone {
		t.Errorf("exit code %d", code)
	}
	if s := r.status(polite); s.Exit != 4 || s.Signals[0] != 15 {
		t.Errorf("polite: %+v", s)
	}
	if s := r.status(deaf); s.Signal != 9 {
		t.Errorf("deaf: %+v", s)
	}
	if alive(r.pidIn("stray")) {
		t.Error("the stray lives")
	}
}

// TestSupervisorThatWorksIsTrusted: the shim does not interfere while a supervisor works.
func TestSupervisorThatWorksIsTrusted(t *testing.T) {
	r := start(t, withEnv("DEWAR_SHUTDOWN_PATIENCE=500ms"))
	if err := r.conn.Hello("test"); err != nil {
		t.Fatal(err)
	}
	id := r.spawn("p", "sleep 1000")
	r.hear(shim.EventStarted, id)
	if err := r.cmd.Process.Signal(syscall.SIGTERM); err != nil {
		t.Fatal(err)
	}
	r.hear(shim.EventShutdown, task.RunID{})
	// This takes longer than the shim's patience.
	if s := r.ended(r.spawn("q", "sleep 1.2; exit 5")); s.Exit != 5 {
		t.Errorf("status %+v", s)
	}
	if s := r.status(id); s.State != shim.Running {
		t.Errorf("status %+v", s)
	}
	// The shim acts when no supervisor has been connected for that time.
	r.conn.Close()
	r.conn = nil
	if code := r.waitExit(); code != shim.ExitDone {
		t.Errorf("exit code %d", code)
	}
}

func TestOneShim(t *testing.T) {
	r := start(t)
	second := launch(t, r.dir)
	if code := second.waitExit(); code != shim.ExitHeld {
		t.Errorf("exit code %d", code)
	}
	if pid, err := shim.Holder(r.dir.ShimLock()); err != nil || pid != r.cmd.Process.Pid {
		t.Errorf("holder %d, %v", pid, err)
	}
	if s := r.ended(r.spawn("p", "exit 5")); s.Exit != 5 {
		t.Errorf("status %+v", s)
	}
}

func TestMisuse(t *testing.T) {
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
		var said strings.Builder
		cmd.Stderr = &said
		if err := cmd.Run(); err == nil || cmd.ProcessState.ExitCode() != shim.ExitMisuse || !strings.HasPrefix(said.String(), "dewar-shim: ") {
			t.Errorf("%q: %v, said %q", args, err, said.String())
		}
	}
}

// TestLongPath: the path has 300 bytes, while a socket's address is limited to 107.
func TestLongPath(t *testing.T) {
	dir := newDir(t)
	long := string(dir)
	for len(long) < 300 {
		long = filepath.Join(long, strings.Repeat("d", 50))
	}
	if err := os.MkdirAll(long+"/sandbox", 0o755); err != nil {
		t.Fatal(err)
	}
	r := startIn(t, task.Dir(long))
	id := r.spawn("a name with spaces and ünïcödé", "echo x", func(s *shim.Spec) { s.Notify = true })
	if s := r.ended(id); s.Exit != 0 {
		t.Errorf("status %+v", s)
	}
	if got := r.log(id, "stdout"); got != "x\n" {
		t.Errorf("log %q", got)
	}
}

// TestRemoved: when a task's directory is deleted, the task and its shim end without a
// request.
func TestRemoved(t *testing.T) {
	r := start(t)
	id := r.spawn("p", "sleep 1000")
	r.hear(shim.EventStarted, id)
	s := r.status(id)
	if err := os.RemoveAll(string(r.dir)); err != nil {
		t.Fatal(err)
	}
	r.waitExit()
	if alive(s.Pid) {
		t.Error("its process lives")
	}
}
