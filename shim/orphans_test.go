package shim_test

import (
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/dewarhq/dewar/internal/proc"
	"github.com/dewarhq/dewar/shim/client"
	"github.com/dewarhq/dewar/shim/protocol"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/test/support/needs"
	"github.com/dewarhq/dewar/test/support/soak"
)

// daemonScript returns a script that starts a process in a new session and waits until it is
// running. The pid is written to the file "orphan".
func daemonScript(script string) string {
	return "setsid sh -c 'echo $$ > orphan.new; mv orphan.new orphan; " + script + "' & while [ ! -e orphan ]; do sleep 0.01; done; "
}

// sessionMemberScript is like daemonScript, but the process stays in the run's session and the
// file is "member".
func sessionMemberScript(script string) string {
	return "sh -c 'trap \"echo got-term >> output; exit\" TERM; echo $$ > member.new; mv member.new member; " + script + "' & while [ ! -e member ]; do sleep 0.01; done; "
}

// ignoreTermScript leaves a process that ignores SIGTERM.
const ignoreTermScript = "sh -c 'trap \"\" TERM; echo $$ > member.new; mv member.new member; while :; do sleep 0.01; done' & while [ ! -e member ]; do sleep 0.01; done; "

// delayAdoption returns a script that leaves orphans without an environment. The shim waits for
// the environment of each, so its next search for orphans takes tens of milliseconds. The orphans
// are killed when the test ends.
func (f *fixture) delayAdoption() string {
	f.t.Cleanup(func() {
		if err := f.conn.Do(client.Clear()); err != nil {
			f.t.Fatal(err)
		}
		f.waitEvent(protocol.EventCleared, task.RunID{})
	})
	return "for i in $(seq 20); do (env -i setsid sleep 1000 &); done; "
}

func (f *fixture) readPidFile(name string) int {
	f.t.Helper()
	b, err := os.ReadFile(filepath.Join(f.dir.Sandbox(), name))
	if err != nil {
		f.t.Fatal(err)
	}
	pid, err := strconv.Atoi(strings.TrimSpace(string(b)))
	if err != nil {
		f.t.Fatal(err)
	}
	return pid
}

func alive(pid int) bool {
	s, err := proc.ReadStat(pid)
	return err == nil && !s.Dead()
}

// withAndWithoutScan runs a test with and without the kernel's /proc children files.
func withAndWithoutScan(t *testing.T, f func(t *testing.T, opts ...option)) {
	t.Run("children", func(t *testing.T) { f(t) })
	t.Run("scan", func(t *testing.T) { f(t, withEnv("DEWAR_SHIM_SCAN=1")) })
}

// TestSession checks that the remainder of a session gets SIGTERM, and SIGKILL a second later,
// and that an empty session causes no delay.
func TestSession(t *testing.T) {
	needs.Time(t)
	cases := []struct {
		name, script string
		kill         bool // it may take a second, because KILL is necessary
	}{
		{"nothing", "exit 7", false},
		{"polite", sessionMemberScript("while :; do sleep 0.01; done") + "exit 7", false},
		{"stubborn", ignoreTermScript + "exit 7", true},
		{"stopped", sessionMemberScript("kill -STOP $$; sleep 1000") + "sleep 0.05; exit 7", false},
		// Its parent has left the session, so the shim gets no SIGCHLD for its end.
		{"below a orphan", "rm -f left; (sleep 1000 & exec setsid sh -c 'touch left; exec sleep 1000') & while [ ! -e left ]; do sleep 0.01; done; exit 7", false},
		{"group of its own", "set -m; sleep 1000 & exit 7", false},
		// Processes that start while the others get TERM remain until KILL.
		{"many", "for i in 1 2 3 4 5 6 7 8 9 10; do sh -c 'sleep 1000 & sleep 1000' & done; exit 7", true},
	}
	withAndWithoutScan(t, func(t *testing.T, opts ...option) {
		for _, c := range cases {
			t.Run(c.name, func(t *testing.T) {
				f := start(t, opts...)
				id := f.spawn("p", c.script)
				s := f.waitEnded(id)
				// A busy host may delay it by a second, but not every time.
				for try := 1; !c.kill && s.EndedBoot-s.StartedBoot >= int64(time.Second) && try <= 5; try++ {
					if try == 5 {
						t.Error("the run took more than a second to end")
					}
					os.Remove(filepath.Join(f.dir.Sandbox(), "member")) // the script waits for this file
					id = run("p", try)
					if err := f.trySpawn(id, c.script); err != nil {
						t.Fatal(err)
					}
					s = f.waitEnded(id)
				}
				if s.Exit != 7 || len(s.Signals) != 0 {
					t.Errorf("status %+v", s)
				}
				if c.name == "stubborn" && s.EndedBoot-s.StartedBoot < int64(900*time.Millisecond) {
					t.Error("the process was killed before its grace period was over")
				}
				for _, p := range processes(t) {
					if p.Sid == s.Pid && !p.Dead() {
						t.Errorf("process %d of the session is still alive", p.Pid)
					}
				}
				if c.name == "polite" && !strings.Contains(f.sandboxFile("output"), "got-term") {
					t.Error("the process did not get SIGTERM")
				}
			})
		}
	})
}

// TestSessionMemberExitsDuringSearch covers a member of a session that exits after the shim has
// listed its children. The member's own child is then in no list, but the run must not end yet.
func TestSessionMemberExitsDuringSearch(t *testing.T) {
	f := start(t)
	const member = "(sh -c 'sleep 1000 & echo $! > child; read x < gate; sleep 0.005' &); "
	s := f.waitEnded(f.spawn("p", "mkfifo gate; "+member+f.delayAdoption()+"exec 3> gate; exit 7"))
	if alive(f.readPidFile("child")) {
		t.Errorf("the run ended while a process of its session was alive: %+v", s)
	}
}

// TestDaemonizes checks that after exit status 0 the remaining processes have a second to leave
// the session, and that the run ends soon after they do.
func TestDaemonizes(t *testing.T) {
	needs.Time(t)
	withAndWithoutScan(t, func(t *testing.T, opts ...option) {
		f := start(t, opts...)
		id := f.spawn("p", "sh -c 'sleep 0.1; exec setsid sleep 1000' & exit 0")
		if s := f.waitEnded(id); s.Exit != 0 || s.Orphans != 1 || len(s.Signals) != 0 {
			t.Errorf("status %+v", s)
		}
		id = f.spawn("stays", sessionMemberScript("while :; do sleep 0.01; done")+"exit 0")
		if s := f.waitEnded(id); s.Orphans != 0 || s.EndedBoot-s.StartedBoot < int64(time.Second) || !strings.Contains(f.sandboxFile("output"), "got-term") {
			t.Errorf("status %+v, output %q", s, f.sandboxFile("output"))
		}
	})
}

func (f *fixture) sandboxFile(name string) string {
	b, err := os.ReadFile(filepath.Join(f.dir.Sandbox(), name))
	if err != nil {
		return err.Error()
	}
	return string(b)
}

func processes(t testing.TB) []proc.Stat {
	t.Helper()
	entries, err := os.ReadDir("/proc")
	if err != nil {
		t.Fatal(err)
	}
	var all []proc.Stat
	for _, e := range entries {
		if pid, err := strconv.Atoi(e.Name()); err == nil {
			if s, err := proc.ReadStat(pid); err == nil {
				all = append(all, s)
			}
		}
	}
	return all
}

// TestOrphans checks that a descendant in its own session survives and is counted, and that its
// exit sends a notification.
func TestOrphans(t *testing.T) {
	withAndWithoutScan(t, func(t *testing.T, opts ...option) {
		f := start(t, opts...)
		id := f.spawn("p", "setsid sh -c 'sleep 1000 & echo $$ > orphan; wait' & while [ ! -s orphan ]; do sleep 0.01; done; exit 0")
		s := f.waitEnded(id)
		if s.Orphans != 2 || s.Exit != 0 {
			t.Fatalf("status %+v", s)
		}
		pid := f.readPidFile("orphan")
		if !alive(pid) {
			t.Fatal("the orphan is gone")
		}
		if err := f.conn.Do(client.Seen(id)); err != nil {
			t.Fatal(err)
		}
		if g, err := f.conn.List(); err != nil || len(g.Runs) != 1 {
			t.Errorf("the run was forgotten while its orphan is alive: %+v, %v", g, err)
		}
		if err := f.conn.Do(client.Kill(id)); err != nil {
			t.Fatal(err)
		}
		f.waitEvent(protocol.EventEmptied, id)
		if s := f.status(id); s.Orphans != 0 || s.Exit != 0 {
			t.Errorf("status %+v", s)
		}
		if alive(pid) {
			t.Error("the orphan is still alive")
		}
		if g, err := f.conn.List(); err != nil || len(g.Runs) != 0 || g.Orphans != 0 {
			t.Errorf("list %+v, %v", g, err)
		}
	})
}

// headless is the name under which the test binary exits its main thread.
const headless = "headless"

// exitMainThread leaves a process whose main thread has exited while others run. In /proc it
// looks like a zombie without an environment.
func exitMainThread() {
	go func() {
		for pid := os.Getpid(); ; time.Sleep(time.Millisecond) {
			if s, err := proc.ReadStat(pid); err == nil && s.State == 'Z' {
				break
			}
		}
		os.WriteFile(headless+".new", []byte(strconv.Itoa(os.Getpid())), 0o644)
		os.Rename(headless+".new", headless+".pid")
		time.Sleep(time.Hour)
	}()
	syscall.RawSyscall(syscall.SYS_EXIT, 0, 0, 0)
}

// TestHeadlessOrphan checks that a process whose main thread has exited still belongs to its
// run.
func TestHeadlessOrphan(t *testing.T) {
	f := start(t)
	f.linkHelper(headless)
	id := f.spawn("p", "setsid ./headless & while [ ! -e headless.pid ]; do sleep 0.01; done; exit 0")
	if s := f.waitEnded(id); s.Orphans != 1 {
		t.Fatalf("status %+v", s)
	}
	pid := f.readPidFile(headless + ".pid")
	if s, err := proc.ReadStat(pid); err != nil || s.State != 'Z' || !s.Exiting || s.Dead() {
		t.Fatalf("%+v, %v: want a process whose main thread has exited", s, err)
	}
	if err := f.conn.Do(client.Kill(id)); err != nil {
		t.Fatal(err)
	}
	f.waitEvent(protocol.EventEmptied, id)
	if alive(pid) {
		t.Error("the orphan is still alive")
	}
}

// TestOrphanExit checks that the shim sends a notification when a remaining descendant
// exits.
func TestOrphanExit(t *testing.T) {
	f := start(t)
	id := f.spawn("p", daemonScript("while [ ! -e go ]; do sleep 0.01; done")+"exit 0")
	if s := f.waitEnded(id); s.Orphans == 0 {
		t.Fatalf("status %+v", s)
	}
	if err := os.WriteFile(filepath.Join(f.dir.Sandbox(), "go"), nil, 0o644); err != nil {
		t.Fatal(err)
	}
	f.waitEvent(protocol.EventEmptied, id)
	if s := f.status(id); s.Orphans != 0 {
		t.Errorf("status %+v", s)
	}
}

// TestUnmarkedOrphan checks that a process that has cleared its environment belongs only to the
// task.
func TestUnmarkedOrphan(t *testing.T) {
	f := start(t)
	id := f.spawn("p", "env -i setsid sh -c 'echo $$ > orphan.new; mv orphan.new orphan; exec sleep 1000' & while [ ! -e orphan ]; do sleep 0.01; done")
	f.waitEnded(id)
	if g, err := f.conn.List(); err != nil || g.Orphans != 1 {
		t.Errorf("list %+v, %v", g, err)
	}
	if err := f.conn.End(); err == nil || !strings.Contains(err.Error(), "still has live processes") {
		t.Errorf("end: %v", err)
	}
	if err := f.conn.Do(client.Clear()); err != nil {
		t.Fatal(err)
	}
	f.waitEvent(protocol.EventCleared, task.RunID{})
	if alive(f.readPidFile("orphan")) {
		t.Error("the orphan is still alive")
	}
}

// TestManyExits checks that no exit is lost among many.
func TestManyExits(t *testing.T) {
	needs.AnyUser(t)
	needs.Time(t)
	n := soak.Times(t, 200)
	f := start(t, withBinary(t))
	for i := range n {
		if err := f.trySpawn(run("p", i), "", withArgs("/bin/sh", "-c", fmt.Sprintf("exit %d", i%100))); err != nil {
			t.Fatal(err)
		}
	}
	for i := range n {
		if s := f.waitEnded(run("p", i)); s.Exit != i%100 {
			t.Errorf("run %d: status %+v", i, s)
		}
	}
}
