package cgroup

import (
	"errors"
	"fmt"
	"io/fs"
	"path"
	"time"

	"github.com/dewarhq/dewar/internal/text"
)

// Contention holds cumulative counters of what kept a cgroup's processes from running. Use
// Since to compare two readings. Counters that the kernel lacks are 0.
type Contention struct {
	Throttled   int64         // periods (usually 100 ms) in which the cgroup or an ancestor exhausted its CPU quota
	Queued      time.Duration // time in which processes were runnable but none got a CPU
	Stalled     time.Duration // time in which all processes of the cgroup waited for memory
	HostStalled time.Duration // like Stalled, for the whole host
}

// Since returns the change since an earlier reading of the same cgroup.
func (c Contention) Since(earlier Contention) Contention {
	return Contention{
		Throttled:   c.Throttled - earlier.Throttled,
		Queued:      c.Queued - earlier.Queued,
		Stalled:     c.Stalled - earlier.Stalled,
		HostStalled: c.HostStalled - earlier.HostStalled,
	}
}

// Starvation takes c as the change during span and describes why the cgroup was starved, or
// returns "" if it was not. A cgroup is starved if it exhausted a CPU quota or waited for more
// than a quarter of span.
//
// The kernel counts a throttled period only when it ends, so a span below 200 ms can miss an
// exhausted quota.
func (c Contention) Starvation(span time.Duration) string {
	threshold := span / 4
	switch {
	case c.Throttled > 0:
		return "the CPU quota was exhausted " + text.Count(int(c.Throttled), "time")
	case c.Queued > threshold:
		return fmt.Sprintf("the process waited %s for a CPU", c.Queued.Round(time.Millisecond))
	case c.Stalled > threshold:
		return fmt.Sprintf("all processes of the cgroup waited %s for memory", c.Stalled.Round(time.Millisecond))
	case c.HostStalled > threshold:
		return fmt.Sprintf("all processes on the host waited %s for memory", c.HostStalled.Round(time.Millisecond))
	}
	return ""
}

// Displaced takes c as a change and returns how long the cgroup waited for CPUs that other
// processes were using. The kernel includes the time behind an exhausted quota in Queued, so the
// throttled periods are subtracted.
func (c Contention) Displaced() time.Duration {
	return max(0, c.Queued-time.Duration(c.Throttled)*defaultPeriod*time.Microsecond)
}

// Contention reads the counters, which takes about 10 µs per ancestor. If the cgroup does not
// exist, the counters of its ancestors are used.
func (g Group) Contention() (c Contention, err error) {
	dir := g.v1("cpu")
	if dir == "" {
		dir = g.unified()
	}
	if c.Throttled, err = sumThrottledPeriods(dir); err != nil {
		return c, err
	}
	if unified := g.unified(); unified != "" {
		if c.Queued, err = readFullStall(path.Join(unified, "cpu.pressure")); err != nil { // the line "full" exists since 5.13
			return c, err
		}
		if c.Stalled, err = readFullStall(path.Join(unified, "memory.pressure")); err != nil {
			return c, err
		}
	}
	c.HostStalled, err = readFullStall("/proc/pressure/memory")
	return c, err
}

// sumThrottledPeriods adds up the throttled periods of a cgroup and its ancestors, up to the
// root of the hierarchy, which has no such file.
func sumThrottledPeriods(dir string) (sum int64, err error) {
	for found := false; dir != "" && dir != "/" && dir != "."; dir = path.Dir(dir) {
		err := withFile(path.Join(dir, "cpu.stat"), func(b []byte) {
			sum += max(0, flatValue(b, "nr_throttled"))
		})
		switch {
		case err == nil:
			found = true
		case !isRemoved(err):
			return sum, err
		case found:
			return sum, nil
		}
	}
	return sum, nil
}

// readFullStall returns the total of the "full" line of a pressure file, or 0 if there is none.
func readFullStall(file string) (total time.Duration, err error) {
	err = withFile(file, func(b []byte) { total = parseFullStall(b) })
	if isRemoved(err) || isNotSupported(err) || errors.Is(err, fs.ErrPermission) {
		return 0, nil
	}
	return total, err
}

// parseFullStall parses the total, in microseconds, of "full avg10=0.00 avg60=0.00 avg300=0.00
// total=1234".
func parseFullStall(text []byte) time.Duration {
	for len(text) > 0 {
		var row []byte
		row, text = cutLine(text)
		if kind, _ := cutWord(row); string(kind) == "full" {
			return time.Duration(max(0, parseSomeStall(row))) * time.Microsecond
		}
	}
	return 0
}
