package healthcheck

import "time"

// Heartbeat computes the age of the latest heartbeat. It counts only time during which a
// heartbeat could have been sent: a pause, a host suspend or a clock change does not make a
// heartbeat older.
//
// Until the first heartbeat of a run, such as WATCHDOG=1, the age counts from the run's start.
type Heartbeat struct {
	Floor time.Time // the earliest time at which a heartbeat could have been sent

	stamp int64
	since time.Time
}

// Age returns the age of the latest heartbeat. stamp is the heartbeat's timestamp, which
// identifies it, and age is its age by the clock of that timestamp. A heartbeat that the
// previous call did not see cannot be older than that call.
func (h *Heartbeat) Age(now time.Time, stamp int64, age time.Duration) time.Duration {
	if h.since.IsZero() || stamp != h.stamp {
		h.stamp, h.since = stamp, now.Add(-min(max(age, 0), now.Sub(h.Floor)))
	}
	h.Floor = now
	return now.Sub(h.since)
}
