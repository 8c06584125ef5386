package cgroup

import (
	"errors"
	"fmt"
	"os"
	"path"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/dewarhq/dewar/test/support/needs"
	"github.com/dewarhq/dewar/test/support/soak"
	"github.com/dewarhq/dewar/test/support/wait"
)

// Kill returns nil only when no process is left, whatever is running in the cgroup.
func TestKill(t *testing.T) {
	needs.Repeat(t, needs.InViews|needs.InOtherGuests)
	for _, what := range []string{"sleep", "family 100", "daemon", "stubborn", "stopped", "vfork", "bomb", "burrow"} {
		name, _, _ := strings.Cut(what, " ")
		t.Run(name, func(t *testing.T) {
			tr := newTestTree(t)
			for range soak.Times(t, 3) {
				checkKill(t, tr, what)
			}
		})
	}
}

// Before Linux 5.14 there is no cgroup.kill.
func TestKillWithoutCgroupKill(t *testing.T) {
	needs.Repeat(t, needs.InViews|needs.InOtherGuests)
	for _, what := range []string{"bomb", "stopped", "family 50"} {
		name, _, _ := strings.Cut(what, " ")
		t.Run(name, func(t *testing.T) {
			g := newTestTree(t).Process("web")
			createForPayload(t, g, what)
			payload := startPayload(t, g, what)
			for _, f := range []freezer{g.freezer(), {}} { // the second finds no process
				s, err := newWaiter(timeoutContext(t, time.Minute))
				if err != nil {
					t.Fatal(err)
				}
				err = s.killListed(g.Procs, f)
				if dir := g.unified(); err == nil && dir != "" { // a process that exits is no longer listed, but exists for a moment
					_, err = s.waitForState(dir, func(now eventState) bool { return !now.populated }, 0)
				}
				if err := errors.Join(err, s.close()); err != nil {
					t.Fatal(err)
				}
			}
			if populated, err := g.Populated(); populated || err != nil {
				t.Errorf("populated: %v, %v", populated, err)
			}
			payload.waitKilled(t)
			if err := g.Remove(timeoutContext(t, time.Minute)); err != nil {
				t.Fatal(err)
			}
		})
	}
}

// createForPayload creates g. It limits a fork bomb, or skips the test if it cannot: the bomb would
// take all of the host's PIDs.
func createForPayload(t *testing.T, g Group, what string) {
	t.Helper()
	if err := g.Create(); err != nil {
		t.Fatal(err)
	}
	if what == "bomb" {
		needController(t, "pids")
		mustLimit(t, g, Limits{Pids: 300})
	}
}

// A dying process with very little CPU time is not frozen repeatedly.
func TestKillThrottled(t *testing.T) {
	needs.Repeat(t, needs.InViews|needs.InOtherGuests)
	if c := testHost(t).Controllers["cpu"]; !c.Usable {
		t.Skip("needs: the controller cpu: " + c.Reason)
	}
	g := newTestTree(t).Process("web")
	if err := g.Create(); err != nil {
		t.Fatal(err)
	}
	payload := startPayload(t, g, "family 100")
	if _, err := g.Limit(Limits{CPUHard: 0.01}); err != nil {
		t.Fatal(err)
	}
	f := g.freezer()
	writes := countWrites(t, f.file)
	lifted := make(chan error)
	time.AfterFunc(6*killRetryInterval/5, func() {
		_, err := g.Limit(Limits{})
		lifted <- err
	})
	s, err := newWaiter(timeoutContext(t, time.Minute))
	if err != nil {
		t.Fatal(err)
	}
	if err := errors.Join(s.killListed(g.Procs, f), s.close(), <-lifted); err != nil {
		t.Fatal(err)
	}
	payload.waitKilled(t)
	if n := writes(); n != 2 {
		t.Errorf("%s was written to %d times, not twice", f.file, n)
	}
}

// A process that is reaped while cgroup.procs is read is listed as 0, and causes no second freeze.
func TestKillIgnoresReapedProcess(t *testing.T) {
	g := newTestTree(t).Process("web")
	if err := g.Create(); err != nil {
		t.Fatal(err)
	}
	payload := startPayload(t, g, "sleep")
	f := g.freezer()
	writes := countWrites(t, f.file)
	staleReads := 3
	list := func() ([]int, error) {
		pids, err := g.Procs()
		if len(pids) == 0 && staleReads > 0 {
			staleReads--
			pids = []int{0}
		}
		return pids, err
	}
	w, err := newWaiter(timeoutContext(t, time.Minute))
	if err != nil {
		t.Fatal(err)
	}
	if err := errors.Join(w.killListed(list, f), w.close()); err != nil {
		t.Fatal(err)
	}
	payload.waitKilled(t)
	if n := writes(); n != 2 {
		t.Errorf("%s was written to %d times, not twice", f.file, n)
	}
}

// countWrites returns a function that counts the writes to a file since now.
func countWrites(t *testing.T, file string) func() int {
	t.Helper()
	fd, err := unix.InotifyInit1(unix.IN_CLOEXEC | unix.IN_NONBLOCK)
	if err != nil {
		t.Fatal(err)
	}
	watched := os.NewFile(uintptr(fd), "inotify")
	t.Cleanup(func() { mustClose(t, watched) })
	// Equal events in a row are merged, so two kinds are requested for each write.
	if _, err := unix.InotifyAddWatch(fd, file, unix.IN_MODIFY|unix.IN_CLOSE_WRITE); err != nil {
		t.Fatal(err)
	}
	return func() int {
		events := make([]byte, 64<<10)
		n, err := unix.Read(fd, events)
		if err != nil {
			t.Fatal(err)
		}
		return n / unix.SizeofInotifyEvent / 2
	}
}

// Kill scales to a thousand processes, or ten thousand in a soak run.
func TestKillThousands(t *testing.T) {
	needs.Repeat(t, needs.InViews|needs.InOtherGuests)
	n := min(soak.Times(t, 1000), 10_000)
	tr := newTestTree(t)
	g := tr.Process("web")
	if err := g.Create(); err != nil {
		t.Fatal(err)
	}
	s := startPayload(t, g, fmt.Sprintf("family %d", n))
	if all, err := g.Procs(); err != nil || len(all) != n+1 {
		t.Errorf("%d processes, %v", len(all), err)
	}
	if err := g.Kill(timeoutContext(t, 5*time.Minute)); err != nil {
		t.Fatal(err)
	}
	if all, err := g.Procs(); err != nil || len(all) != 0 {
		t.Errorf("%d processes, %v", len(all), err)
	}
	s.waitKilled(t)
}

func checkKill(t *testing.T, tr *Tree, what string) {
	t.Helper()
	g := tr.Process("web")
	createForPayload(t, g, what)
	if what == "burrow" {
		what += " " + strings.Join(g.existingDirs(), " ")
	}
	s := startPayload(t, g, what)
	if populated, err := g.Populated(); !populated || err != nil {
		t.Errorf("populated: %v, %v", populated, err)
	}
	if err := g.Kill(timeoutContext(t, time.Minute)); err != nil {
		t.Fatal(err)
	}
	// The pipe is closed everywhere: all processes that had it open were in the group.
	if err := s.out.SetReadDeadline(time.Now().Add(10 * time.Second)); err != nil {
		t.Fatal(err)
	}
	for one := make([]byte, 64); ; {
		if _, err := s.out.Read(one); errors.Is(err, os.ErrDeadlineExceeded) {
			t.Error("a process survived")
			break
		} else if err != nil {
			break
		}
	}
	if left, err := g.Procs(); len(left) > 0 || err != nil {
		t.Errorf("left: %v, %v", left, err)
	}
	s.waitKilled(t)
	if err := g.Remove(timeoutContext(t, time.Minute)); err != nil {
		t.Error(err)
	}
}

// A run can start in a cgroup that was killed, although some kernels kill processes cloned into
// one.
func TestStartInKilledCgroup(t *testing.T) {
	tr := newTestTree(t)
	for _, g := range []Group{tr.Process("web"), tr.Checks(), tr.Check("alive?")} {
		for range 3 {
			if err := g.Create(); err != nil {
				t.Fatal(err)
			}
			s := startPayload(t, g, "sleep")
			if err := g.Create(); err != nil { // it has a live process
				t.Fatal(err)
			}
			if left, err := g.Procs(); err != nil || len(left) != 1 {
				t.Errorf("%s: got %v, %v; want one process", g, left, err)
			}
			if err := g.Kill(timeoutContext(t, time.Minute)); err != nil {
				t.Fatal(err)
			}
			s.waitKilled(t)
		}
	}
}

// A process that is frozen by a group that Kill does not thaw does not die, like one in
// uninterruptible sleep. The error names it, and it is killed once it is thawed.
func TestKillReportsSurvivors(t *testing.T) {
	needs.Repeat(t, needs.InViews|needs.InOtherGuests)
	tr := newTestTree(t)
	g := tr.Process("web")
	if err := g.Create(); err != nil {
		t.Fatal(err)
	}
	s := startPayload(t, g, "sleep")
	f := freezeExternally(t, s.Process.Pid)
	if err := writeFile(f.file, f.on); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := f.thaw(); err != nil {
			t.Error(err)
		}
	})
	wait.Until(t, "the process to freeze", func() bool {
		state, err := readFile(f.file)
		return err == nil && state == f.on
	})
	start := time.Now()
	err := g.Kill(timeoutContext(t, 300*time.Millisecond))
	if elapsed := time.Since(start); elapsed > 30*time.Second {
		t.Errorf("Kill took %v", elapsed)
	}
	var stillRunning *StillRunningError
	if !errors.As(err, &stillRunning) {
		t.Fatalf("Kill: %v", err)
	}
	if len(stillRunning.Procs) != 1 {
		t.Fatalf("survivors = %+v, want one", stillRunning.Procs)
	}
	one := stillRunning.Procs[0]
	if one.Pid != s.Process.Pid {
		t.Errorf("Pid = %v, want %v", one.Pid, s.Process.Pid)
	}
	if one.Command != "/proc/self/exe" {
		t.Errorf(`Command = %q, want "/proc/self/exe"`, one.Command)
	}
	if !strings.HasSuffix(one.Group, "/task/p-web") {
		t.Errorf(`Group = %q, want suffix "/task/p-web"`, one.Group)
	}
	if one.State != "D" || one.Wchan == "" {
		t.Errorf("frozen process: got state %q and wait channel %q", one.State, one.Wchan)
	}
	t.Log(err)
	if err := f.thaw(); err != nil {
		t.Fatal(err)
	}
	if err := g.Kill(timeoutContext(t, time.Minute)); err != nil {
		t.Fatal(err)
	}
	s.waitKilled(t)
}

// freezeExternally puts a process into a v1 freezer cgroup outside its task, and returns that
// freezer.
func freezeExternally(t *testing.T, pid int) freezer {
	t.Helper()
	dir, ok := testHost(t).Own["freezer"]
	if !ok {
		t.Skip("needs: a v1 freezer, because processes frozen by v2 can be killed")
	}
	at := path.Join(dir, "dewar-ice-"+strconv.Itoa(os.Getpid()))
	if err := makeDir(at); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { wait.RemoveCgroup(t, at) })
	if err := writeFile(at+"/cgroup.procs", strconv.Itoa(pid)); err != nil {
		t.Fatal(err)
	}
	return freezer{file: at + "/freezer.state", on: "FROZEN", off: "THAWED"}
}

func TestSignalReachesEachOnce(t *testing.T) {
	tr := newTestTree(t)
	g := tr.Process("web")
	if err := g.Create(); err != nil {
		t.Fatal(err)
	}
	s := startPayload(t, g, "family 20")
	before, err := g.Procs()
	if err != nil || len(before) != 21 {
		t.Fatalf("%d processes, %v", len(before), err)
	}
	if err := g.Signal(syscall.SIGSTOP); err != nil {
		t.Fatal(err)
	}
	for _, pid := range before {
		wait.Until(t, fmt.Sprintf("process %d to stop", pid), func() bool { return stateOf(pid) == "T" })
	}
	if err := g.Kill(timeoutContext(t, time.Minute)); err != nil {
		t.Fatal(err)
	}
	s.waitKilled(t)
}

func TestFreeze(t *testing.T) {
	needs.Repeat(t, needs.InOtherGuests)
	tr := newTestTree(t)
	g := tr.Process("web")
	if err := g.Create(); err != nil {
		t.Fatal(err)
	}
	s := startPayload(t, g, "spin")
	if err := tr.Task().Freeze(timeoutContext(t, 10*time.Second)); err != nil {
		t.Fatal(err)
	}
	for _, frozen := range []Group{tr.Task(), g} {
		if ok, err := frozen.Frozen(); !ok || err != nil {
			t.Errorf("%s frozen: %v, %v", frozen, ok, err)
		}
	}
	if err := tr.Task().Thaw(); err != nil {
		t.Fatal(err)
	}
	if ok, err := g.Frozen(); ok || err != nil {
		t.Errorf("frozen: %v, %v", ok, err)
	}
	if err := g.Freeze(timeoutContext(t, 10*time.Second)); err != nil {
		t.Fatal(err)
	}
	if err := tr.Task().Kill(timeoutContext(t, time.Minute)); err != nil { // includes frozen descendants
		t.Fatal(err)
	}
	s.waitKilled(t)
}
