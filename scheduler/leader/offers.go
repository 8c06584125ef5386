package leader

import (
	"time"

	"github.com/dewarhq/dewar/scheduler/fsm"
	"github.com/dewarhq/dewar/scheduler/timing"
)

// Offers that Dewar holds are unavailable to other frameworks, so it declines those that it cannot
// use, and suppresses offers while no task is pending. The master then does not repeat them for
// minutes. To revive is to ask for all offers again. That is required before new tasks can be
// placed well, but it is expensive for the master, so its rate is limited.

// offerRequests is the state of suppression and revival. A revive resets all of it.
type offerRequests struct {
	suppressed bool // offers are suppressed
	declined   bool // some offers were declined and are still filtered

	// needsOffers requests a revive, because a task has become pending or may fit now. It has no
	// effect unless tasks are pending and offers were suppressed or declined.
	needsOffers bool

	// wasIdle is true if no task was pending at some time since the last revive. The next revive is
	// then exempt from minReviveInterval.
	wasIdle bool

	// spreadWaits is true if a task that fits is waiting for a declined offer of a better host. The
	// next revive then waits only for offerTimeout.
	spreadWaits bool

	// regroups is true if regroupQuota needs offers. It limits the rate of revives itself.
	regroups bool

	lastRevive time.Time // when all offers were last requested

	// offerDeadline is until when placement waits for the first offer after a revive; zero once one
	// has arrived.
	offerDeadline time.Time
}

const (
	minReviveInterval = 5 * time.Second // applies while tasks stay pending, because each revive resends all offers

	// offerTimeout is how long the master is expected to take to respond to a revive with offers.
	offerTimeout = time.Second

	spreadTimeout = offerTimeout + offerTimeout/4 // a little longer than the master's default allocation interval
)

// needOffers asks for the declined and suppressed offers, because a pending task may fit into them now. The revive
// follows as soon as its rate allows.
func (l *Leader) needOffers() { l.offerRequests.needsOffers = true }

// retryPlacement makes all pending tasks try again, on the held offers and on those that needOffers brings.
func (l *Leader) retryPlacement() {
	l.hasNewOffers = true
	l.needOffers()
}

// revive revives offers if pending tasks need them.
func (l *Leader) revive(now time.Time, d *Decision) {
	l.offerRequests.needsOffers = l.offerRequests.needsOffers && len(l.queues) > 0
	if !l.offerRequests.needsOffers {
		return
	}
	next := l.offerRequests.lastRevive.Add(minReviveInterval)
	if l.offerRequests.spreadWaits {
		next = l.offerRequests.lastRevive.Add(offerTimeout)
	}
	isExempt := l.offerRequests.wasIdle || l.offerRequests.regroups
	if l.offerRequests.declined && !isExempt && now.Before(next) {
		d.wakeAt(next)
		return
	}
	l.requestOffers(now, d)
	l.offerRequests.needsOffers = false
}

// requestOffers revives offers if any were suppressed or declined.
func (l *Leader) requestOffers(now time.Time, d *Decision) {
	if l.offerRequests.suppressed || l.offerRequests.declined {
		d.Revive = true
		l.offerRequests = offerRequests{lastRevive: now, offerDeadline: now.Add(offerTimeout)}
	}
}

// revivedOffersDue returns when a pending task stops waiting for the offers that a revive has
// requested. Later revives for other tasks move that time, but never beyond a fixed time after the
// task became pending.
func (l *Leader) revivedOffersDue(t *fsm.Task) time.Time {
	latest := t.Since().Add(minReviveInterval + offerTimeout)
	if l.offerRequests.needsOffers && l.offerRequests.declined { // the revive has been postponed
		return latest
	}
	return timing.Earlier(l.offerRequests.lastRevive.Add(offerTimeout), latest)
}

// spreadOffersDue returns until when a pending task waits for the offer of a host with fewer of its
// siblings.
func (l *Leader) spreadOffersDue(t *fsm.Task) time.Time {
	latest := t.Since().Add(offerTimeout + spreadTimeout)
	if l.offerRequests.needsOffers && l.offerRequests.declined { // the revive has been postponed
		return latest
	}
	return timing.Earlier(timing.Later(t.Since(), l.offerRequests.lastRevive).Add(spreadTimeout), latest)
}

// allAgentsOffer reports whether the pool holds an offer of every known agent that is not lost.
func (l *Leader) allAgentsOffer() bool {
	for id, a := range l.agents {
		if a.Lost.IsZero() && !l.pool.HasOffer(id) {
			return false
		}
	}
	return true
}

// declineOffers declines offers. While tasks are pending or about to be, it declines those that were held
// for the hold time and fit no task. Otherwise it declines all at once, and suppresses new ones.
func (l *Leader) declineOffers(now time.Time, d *Decision) {
	if len(l.queues) > 0 || l.hasEndingHolds() {
		d.Declines = append(d.Declines, l.pool.Return(now)...)
		l.offerRequests.declined = l.offerRequests.declined || len(d.Declines) > 0
		d.wakeAt(l.pool.NextExpiry())
		if l.offerRequests.needsOffers && l.offerRequests.declined {
			d.wakeAt(l.offerRequests.lastRevive.Add(minReviveInterval))
		}
		return
	}
	missesAgents := l.offerRequests.suppressed && l.awaitsAgents()
	if !now.Before(l.survey.next) || missesAgents {
		l.requestOffers(now, d)
		l.offerRequests.offerDeadline = time.Time{} // no task is waiting for these offers
		l.startSurvey(now)
	}
	l.offerRequests.wasIdle = true
	d.wakeAt(l.survey.next)
	if now.Before(l.survey.end) {
		d.wakeAt(l.survey.end)
	} else if !l.awaitsAgents() {
		d.Suppress = !l.offerRequests.suppressed
		l.offerRequests.suppressed = true
	}
	d.Declines = append(d.Declines, l.pool.ReturnAll(now)...)
	l.offerRequests.declined = l.offerRequests.declined || len(d.Declines) > 0
}

// awaitsAgents reports whether offers are needed although no task is pending: to find new hosts
// for jobs with instances: all, to see that an agent has returned from maintenance at the master, or
// to see one disconnect at a shutdown.
func (l *Leader) awaitsAgents() bool {
	return l.drains.announced || len(l.everyHost.jobs) > 0 || l.shutdowns.lackOffer()
}

// survey is the schedule on which an idle scheduler asks for offers, only to learn which agents
// exist and what they have free. It declines each offer at once.
type survey struct {
	end  time.Time // offers are not suppressed before this time
	next time.Time
}

const (
	surveyDuration = 10 * time.Second // several allocation cycles, because other frameworks may be offered an agent first
	surveyInterval = 5 * time.Minute
)

// newSurvey returns the schedule of a survey that begins now.
func newSurvey(now time.Time) survey {
	return survey{end: now.Add(surveyDuration), next: now.Add(surveyInterval)}
}

// startSurvey records that all offers have just been requested.
func (l *Leader) startSurvey(now time.Time) {
	l.survey = newSurvey(now)
	l.agents.forgetLost(now)
}

// RequestSurvey brings the next survey forward. It does nothing unless offers are suppressed, because a new
// agent then makes an offer anyway.
func (l *Leader) RequestSurvey(now time.Time) {
	if l.offerRequests.suppressed {
		l.survey.next = now
	}
}
