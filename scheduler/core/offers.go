package core

import "time"

// offerRequests is the state of our requests for offers. While no task is pending the master
// makes us none, so that other frameworks get them. Suppressed and declined offers are
// not in the pool. So before tasks are placed for a new reason, all offers are requested
// again.
type offerRequests struct {
	suppressed bool      // we have asked for no offers
	declined   bool      // some offers are declined, and are not made again for a while
	reason     bool      // there is a new reason to place tasks: one has become pending, or may fit now
	busy       time.Time // when a task was last pending
	revived    time.Time // when all offers were last requested
	awaits     time.Time // how long to wait for them; no task is placed before one has come or this time has passed
}

const (
	reviveEvery  = 5 * time.Second // minimum interval while offers are made, because all are made again each time
	offersWithin = time.Second
)

// revive requests all offers again if there is a reason to.
func (l *Leader) revive(now time.Time, d *Decision) {
	if l.reason = l.reason && len(l.queues) > 0; !l.reason {
		return
	}
	if next := l.revived.Add(reviveEvery); l.declined && !l.suppressed && now.Before(next) {
		d.wake(next)
		return
	}
	l.requestOffers(now, d)
	l.reason = false
}

// requestOffers has the master make the offers that were suppressed or declined.
func (l *Leader) requestOffers(now time.Time, d *Decision) {
	if l.suppressed || l.declined {
		d.Revive = true
		l.offerRequests = offerRequests{busy: now, revived: now, awaits: now.Add(offersWithin)}
	}
}

// giveBack declines offers. While tasks are pending, it declines those that were held for
// the hold time and fit no task. When no task has been pending for that time, it declines
// all, and suppresses new ones.
func (l *Leader) giveBack(now time.Time, d *Decision) {
	if len(l.queues) > 0 {
		l.busy = now
		d.Declines = l.pool.Return(now)
		l.declined = l.declined || len(d.Declines) > 0
		d.wake(l.pool.Wake())
		if l.reason && l.declined {
			d.wake(l.revived.Add(reviveEvery))
		}
		return
	}
	if idle := l.busy.Add(l.pool.Hold()); now.Before(idle) {
		d.wake(idle)
		return
	}
	if len(l.coverage.jobs) == 0 { // otherwise the offers of new machines are needed
		d.Suppress = !l.suppressed
		l.suppressed = true
	}
	d.Declines = l.pool.ReturnAll(now)
	l.declined = l.declined || len(d.Declines) > 0
}
