package leader

import (
	"time"

	"github.com/dewarhq/dewar/scheduler/timing"
)

// The leader has two kinds of times. Those from the State have only a wall-clock reading. Those that derive
// from an argument now also have a monotonic reading, which package time uses only if both operands have one.
//
// Either kind compares correctly with the current time. But after the wall clock has stepped, the wall-clock
// reading of an earlier now is wrong by the step, and so is its comparison with a time from the State. A deadline
// in five minutes could then seem earlier than one in three seconds, and the leader would sleep through the
// latter. So rebase a time before you compare it with one that may be of the other kind.

// rebase returns t with both readings, at the same distance from now. A zero t stays zero.
func rebase(now, t time.Time) time.Time {
	if t.IsZero() {
		return t
	}
	return now.Add(t.Sub(now))
}

// nextDeadline is FirstDeadline for times of either kind. The result is rebased.
func nextDeadline(now, a, b time.Time) time.Time {
	return timing.FirstDeadline(rebase(now, a), rebase(now, b))
}

// timeoutStart returns from when a timeout counts that began at a stored time which State.rewind does not
// correct. The timeout starts over with each session, and if the clock is set back to before that time.
func (l *Leader) timeoutStart(stored time.Time) time.Time {
	if stored.After(l.state.Now) {
		return timing.Later(l.rewoundAt, l.subscribedAt)
	}
	return timing.Later(stored, l.subscribedAt)
}
