package supervisor

import (
	"bytes"
	"net/http"
	"os"
	"os/exec"
	"strings"
	"testing"

	"github.com/dewarhq/dewar/internal/filelock"
	"github.com/dewarhq/dewar/shim/client"
	"github.com/dewarhq/dewar/supervisor/journal"
	"github.com/dewarhq/dewar/supervisor/machine"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/test/support/needs"
	"github.com/dewarhq/dewar/test/support/ports"
	"github.com/dewarhq/dewar/test/support/soak"
)

// portHolder returns a process that holds a port while it runs. The holder is a grandchild of
// the shim, which, unlike a child, does not die with the shim.
func portHolder(t *testing.T) task.Process {
	t.Helper()
	addr := ports.Address(t)
	self, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	return shellProcess("port", self+" payload port bound "+addr+" & wait")
}

func (f *fixture) killLockHolder(lock string) {
	f.Helper()
	f.kill(f.lockHolder(lock))
}

func checkNoOverlap(f *fixture, bound int) {
	f.Helper()
	if text := f.readFile("bound"); strings.Contains(text, "overlap") || strings.Count(text, "bound") != bound {
		f.Errorf("the port was bound %d times, want %d; or two runs overlapped: %q", strings.Count(text, "bound"), bound, text)
	}
	failures, lost := 0, 0
	for _, p := range f.state().Processes {
		failures += p.Failures
		for _, r := range p.History {
			if r.State == machine.RunLost {
				lost++
			}
		}
	}
	if failures != 0 || lost != min(bound-1, 20-1) {
		f.Errorf("%d failures, %d runs lost; want 0 and %d", failures, lost, bound-1)
	}
}

func (f *fixture) waitBound(times int) {
	f.Helper()
	f.waitFor("the port is bound", func() bool { return strings.Count(f.readFile("bound"), "\n") >= times })
}

// If the shim is killed, its runs' processes are killed before the runs are recorded as lost.
// They are then restarted without counting a failure.
func TestShimDies(t *testing.T) {
	needs.Time(t)
	for name, locks := range map[string]func(task.Dir) []string{
		"alone":                 func(d task.Dir) []string { return []string{d.ShimLock()} },
		"after the supervisor":  func(d task.Dir) []string { return []string{d.Lock(), d.ShimLock()} },
		"before the supervisor": func(d task.Dir) []string { return []string{d.ShimLock(), d.Lock()} },
	} {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t, taskOf(portHolder(t)))
			f.start()
			times := soak.Times(t, 3)
			soak.Record(t, "SIGKILL to the shim", times, "LOST when nothing lives, repeated without a failure and without overlap")
			for i := range times {
				f.waitBound(i + 1)
				for _, lock := range locks(f.dir) {
					f.killLockHolder(lock)
				}
				if len(locks(f.dir)) > 1 { // no supervisor may be left that would start another shim
					f.start()
				}
			}
			f.waitBound(times + 1)
			checkNoOverlap(f, times+1)
			f.request("/v1/kill", `{"grace":"5s"}`, http.StatusOK)
			if s := f.waitFinished(); s.State != machine.Killed {
				t.Errorf("the task finished as %s", s.State)
			}
		})
	}
}

// Processes and checks do not inherit the supervisor's timer slack, even through a shim that it
// has started.
func TestTimerSlackIsNotInherited(t *testing.T) {
	const report = "cat /proc/self/timerslack_ns >> "
	want, err := exec.Command("cat", "/proc/self/timerslack_ns").Output() // only root can read it from another thread
	if err != nil {
		t.Fatal(err)
	}
	f := newFixture(t, taskOf(withCheck(shellProcess("web", report+"process; exec sleep 1000"), task.Check{Shell: report + "check"})))
	f.supervisorBinary = executor()
	f.start()
	f.waitFor("the process and the check report", func() bool { return f.readFile("process") != "" && f.readFile("check") != "" })
	f.killLockHolder(f.dir.ShimLock())
	f.waitFor("the process reports again", func() bool { return strings.Count(f.readFile("process"), "\n") == 2 })
	for _, name := range []string{"process", "check"} {
		for got := range strings.Lines(f.readFile(name)) {
			if got != string(want) {
				t.Errorf("the %s has a timer slack of %q ns, want %q", name, got, want)
			}
		}
	}
}

// Processes that the shim's runs left in separate sessions are also killed.
func TestShimDiesWithDaemons(t *testing.T) {
	p := shellProcess("daemon", `setsid sleep 1000 & echo $! >> "$HOME/daemon"; exec sleep 1000`)
	f := newFixture(t, taskOf(p))
	f.start()
	f.waitFor("the process runs", func() bool { return strings.Count(f.readFile("daemon"), "\n") == 1 })
	f.killLockHolder(f.dir.ShimLock())
	f.waitForRecord("the run is lost", func(r machine.Record) bool { e, ok := r.(machine.Ended); return ok && e.State == machine.RunLost })
	pid := strings.Fields(f.readFile("daemon"))[0]
	if b, err := os.ReadFile("/proc/" + pid + "/cmdline"); err == nil && bytes.HasPrefix(b, []byte("sleep")) {
		t.Errorf("the run is lost, but its daemon %s is still running", pid)
	}
}

// After a reboot, every run is lost, including one whose status never reached the disk.
func TestReboot(t *testing.T) {
	p, q := shellProcess("web", `exec sleep 1000`), shellProcess("unsynced", `exec sleep 1000`)
	f := newFixture(t, taskOf(p, q))
	f.start()
	f.waitForRecord("both run", func(r machine.Record) bool { s, ok := r.(machine.Started); return ok && s.Process == "unsynced" })
	f.waitForRecord("both run", func(r machine.Record) bool { s, ok := r.(machine.Started); return ok && s.Process == "web" })
	web, unsynced := task.RunID{Process: "web"}, task.RunID{Process: "unsynced"}
	shimPid, supervisorPid := f.lockHolder(f.dir.ShimLock()), f.lockHolder(f.dir.Lock())
	pause(t, supervisorPid)
	f.kill(shimPid)
	f.kill(supervisorPid)
	for _, id := range []task.RunID{web, unsynced} {
		s, err := client.ReadStatus(f.dir, id)
		if err != nil {
			t.Fatal(err)
		}
		f.kill(s.Pid)
		if s.Boot = "another boot"; id == web {
			f.write(f.dir.Status(id), string(s.Append(nil)))
		} else if err := os.Remove(f.dir.Status(id)); err != nil {
			t.Fatal(err)
		}
	}
	rewriteBoot(t, f.dir, "another boot")
	f.start()
	for _, name := range []string{"web", "unsynced"} {
		f.waitForRecord(name+" is repeated", func(r machine.Record) bool {
			s, ok := r.(machine.Started)
			return ok && s.Process == name && s.Run == 1
		})
	}
	for _, p := range f.state().Processes {
		r := p.History[0]
		if r.State != machine.RunLost {
			t.Errorf("%s/0: State = %v, want %v", p.Name, r.State, machine.RunLost)
		}
		if !strings.Contains(r.Reason, "rebooted") {
			t.Errorf(`%s/0: Reason = %q, want it to contain "rebooted"`, p.Name, r.Reason)
		}
		if p.Failures != 0 {
			t.Errorf("%s: Failures = %v, want 0", p.Name, p.Failures)
		}
	}
}

// rewriteBoot gives a journal the ID of another boot.
func rewriteBoot(t testing.TB, dir task.Dir, boot string) {
	t.Helper()
	rewriteJournal(t, dir, func(r machine.Record) machine.Record {
		if attached, ok := r.(machine.Attached); ok {
			attached.BootID = boot
			return attached
		}
		return r
	})
}

// rewriteJournal replaces each record of a journal with the result of edit.
func rewriteJournal(t testing.TB, dir task.Dir, edit func(machine.Record) machine.Record) {
	t.Helper()
	var payloads [][]byte
	j, err := journal.Open(dir.Journal(), journal.Options{}, func(payload []byte) error {
		e, err := machine.Decode(bytes.Clone(payload))
		payloads = append(payloads, machine.Encode(e.Seq, e.At, edit(e.Record)))
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	if err := j.Compact(payloads...); err != nil {
		t.Fatal(err)
	}
	if err := j.Close(); err != nil {
		t.Fatal(err)
	}
}

func TestMissingShim(t *testing.T) {
	f := newFixture(t, taskOf(shellProcess("web", "true")))
	c := Config{Dir: f.dir, ShimBinary: "/nowhere/dewar-shim", SupervisorBinary: f.supervisorBinary}
	err := Run(t.Context(), c)
	if want := "start the shim of " + string(f.dir) + ": "; err == nil || !strings.HasPrefix(err.Error(), want) {
		t.Errorf("%v, want %s…", err, want)
	}
}

func TestLockIsHeld(t *testing.T) {
	t.Parallel()
	needs.Time(t)
	f := newFixture(t, taskOf(shellProcess("web", "exec sleep 1000")))
	f.start()
	f.lockHolder(f.dir.Lock())
	err := Run(t.Context(), Config{Dir: f.dir, ShimBinary: shimBinary(), SupervisorBinary: f.supervisorBinary})
	if err == nil || !strings.Contains(err.Error(), ErrLocked.Error()) {
		t.Errorf("%v, want %v", err, ErrLocked)
	}
	if _, err := filelock.Holder(f.dir.Lock()); err != nil {
		t.Error(err)
	}
}
