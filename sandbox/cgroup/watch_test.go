package cgroup

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/dewarhq/dewar/test/support/needs"
)

// waitForEvent waits for one event and ignores others.
func waitForEvent(t *testing.T, w *Watcher, want Event) {
	t.Helper()
	limit := time.After(time.Minute)
	for {
		select {
		case got := <-w.Events():
			if got == want {
				return
			}
		case <-limit:
			t.Fatalf("no %s event for %s", want.Kind, want.Group)
		}
	}
}

func startWatcher(t *testing.T) *Watcher {
	t.Helper()
	ctx, cancel := context.WithCancel(context.Background())
	w, err := Watch(ctx)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		cancel()
		if err := w.Wait(); err != nil {
			t.Error(err)
		}
		if _, open := <-w.Events(); open {
			t.Error("the channel is open after the end")
		}
		if err := w.Forget(Group{}); err == nil {
			t.Error("Forget succeeded on a stopped watcher")
		}
	})
	return w
}

// An OOM kill causes an event. The counts identify the limit that was hit and the leaf that
// leaked, not its sibling.
func TestOOM(t *testing.T) {
	needs.Repeat(t, needs.InOtherGuests)
	needController(t, "memory")
	for _, level := range []string{"leaf", "task"} {
		t.Run(level, func(t *testing.T) {
			tr := newTestTree(t)
			leak, sibling := tr.Process("leak"), tr.Process("sound")
			for _, g := range []Group{leak, sibling} {
				if err := g.Create(); err != nil {
					t.Fatal(err)
				}
			}
			limitedGroup := leak
			if level == "task" {
				limitedGroup = tr.Task()
			}
			none := int64(0)
			mustLimit(t, limitedGroup, Limits{RAM: 32 << 20, Swap: &none, Defaults: map[Resource]bool{Swap: true}})
			w := startWatcher(t)
			if err := w.OOM(leak); err != nil {
				t.Fatal(err)
			}
			other := startPayload(t, sibling, "sleep")
			s := spawnPayload(t, leak, "eat 134217728")
			waitForEvent(t, w, Event{leak, OOM})
			s.waitKilled(t)
			for g, want := range map[Group]int64{leak: 1, sibling: 0} {
				if got, err := g.OOM(); err != nil || got.Kills != want {
					t.Errorf("%s: got %+v, %v; want %d kills", g, got, err, want)
				}
			}
			got, err := limitedGroup.OOM()
			if err != nil {
				t.Fatalf("read the OOM counts of the limited cgroup: %v", err)
			}
			if got.Hits < 1 {
				t.Errorf("Hits = %v, want at least 1", got.Hits)
			}
			if got.Limit != 32<<20 {
				t.Errorf("Limit = %v, want %v", got.Limit, 32<<20)
			}
			if got.Peak < 30<<20 && got.Peak != -1 {
				t.Errorf("Peak = %d, want at least 30 MB, or -1 for unknown", got.Peak)
			}
			if err := tr.Task().Kill(timeoutContext(t, time.Minute)); err != nil {
				t.Fatal(err)
			}
			other.waitKilled(t)
		})
	}
}

func TestEmptyEvent(t *testing.T) {
	tr := newTestTree(t)
	g := tr.Process("web")
	if err := g.Create(); err != nil {
		t.Fatal(err)
	}
	w := startWatcher(t)
	err := w.Empty(g)
	if g.unified() == "" {
		if !errors.Is(err, errors.ErrUnsupported) {
			t.Errorf("v1: got %v, want ErrUnsupported", err)
		}
		return
	}
	if err != nil {
		t.Fatal(err)
	}
	s := startPayload(t, g, "daemon")
	waitForEvent(t, w, Event{g, Empty})
	if populated, err := g.Populated(); err != nil || !populated {
		t.Errorf("populated: %v, %v", populated, err)
	}
	if err := g.Kill(timeoutContext(t, time.Minute)); err != nil {
		t.Fatal(err)
	}
	waitForEvent(t, w, Event{g, Empty})
	s.waitKilled(t)
	if err := w.Forget(g); err != nil {
		t.Error(err)
	}
}

func TestPressureEvent(t *testing.T) {
	tr := newTestTree(t)
	g := tr.Process("web")
	if err := g.Create(); err != nil {
		t.Fatal(err)
	}
	w := startWatcher(t)
	err := w.Pressure(g, Trigger{Kind: CPUPressure, Stall: 50 * time.Millisecond, Window: 500 * time.Millisecond})
	if errors.Is(err, errors.ErrUnsupported) && g.unified() == "" {
		return
	}
	if err != nil {
		t.Skipf("needs: pressure stall information for cgroups: %v", err)
	}
	var all []payloadProc
	for range 6 { // more than there are CPUs, or there is no pressure
		all = append(all, startPayload(t, g, "spin"))
	}
	waitForEvent(t, w, Event{g, CPUPressure})
	u, err := g.Usage()
	if err != nil {
		t.Fatalf("Usage: %v", err)
	}
	if u.CPU <= 0 {
		t.Errorf("CPU = %v, want more than 0", u.CPU)
	}
	if u.PressureCPU.Some < 0 {
		t.Errorf("PressureCPU.Some = %v, want at least 0", u.PressureCPU.Some)
	}
	if err := g.Kill(timeoutContext(t, time.Minute)); err != nil {
		t.Fatal(err)
	}
	for _, s := range all {
		s.waitKilled(t)
	}
	if err := w.Pressure(g, Trigger{Kind: "heat"}); err == nil || !strings.Contains(err.Error(), "heat") {
		t.Errorf("an unknown kind: %v", err)
	}
}
