package cgroup

import (
	"runtime"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"
)

// Exhausting the task's CPU quota counts as throttling of the leaf; sleeping does not.
func TestContentionThrottled(t *testing.T) {
	needController(t, "cpu")
	tr := newTestTree(t)
	leaf := tr.Process("web")
	if err := leaf.Create(); err != nil {
		t.Fatal(err)
	}
	mustLimit(t, tr.Task(), Limits{CPUHard: 0.05})
	contention := func() Contention {
		s, err := leaf.Contention()
		if err != nil {
			t.Fatal(err)
		}
		return s
	}
	startPayload(t, leaf, "sleep")
	baseline := contention()
	missing, err := tr.Process("nobody's").Contention()
	if err != nil {
		t.Fatalf("missing cgroup: %v", err)
	}
	if missing.Throttled < baseline.Throttled {
		t.Errorf("missing cgroup: Throttled = %v, want at least %v", missing.Throttled, baseline.Throttled)
	}
	if want := contention().Throttled; missing.Throttled > want {
		t.Errorf("missing cgroup: Throttled = %v, want at most %v", missing.Throttled, want)
	}
	for end := time.Now().Add(20 * time.Second); ; { // starting used some of it, too
		before := contention()
		time.Sleep(300 * time.Millisecond)
		idle := contention().Since(before)
		if idle.Throttled == 0 {
			break
		}
		if time.Now().After(end) {
			t.Fatalf("a sleeping process is throttled: %+v", idle)
		}
	}
	baseline = contention()
	startPayload(t, leaf, "spin 1")
	for end := time.Now().Add(20 * time.Second); contention().Since(baseline).Throttled < 3; time.Sleep(20 * time.Millisecond) {
		if time.Now().After(end) {
			t.Fatalf("a busy process limited to 0.05 CPUs is not throttled: %+v", contention().Since(baseline))
		}
	}
}

// Without a quota, a cgroup is still delayed by other processes on its CPUs.
func TestContentionQueued(t *testing.T) {
	tr := newTestTree(t)
	web, other := tr.Process("web"), tr.Process("other")
	if web.unified() == "" {
		t.Skip("needs: cgroup v2, for pressure stall information")
	}
	runtime.LockOSThread() // its CPU affinity is inherited by all processes that it starts; the thread ends with this test
	var all, one unix.CPUSet
	if err := unix.SchedGetaffinity(0, &all); err != nil {
		t.Fatal(err)
	}
	for cpu := 0; one.Count() == 0; cpu++ {
		if all.IsSet(cpu) {
			one.Set(cpu)
		}
	}
	if err := unix.SchedSetaffinity(0, &one); err != nil {
		t.Fatal(err)
	}
	for _, g := range []Group{web, other} {
		if err := g.Create(); err != nil {
			t.Fatal(err)
		}
		startPayload(t, g, "spin")
	}
	baseline, err := web.Contention()
	for end := time.Now().Add(time.Minute); err == nil; time.Sleep(50 * time.Millisecond) {
		var s Contention
		s, err = web.Contention()
		if reason := s.Since(baseline).Starvation(400 * time.Millisecond); strings.HasPrefix(reason, "the process waited") {
			return
		}
		if time.Now().After(end) {
			t.Fatalf("two processes on one CPU are not starved: %+v", s.Since(baseline))
		}
	}
	t.Fatal(err)
}

func TestStarvation(t *testing.T) {
	for _, c := range []struct {
		contention Contention
		want       string
	}{
		{Contention{}, ""},
		{Contention{Queued: 250e6, Stalled: 250e6, HostStalled: 250e6}, ""},
		{Contention{Throttled: 2}, "the CPU quota was exhausted 2 times"},
		{Contention{Queued: 251e6}, "the process waited 251ms for a CPU"},
		{Contention{Stalled: 251e6}, "all processes of the cgroup waited 251ms for memory"},
		{Contention{HostStalled: 251e6}, "all processes on the host waited 251ms for memory"},
	} {
		if got := c.contention.Starvation(time.Second); got != c.want {
			t.Errorf("%+v: %q, want %q", c.contention, got, c.want)
		}
	}
}

func TestDisplaced(t *testing.T) {
	for c, want := range map[Contention]time.Duration{
		{Queued: 900 * time.Millisecond}:                900 * time.Millisecond,
		{Queued: 900 * time.Millisecond, Throttled: 2}:  700 * time.Millisecond,
		{Queued: 900 * time.Millisecond, Throttled: 10}: 0,
	} {
		if got := c.Displaced(); got != want {
			t.Errorf("%+v: %v, want %v", c, got, want)
		}
	}
}

func TestParseFullStall(t *testing.T) {
	for text, want := range map[string]time.Duration{
		"some avg10=0.00 avg60=0.00 avg300=0.00 total=99\nfull avg10=1.00 avg60=0.00 avg300=0.00 total=12345678\n": 12345678 * time.Microsecond,
		"some avg10=0.00 avg60=0.00 avg300=0.00 total=99\n":                                                        0,
		"": 0,
	} {
		if got := parseFullStall([]byte(text)); got != want {
			t.Errorf("%q: %v, want %v", text, got, want)
		}
	}
	if _, err := readFullStall("/proc/pressure/memory"); err != nil {
		t.Error(err)
	}
}
