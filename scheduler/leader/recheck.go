package leader

import "time"

// Placement and volumes may have to wait for a time at which no event occurs, such as the end of a backoff. The
// offers that they need then may have been declined meanwhile. A recheck requests all offers again, and examines every
// queue and reservation.

// minRecheckInterval is the minimum time between two requests for offers by rechecks.
const minRecheckInterval = time.Second

// recheck is the schedule of the rechecks of one session.
type recheck struct {
	at time.Time // of the next one; zero means never

	wantsOffers bool      // offers are to be requested as soon as minRecheckInterval allows
	lastRequest time.Time // when that last happened
}

// next returns when recheckIfDue has something to do; zero means never.
func (r *recheck) next() time.Time {
	if r.wantsOffers {
		return r.lastRequest.Add(minRecheckInterval)
	}
	return r.at
}

// recheckAt schedules a recheck no later than at. Only the earliest time is stored, so callers repeat the call each
// time they find that they must wait.
func (l *Leader) recheckAt(now, at time.Time) {
	l.recheck.at = nextDeadline(now, l.recheck.at, at)
}

// recheckIfDue begins a recheck that is due, and arranges for suppressed and declined offers to be repeated.
func (l *Leader) recheckIfDue(now time.Time) {
	r := &l.recheck
	if !r.at.IsZero() && !now.Before(r.at) {
		r.at = time.Time{}
		r.wantsOffers = true
		l.hasNewOffers = true
		l.volumes.dirty = true
	}
	if !r.wantsOffers || now.Before(r.lastRequest.Add(minRecheckInterval)) {
		return
	}
	r.wantsOffers = false
	r.lastRequest = now
	l.needOffers()      // if tasks are pending
	l.survey.next = now // if none is
}
