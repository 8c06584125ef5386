package cgroup

import (
	"errors"
	"fmt"
	"io/fs"
	"path"
	"time"
)

// Contention counts what has kept a group's processes from running since counting began. Subtract two
// values of one group to see what happened in between. Counters that the kernel does not have are
// 0.
type Contention struct {
	Throttled int64         // how often the group, or one above it, used up its CPU quota before the end of a period (usually 100 ms)
	Queued    time.Duration // time in which processes of the group wanted to run and none did, because others had the CPUs
	Stalled   time.Duration // time in which all processes of the group waited for memory
	Machine   time.Duration // the same for the whole machine
}

// Since returns the difference to an earlier Contention of the same group.
func (s Contention) Since(was Contention) Contention {
	return Contention{Throttled: s.Throttled - was.Throttled, Queued: s.Queued - was.Queued, Stalled: s.Stalled - was.Stalled, Machine: s.Machine - was.Machine}
}

// Starvation returns why a process of the group had no fair chance to do its work within span, if s is
// what happened in that time; it is empty if the process had a fair chance. The reasons are a
// used-up CPU quota, and waiting for more than a quarter of the time.
func (s Contention) Starvation(span time.Duration) string {
	most := span / 4
	switch {
	case s.Throttled > 0:
		return fmt.Sprintf("a quota of processor time was used up meanwhile, %d times", s.Throttled)
	case s.Queued > most:
		return fmt.Sprintf("it waited for a processor meanwhile, for %s", s.Queued.Round(time.Millisecond))
	case s.Stalled > most:
		return fmt.Sprintf("all processes of its group waited for memory meanwhile, for %s", s.Stalled.Round(time.Millisecond))
	case s.Machine > most:
		return fmt.Sprintf("all processes of this machine waited for memory meanwhile, for %s", s.Machine.Round(time.Millisecond))
	}
	return ""
}

// Contention reads the counters. It takes some 10 µs for each group above. For a group that does not
// exist, the counters of the groups above are used.
func (g Group) Contention() (s Contention, err error) {
	dir := g.v1("cpu")
	if dir == "" {
		dir = g.unified()
	}
	if s.Throttled, err = throttled(dir); err != nil {
		return s, err
	}
	if at := g.unified(); at != "" {
		if s.Queued, err = stalled(path.Join(at, "cpu.pressure")); err != nil { // the line "full" exists since 5.13
			return s, err
		}
		if s.Stalled, err = stalled(path.Join(at, "memory.pressure")); err != nil {
			return s, err
		}
	}
	s.Machine, err = stalled("/proc/pressure/memory")
	return s, err
}

// throttled adds up the throttled periods of a group and all groups above it, up to the root of the
// hierarchy, which has no such file.
func throttled(dir string) (sum int64, err error) {
	for found := false; dir != "" && dir != "/" && dir != "."; dir = path.Dir(dir) {
		err := withFile(path.Join(dir, "cpu.stat"), func(b []byte) {
			sum += max(0, flat(b, "nr_throttled"))
		})
		switch {
		case err == nil:
			found = true
		case !gone(err):
			return sum, err
		case found:
			return sum, nil
		}
	}
	return sum, nil
}

// stalled returns the total of the line "full" of a pressure file; 0 if there is none.
func stalled(file string) (total time.Duration, err error) {
	err = withFile(file, func(b []byte) { total = allStalled(b) })
	if gone(err) || unsupported(err) || errors.Is(err, fs.ErrPermission) {
		return 0, nil
	}
	return total, err
}

// allStalled reads the total, in microseconds, of "full avg10=0.00 avg60=0.00 avg300=0.00
// total=1234".
func allStalled(text []byte) time.Duration {
	for len(text) > 0 {
		var one []byte
		one, text = line(text)
		if kind, _ := cutWord(one); string(kind) == "full" {
			return time.Duration(max(0, waited(one))) * time.Microsecond
		}
	}
	return 0
}
