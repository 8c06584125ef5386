package cron

import "time"

const (
	// maxDSTShift is the largest clock change that is treated as daylight saving. After a
	// larger one, skipped times are not due and repeated times are due again.
	maxDSTShift = 3 * time.Hour

	// searchHorizon bounds the search. February 29 can take 40 years to fall on a Sunday.
	searchHorizon = 50 * 366 * 24 * time.Hour
)

// Next returns the first due time later than after, in the schedule's time zone, or the zero
// time if there is none.
func (s *Schedule) Next(after time.Time) time.Time {
	now := after.In(s.zone)
	limit := now.Add(searchHorizon)
	start, _ := now.ZoneBounds()
	end := periodEnd(now)
	from := now.Add(utcOffset(now)).UTC().Truncate(time.Minute).Add(time.Minute)
	if !start.IsZero() {
		if earliest := s.firstWallTime(start); earliest.After(from) {
			from = earliest
		}
	}
	for {
		shift := utcOffset(now) // UTC offset during this period
		until := end
		if end.IsZero() || end.After(limit) {
			until = limit
		}
		if t := s.firstMatch(from, until.Add(shift)); !t.IsZero() {
			return t.Add(-shift).In(s.zone)
		}
		if until.Equal(limit) {
			return time.Time{}
		}
		now = end
		gapStart, gapEnd := end.Add(shift).UTC(), end.Add(utcOffset(now)).UTC()
		if gap := gapEnd.Sub(gapStart); !s.wildcardTime && gap > 0 && gap <= maxDSTShift && !s.firstMatch(gapStart, gapEnd).IsZero() {
			return end
		}
		from = s.firstWallTime(end)
		end = periodEnd(now)
	}
}

// Translate returns a past due time as it is under the schedule's rules for its time zone. offset is
// the UTC offset, in seconds, with which it was computed. If new rules have since set the clock back
// further, the same wall clock time comes again, and must not be due twice. The result is never
// earlier than due, and is due itself for a schedule that follows the clock.
func (s *Schedule) Translate(due time.Time, offset int) time.Time {
	back := time.Duration(offset)*time.Second - utcOffset(due.In(s.zone))
	if s.wildcardTime || back <= 0 {
		return due
	}
	return due.Add(back)
}

// periodEnd returns the next clock change in t's time zone, or the zero time if there is none.
// On the last day of a leap year after 2037, ZoneBounds returns a past time; that day is then
// treated as its own period.
func periodEnd(t time.Time) time.Time {
	_, end := t.ZoneBounds()
	if !end.IsZero() && !end.After(t) {
		return t.Add(24 * time.Hour)
	}
	return end
}

// firstWallTime returns the earliest wall clock time at which the schedule can be due in the
// period that begins at start. Repeated times are skipped.
func (s *Schedule) firstWallTime(start time.Time) time.Time {
	first, before := start.Add(utcOffset(start)).UTC(), start.Add(utcOffset(start.Add(-1))).UTC()
	if back := before.Sub(first); !s.wildcardTime && back > 0 && back < maxDSTShift {
		return before
	}
	return first
}

// utcOffset returns the UTC offset of t's time zone at t.
func utcOffset(t time.Time) time.Duration {
	_, seconds := t.Zone()
	return time.Duration(seconds) * time.Second
}

// firstMatch returns the first matching minute between two wall clock times, or the zero time
// if there is none.
func (s *Schedule) firstMatch(from, until time.Time) time.Time {
	t := from.Truncate(time.Minute)
	if t.Before(from) {
		t = t.Add(time.Minute)
	}
	for t.Before(until) {
		switch {
		case s.month>>t.Month()&1 == 0:
			t = time.Date(t.Year(), t.Month()+1, 1, 0, 0, 0, 0, time.UTC)
		case !s.matchesDay(t):
			t = t.Truncate(24 * time.Hour).Add(24 * time.Hour)
		case s.hour>>t.Hour()&1 == 0:
			t = t.Truncate(time.Hour).Add(time.Hour)
		case s.minute>>t.Minute()&1 == 0:
			t = t.Add(time.Minute)
		default:
			return t
		}
	}
	return time.Time{}
}

// matchesDay reports whether the schedule is due on t's day.
func (s *Schedule) matchesDay(t time.Time) bool {
	month, week := s.day>>t.Day()&1 == 1, s.weekday>>t.Weekday()&1 == 1
	if s.matchBothDays {
		return month && week
	}
	return month || week
}

// Last returns the latest due time in (after, until], or the zero time if there is none.
func (s *Schedule) Last(after, until time.Time) (last time.Time) {
	upper := until // nothing is due in (upper, until]
	for next := s.Next(after); !next.IsZero() && !next.After(until); next = s.Next(after) {
		last, after = next, next
		for upper.Sub(after) > time.Minute {
			middle := after.Add(upper.Sub(after) / 2)
			if next := s.Next(middle); next.IsZero() || next.After(until) {
				upper = middle
			} else {
				last, after = next, next
			}
		}
	}
	return last
}
