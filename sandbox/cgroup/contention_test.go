package cgroup

import (
	"runtime"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"
)

// A CPU quota of the task is counted as strain of the leaf that uses it up, and only then.
func TestPressure(t *testing.T) {
	needController(t, "cpu")
	tr := tree(t)
	leaf := tr.Process("web")
	if err := leaf.Make(); err != nil {
		t.Fatal(err)
	}
	limited(t, tr.Task(), Limits{CPUHard: 0.05})
	strain := func() Contention {
		s, err := leaf.Contention()
		if err != nil {
			t.Fatal(err)
		}
		return s
	}
	start(t, leaf, "sleep")
	was := strain()
	if s, err := tr.Process("nobody's").Contention(); err != nil || s.Throttled < was.Throttled || s.Throttled > strain().Throttled {
		t.Errorf("a group that is not there: %+v, %v; the leaf before %+v", s, err, was)
	}
	for end := time.Now().Add(20 * time.Second); ; { // starting used some of it, too
		before := strain()
		time.Sleep(300 * time.Millisecond)
		idle := strain().Since(before)
		if idle.Throttled == 0 {
			break
		}
		if time.Now().After(end) {
			t.Fatalf("who sleeps is throttled: %+v", idle)
		}
	}
	was = strain()
	start(t, leaf, "spin 1")
	for end := time.Now().Add(20 * time.Second); strain().Since(was).Throttled < 3; time.Sleep(20 * time.Millisecond) {
		if time.Now().After(end) {
			t.Fatalf("who spins at a twentieth of a processor: %+v", strain().Since(was))
		}
	}
}

// Without any quota, a group is also delayed by processes that use its CPUs.
func TestPressureOfOthers(t *testing.T) {
	tr := tree(t)
	web, other := tr.Process("web"), tr.Process("other")
	if web.unified() == "" {
		t.Skip("needs: v2 groups, which alone know of pressure")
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
		if err := g.Make(); err != nil {
			t.Fatal(err)
		}
		start(t, g, "spin")
	}
	was, err := web.Contention()
	for end := time.Now().Add(time.Minute); err == nil; time.Sleep(50 * time.Millisecond) {
		var s Contention
		s, err = web.Contention()
		if why := s.Since(was).Starvation(400 * time.Millisecond); strings.HasPrefix(why, "it waited for a processor") {
			return
		}
		if time.Now().After(end) {
			t.Fatalf("two on one processor: %+v", s.Since(was))
		}
	}
	t.Fatal(err)
}

func TestExcuse(t *testing.T) {
	for _, c := range []struct {
		suffered Contention
		want     string
	}{
		{Contention{}, ""},
		{Contention{Queued: 250e6, Stalled: 250e6, Machine: 250e6}, ""},
		{Contention{Throttled: 2}, "a quota of processor time was used up meanwhile, 2 times"},
		{Contention{Queued: 251e6}, "it waited for a processor meanwhile, for 251ms"},
		{Contention{Stalled: 251e6}, "all processes of its group waited for memory meanwhile, for 251ms"},
		{Contention{Machine: 251e6}, "all processes of this machine waited for memory meanwhile, for 251ms"},
	} {
		if got := c.suffered.Starvation(time.Second); got != c.want {
			t.Errorf("%+v: %q, want %q", c.suffered, got, c.want)
		}
	}
}

func TestStalled(t *testing.T) {
	for text, want := range map[string]time.Duration{
		"some avg10=0.00 avg60=0.00 avg300=0.00 total=99\nfull avg10=1.00 avg60=0.00 avg300=0.00 total=12345678\n": 12345678 * time.Microsecond,
		"some avg10=0.00 avg60=0.00 avg300=0.00 total=99\n":                                                        0,
		"": 0,
	} {
		if got := allStalled([]byte(text)); got != want {
			t.Errorf("%q: %v, want %v", text, got, want)
		}
	}
	if _, err := stalled("/proc/pressure/memory"); err != nil {
		t.Error(err)
	}
}
