package watch

import "time"

// firstExtraGap is the delay before the first extra probe. It doubles after each one.
const firstExtraGap = 100 * time.Millisecond

// planNext sets wakeAt after a probe has returned: for an extra probe if the check has never
// passed and there is time for one, and otherwise for the next attempt.
//
// Extra probes notice a fast start early, and their failures are ignored. If one passes a startup
// check, the other checks begin at once, but their failures count only from when the regular
// attempt was due.
func (s *schedule) planNext(now time.Time, passed bool) {
	if passed || s.extraGap >= s.Interval {
		s.extraGap = 0
	}
	extra := now.Add(s.extraGap)
	s.nextIsExtra = s.extraGap > 0 && s.due.Sub(extra) >= min(s.extraGap, s.Timeout)
	if !s.nextIsExtra {
		s.wakeAt = later(s.due, now)
		return
	}
	s.wakeAt = extra
	s.extraGap *= 2
}
