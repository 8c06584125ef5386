package watch

import (
	"hash/fnv"
	"time"

	"github.com/dewarhq/dewar/healthcheck/judge"
	"github.com/dewarhq/dewar/task"
)

// intervalOffset returns the offset within its interval at which a check is probed, relative to
// the boot clock at the time when the check is added.
func intervalOffset(task string, c Spec) time.Duration {
	h := fnv.New64a()
	for _, name := range []string{task, c.Process, c.Check} {
		h.Write([]byte(name)) // never fails
		h.Write([]byte{0})
	}
	return time.Duration(mix(h.Sum64()) % uint64(max(1, c.Interval)))
}

// mix makes each bit depend on all others, because names that differ only in their last letter
// have similar FNV hashes.
func mix(x uint64) uint64 {
	x ^= x >> 33
	x *= 0xff51afd7ed558ccd
	x ^= x >> 33
	x *= 0xc4ceb9fe1a85ec53
	return x ^ x>>33
}

// nextDue returns when the check is due after an attempt that has just finished, and the number
// of attempts that are skipped because less than half of their interval remains.
//
// After a success, the check shifts toward its own offset, so that tasks that started together are
// not probed together. After a failure it does not, so that the times in task.Detection hold.
func (s *schedule) nextDue(now time.Time, o judge.Outcome) (due time.Time, missed int) {
	due = s.due.Add(s.Interval)
	if o == judge.OK {
		off := (s.anchor.Sub(due)%s.Interval + s.Interval) % s.Interval
		due = due.Add(min(off, s.Interval/task.JitterDivisor))
	}
	if late := now.Sub(due) - s.Interval/2; late > 0 {
		missed = int((late-1)/s.Interval) + 1
		due = due.Add(time.Duration(missed) * s.Interval)
	}
	return due, missed
}

// paceWindow is the period within which at most three times the mean number of attempts may
// start.
const paceWindow = 10 * time.Millisecond

// pacer prevents many checks from being probed at the same moment.
type pacer struct {
	mean         float64     // mean number of attempts per window
	starts       []time.Time // start times within the last window
	nextFirst    time.Time   // when the next first attempt may be due
	blockedUntil time.Time   // no attempt starts before this time; zero: no limit
}

func (p *pacer) add(interval time.Duration)    { p.mean += float64(paceWindow) / float64(interval) }
func (p *pacer) remove(interval time.Duration) { p.mean -= float64(paceWindow) / float64(interval) }

// coalesce returns the time at which to handle a check that is due at the given time. With many
// checks, it rounds up so that one wakeup handles several: a wakeup costs as much as a probe.
func (p *pacer) coalesce(at time.Time) time.Time {
	const minMean, grain = 2, paceWindow / 2
	if p.mean < minMean {
		return at
	}
	return at.Add(grain - time.Duration(at.UnixNano())%grain) // Truncate would drop the monotonic clock
}

// reserveFirst returns when a new check's first attempt is due: now, unless many were just
// added.
func (p *pacer) reserveFirst(now time.Time) time.Time {
	const minPerWindow = 2
	at := later(now, p.nextFirst)
	p.nextFirst = at.Add(time.Duration(float64(paceWindow) / max(minPerWindow, 2*p.mean)))
	return at
}

// allow reports whether another attempt may start now, and counts it if so. Otherwise it sets
// blockedUntil.
func (p *pacer) allow(now time.Time) bool {
	const minLimit = 4
	n := 0
	for n < len(p.starts) && now.Sub(p.starts[n]) >= paceWindow {
		n++
	}
	p.starts = append(p.starts[:0], p.starts[n:]...)
	limit := max(minLimit, int(3*p.mean))
	if len(p.starts) >= limit {
		p.blockedUntil = p.starts[len(p.starts)-limit].Add(paceWindow)
		return false
	}
	p.starts = append(p.starts, now)
	return true
}

func later(a, b time.Time) time.Time {
	if a.After(b) {
		return a
	}
	return b
}
