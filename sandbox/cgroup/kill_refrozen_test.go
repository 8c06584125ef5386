package cgroup

import (
	"errors"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/dewarhq/dewar/test/support/needs"
)

// A supervisor that is killed while it freezes a child cgroup can complete its write after the
// killer has thawed the tree. On v1 the killed processes there then stay frozen.
func TestKillThawsCgroupFrozenAfterSIGKILL(t *testing.T) {
	needs.Repeat(t, needs.InViews|needs.InOtherGuests)
	g := newTestTree(t).Process("web")
	if err := g.Create(); err != nil {
		t.Fatal(err)
	}
	payload := startPayload(t, g, "sleep")
	if err := g.Freeze(timeoutContext(t, time.Minute)); err != nil {
		t.Fatal(err)
	}
	defer g.Thaw() // only needed for the cleanup after a failure
	pids, err := g.Procs()
	if err != nil {
		t.Fatal(err)
	}
	w, err := newWaiter(timeoutContext(t, 20*time.Second))
	if err != nil {
		t.Fatal(err)
	}
	for _, pid := range pids {
		w.recordKill(pid, kill(pid, syscall.SIGKILL))
	}
	if err := errors.Join(w.killListed(g.Procs, g.freezer()), w.close()); err != nil {
		t.Fatal(err)
	}
	payload.waitKilled(t)
}

func TestKillWithoutFreezing(t *testing.T) {
	needs.Repeat(t, needs.InViews)
	g := newTestTree(t).Process("web")
	if err := g.Create(); err != nil {
		t.Fatal(err)
	}
	payload := startPayload(t, g, "sleep")
	watch, err := unix.InotifyInit1(unix.IN_CLOEXEC | unix.IN_NONBLOCK)
	if err != nil {
		t.Fatal(err)
	}
	defer unix.Close(watch)
	if file := g.freezer().file; file != "" {
		if _, err := unix.InotifyAddWatch(watch, file, unix.IN_MODIFY); err != nil {
			t.Fatal(err)
		}
	}
	if err := g.KillWithoutFreezing(timeoutContext(t, time.Minute)); err != nil {
		t.Fatal(err)
	}
	payload.waitKilled(t)
	if n, _ := unix.Read(watch, make([]byte, 4096)); n > 0 {
		t.Error("the freezer was written to")
	}
}
