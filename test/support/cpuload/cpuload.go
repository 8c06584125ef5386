// Package cpuload runs busy loops that compete for one CPU, and measures the CPU time that they
// get. Tests compare loops with each other, so other load on the host does not change the result.
package cpuload

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/dewarhq/dewar/internal/proc"
	"github.com/dewarhq/dewar/test/support/needs"
	"github.com/dewarhq/dewar/test/support/wait"
)

// Loops is a set of named busy loops. They are stopped except while they are measured, so that
// they do not slow down the rest of a test.
type Loops struct {
	// Tolerance is the factor by which a measured ratio may differ from the expected one. Zero means 1.5.
	Tolerance float64

	CPU int // the CPU on which they run

	t   *testing.T
	dir string // has a file with the pid of each loop
}

// New returns an empty set.
func New(t *testing.T) *Loops {
	t.Helper()
	needs.Program(t, "taskset")
	var allowed unix.CPUSet
	if err := unix.SchedGetaffinity(0, &allowed); err != nil {
		t.Fatal(err)
	}
	l := &Loops{t: t, dir: t.TempDir()}
	for !allowed.IsSet(l.CPU) {
		l.CPU++
	}
	return l
}

// Cmdline returns the shell command of a loop. It exits after two minutes of CPU time.
func (l *Loops) Cmdline(name string) string {
	return fmt.Sprintf(`ulimit -t 120; exec taskset -c %d sh -c 'echo $$ >%s; kill -STOP $$; while :; do :; done'`, l.CPU, filepath.Join(l.dir, name))
}

// startTimeout allows for the start of several tasks in an emulated guest on a busy host.
const startTimeout = 3 * time.Minute

// pid waits until a loop has started, and returns its pid.
func (l *Loops) pid(name string) (pid int) {
	l.t.Helper()
	wait.UntilWithin(l.t, startTimeout, "loop "+name+" to start", func() bool {
		text, _ := os.ReadFile(filepath.Join(l.dir, name)) // missing or empty at first
		pid, _ = strconv.Atoi(strings.TrimSpace(string(text)))
		return pid != 0
	})
	return pid
}

// Run waits until the named loops have started, and lets them run until stop is called.
func (l *Loops) Run(names ...string) (stop func()) {
	l.t.Helper()
	var pids []int
	for _, name := range names {
		pid := l.pid(name)
		wait.Until(l.t, "loop "+name+" to be stopped", func() bool {
			s, err := proc.ReadStat(pid)
			return err == nil && s.State == 'T'
		})
		pids = append(pids, pid)
	}
	signal := func(sig unix.Signal) {
		for _, pid := range pids {
			if err := unix.Kill(pid, sig); err != nil {
				l.t.Errorf("send %v to loop %d: %v", sig, pid, err)
			}
		}
	}
	signal(unix.SIGCONT)
	return func() { signal(unix.SIGSTOP) }
}

// Used returns the CPU time of a loop so far.
func (l *Loops) Used(name string) time.Duration {
	l.t.Helper()
	stat, err := os.ReadFile(fmt.Sprintf("/proc/%d/schedstat", l.pid(name)))
	if err != nil {
		l.t.Fatalf("loop %s: %v", name, err)
	}
	nanoseconds, err := strconv.ParseInt(strings.Fields(string(stat))[0], 10, 64)
	if err != nil {
		l.t.Fatal(err)
	}
	return time.Duration(nanoseconds)
}

const (
	// In the first measurement, two loops use minSampleTime of CPU time: over 100 time slices. Each
	// further one is twice as long. That allows for a change that takes effect late, and averages out
	// the stalls of a virtual CPU, which the kernel charges to whichever loop is running.
	minSampleTime = 500 * time.Millisecond
	maxSampleTime = 16 * time.Second
	sampleTimeout = 5 * time.Minute // the loops may get only a small share of a busy host

	defaultTolerance = 1.5
)

// CheckRatio fails the test unless loop a gets about want times as much CPU time as loop b.
func (l *Loops) CheckRatio(a, b string, want float64) {
	l.t.Helper()
	stop := l.Run(a, b)
	defer stop()
	tolerance := cmp.Or(l.Tolerance, defaultTolerance)
	var got float64
	for sampleTime := minSampleTime; sampleTime <= maxSampleTime; sampleTime *= 2 {
		got = l.ratio(a, b, sampleTime)
		if got >= want/tolerance && got <= want*tolerance {
			l.t.Logf("%s got %.1f times as much CPU time as %s, want %.1f", a, got, b, want)
			return
		}
	}
	l.t.Errorf("%s got %.1f times as much CPU time as %s, want %.1f", a, got, b, want)
}

// ratio measures the CPU time of a relative to that of b, until they have used sampleTime together.
func (l *Loops) ratio(a, b string, sampleTime time.Duration) float64 {
	l.t.Helper()
	startA := l.Used(a)
	startB := l.Used(b)
	var usedA, usedB time.Duration
	wait.UntilWithin(l.t, sampleTimeout, "the loops to run", func() bool {
		usedA = l.Used(a) - startA
		usedB = l.Used(b) - startB
		return usedA+usedB >= sampleTime
	})
	return float64(usedA) / float64(max(1, usedB))
}
