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
)

// soak returns how often a test is repeated: n times DEWAR_SOAK.
func soak(n int) int {
	if more, err := strconv.Atoi(os.Getenv("DEWAR_SOAK")); err == nil && more > 0 {
		return n * more
	}
	return n
}

// Kill returns nil only when no process is left, whatever is running in the group.
func TestKill(t *testing.T) {
	for _, what := range []string{"sleep", "family 100", "daemon", "stubborn", "stopped", "vfork", "bomb", "burrow"} {
		name, _, _ := strings.Cut(what, " ")
		t.Run(name, func(t *testing.T) {
			tr := tree(t)
			for range soak(3) {
				killed(t, tr, what)
			}
		})
	}
}

// Before Linux 5.14 there is no cgroup.kill.
func TestKillWithoutCgroupKill(t *testing.T) {
	tr := tree(t)
	g := tr.Process("web")
	for _, what := range []string{"bomb", "stopped", "family 50"} {
		if err := g.Make(); err != nil {
			t.Fatal(err)
		}
		if _, err := g.Limit(Limits{Pids: 300, Defaults: map[What]bool{Pids: true}}); err != nil {
			t.Fatal(err)
		}
		payload := start(t, g, what)
		for _, f := range []freezer{g.freezer(), {}} { // the second finds no process
			s, err := newStopper(within(t, time.Minute))
			if err != nil {
				t.Fatal(err)
			}
			err = s.killListed(g.Procs, f)
			if dir := g.unified(); err == nil && dir != "" { // a process that exits is no longer listed, but exists for a moment
				_, err = s.await(dir, func(now state) bool { return !now.populated }, 0)
			}
			if err := errors.Join(err, s.close()); err != nil {
				t.Fatal(err)
			}
		}
		if full, err := g.Populated(); full || err != nil {
			t.Errorf("populated: %v, %v", full, err)
		}
		payload.dies(t)
		if err := g.Remove(within(t, time.Minute)); err != nil {
			t.Fatal(err)
		}
	}
}

// A dying process with very little CPU time is not frozen repeatedly.
func TestKillThrottled(t *testing.T) {
	if c := host(t).Controllers["cpu"]; !c.Usable {
		t.Skip("needs: the controller cpu: " + c.Why)
	}
	g := tree(t).Process("web")
	if err := g.Make(); err != nil {
		t.Fatal(err)
	}
	payload := start(t, g, "family 100")
	if _, err := g.Limit(Limits{CPUHard: 0.01}); err != nil {
		t.Fatal(err)
	}
	f := g.freezer()
	writes := writesTo(t, f.file)
	lifted := make(chan error)
	time.AfterFunc(6*again/5, func() {
		_, err := g.Limit(Limits{})
		lifted <- err
	})
	s, err := newStopper(within(t, time.Minute))
	if err != nil {
		t.Fatal(err)
	}
	if err := errors.Join(s.killListed(g.Procs, f), s.close(), <-lifted); err != nil {
		t.Fatal(err)
	}
	payload.dies(t)
	if n := writes(); n != 2 {
		t.Errorf("%s was written to %d times, not twice", f.file, n)
	}
}

// writesTo returns a function that counts the writes to a file since now.
func writesTo(t *testing.T, file string) func() int {
	t.Helper()
	fd, err := unix.InotifyInit1(unix.IN_CLOEXEC | unix.IN_NONBLOCK)
	if err != nil {
		t.Fatal(err)
	}
	watched := os.NewFile(uintptr(fd), "inotify")
	t.Cleanup(func() { closed(t, watched) })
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

// Many processes are killed like one; soak kills ten thousand.
func TestKillThousands(t *testing.T) {
	n := 1000
	if soak(1) > 1 {
		n = 10000
	}
	tr := tree(t)
	g := tr.Process("web")
	if err := g.Make(); err != nil {
		t.Fatal(err)
	}
	s := start(t, g, fmt.Sprintf("family %d", n))
	if all, err := g.Procs(); err != nil || len(all) != n+1 {
		t.Errorf("%d processes, %v", len(all), err)
	}
	begun := time.Now()
	if err := g.Kill(within(t, time.Minute)); err != nil {
		t.Fatal(err)
	}
	if took := time.Since(begun); took > 40*time.Second { // twenty times what is stated
		t.Errorf("Kill took %v", took)
	}
	if all, err := g.Procs(); err != nil || len(all) != 0 {
		t.Errorf("%d processes, %v", len(all), err)
	}
	s.dies(t)
}

func killed(t *testing.T, tr *Tree, what string) {
	t.Helper()
	g := tr.Process("web")
	if err := g.Make(); err != nil {
		t.Fatal(err)
	}
	if _, err := g.Limit(Limits{Pids: 300, Defaults: map[What]bool{Pids: true}}); err != nil {
		t.Fatal(err)
	}
	if what == "burrow" {
		what += " " + strings.Join(g.made(), " ")
	}
	s := start(t, g, what)
	if full, err := g.Populated(); !full || err != nil {
		t.Errorf("populated: %v, %v", full, err)
	}
	if err := g.Kill(within(t, time.Minute)); err != nil {
		t.Fatal(err)
	}
	// The pipe is closed everywhere: all processes that had it open were in the group.
	if err := s.out.SetReadDeadline(time.Now().Add(10 * time.Second)); err != nil {
		t.Fatal(err)
	}
	for one := make([]byte, 64); ; {
		if _, err := s.out.Read(one); errors.Is(err, os.ErrDeadlineExceeded) {
			t.Error("a process lives")
			break
		} else if err != nil {
			break
		}
	}
	if left, err := g.Procs(); len(left) > 0 || err != nil {
		t.Errorf("left: %v, %v", left, err)
	}
	s.dies(t)
	if err := g.Remove(within(t, time.Minute)); err != nil {
		t.Error(err)
	}
}

// The next run can be started in a group that was killed, of any kind: some kernels kill what is
// cloned into such a group.
func TestStartWhereSomethingWasKilled(t *testing.T) {
	tr := tree(t)
	for _, g := range []Group{tr.Process("web"), tr.Checks(), tr.Check("alive?")} {
		for range 3 {
			if err := g.Make(); err != nil {
				t.Fatal(err)
			}
			s := start(t, g, "sleep")
			if err := g.Make(); err != nil { // it has a live process
				t.Fatal(err)
			}
			if left, err := g.Procs(); err != nil || len(left) != 1 {
				t.Errorf("%s: %v, %v", g, left, err)
			}
			if err := g.Kill(within(t, time.Minute)); err != nil {
				t.Fatal(err)
			}
			s.dies(t)
		}
	}
}

// A process that is frozen by a group that Kill does not thaw does not die, like one in
// uninterruptible sleep. The error names it, and it is killed once it is thawed.
func TestKillNamesWhoIsLeft(t *testing.T) {
	tr := tree(t)
	g := tr.Process("web")
	if err := g.Make(); err != nil {
		t.Fatal(err)
	}
	s := start(t, g, "sleep")
	f := iceFor(t, s.Process.Pid)
	if err := writeFile(f.file, f.on); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := f.thaw(); err != nil {
			t.Error(err)
		}
	})
	begun := time.Now()
	err := g.Kill(within(t, 300*time.Millisecond))
	if took := time.Since(begun); took > 5*time.Second {
		t.Errorf("Kill took %v", took)
	}
	var alive *StillRunningError
	if !errors.As(err, &alive) {
		t.Fatalf("Kill: %v", err)
	}
	one := alive.Procs[0]
	if len(alive.Procs) != 1 || one.Pid != s.Process.Pid || one.Command != "/proc/self/exe" || !strings.HasSuffix(one.Group, "/task/p-web") {
		t.Errorf("alive: %+v", alive)
	}
	if one.State != "D" || one.Wchan == "" {
		t.Errorf("state and wait channel of what is frozen: %q, %q", one.State, one.Wchan)
	}
	t.Log(err)
	if err := f.thaw(); err != nil {
		t.Fatal(err)
	}
	if err := g.Kill(within(t, time.Minute)); err != nil {
		t.Fatal(err)
	}
	s.dies(t)
}

// iceFor freezes a process from outside of its task: with v1's freezer if the task is contained in
// another hierarchy, else in a group above.
func iceFor(t *testing.T, pid int) freezer {
	t.Helper()
	dir, ok := host(t).Own["freezer"]
	if !ok {
		t.Skip("needs: a freezer of v1: what v2 has frozen can be killed")
	}
	at := path.Join(dir, "dewar-ice-"+strconv.Itoa(os.Getpid()))
	if err := makeDir(at); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := syscall.Rmdir(at); err != nil {
			t.Error(err)
		}
	})
	if err := writeFile(at+"/cgroup.procs", strconv.Itoa(pid)); err != nil {
		t.Fatal(err)
	}
	return freezer{file: at + "/freezer.state", on: "FROZEN", off: "THAWED"}
}

func TestSignalReachesEachOnce(t *testing.T) {
	tr := tree(t)
	g := tr.Process("web")
	if err := g.Make(); err != nil {
		t.Fatal(err)
	}
	s := start(t, g, "family 20")
	before, err := g.Procs()
	if err != nil || len(before) != 21 {
		t.Fatalf("%d processes, %v", len(before), err)
	}
	if err := g.Signal(syscall.SIGSTOP); err != nil {
		t.Fatal(err)
	}
	for _, pid := range before {
		for end := time.Now().Add(10 * time.Second); stateOf(pid) != "T"; {
			if time.Now().After(end) {
				t.Fatalf("%d is %s, not stopped", pid, stateOf(pid))
			}
		}
	}
	if err := g.Kill(within(t, time.Minute)); err != nil {
		t.Fatal(err)
	}
	s.dies(t)
}

func TestFreeze(t *testing.T) {
	tr := tree(t)
	g := tr.Process("web")
	if err := g.Make(); err != nil {
		t.Fatal(err)
	}
	s := start(t, g, "spin")
	if err := tr.Task().Freeze(within(t, 10*time.Second)); err != nil {
		t.Fatal(err)
	}
	for _, frozen := range []Group{tr.Task(), g} {
		if is, err := frozen.Frozen(); !is || err != nil {
			t.Errorf("%s frozen: %v, %v", frozen, is, err)
		}
	}
	if err := tr.Task().Thaw(); err != nil {
		t.Fatal(err)
	}
	if is, err := g.Frozen(); is || err != nil {
		t.Errorf("frozen: %v, %v", is, err)
	}
	if err := g.Freeze(within(t, 10*time.Second)); err != nil {
		t.Fatal(err)
	}
	if err := tr.Task().Kill(within(t, time.Minute)); err != nil { // also what is frozen below
		t.Fatal(err)
	}
	s.dies(t)
}
