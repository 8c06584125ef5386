package leader

import (
	"time"

	"github.com/dewarhq/dewar/scheduler/fsm"
	"github.com/dewarhq/dewar/scheduler/place"
)

// session is the part of a Leader that lasts for one subscription to the Mesos master. After a new one,
// earlier offers are void, calls may have been lost, and the master does not repeat what has happened meanwhile.
// So Subscribed replaces the session whole, and a new field needs no code to reset it.
//
// A session that has ended stays until the next one, for the views.
type session struct {
	subscribedAt time.Time // when the session started; each Decision rebases it
	rewoundAt    time.Time // when the State's time was last set back; zero if not in this session
	needsResume  bool      // timeouts have not been restarted for this session; see timeouts.go

	// What the master has reported.

	pool        *place.OfferPool // nil before the first session, and after Disconnected
	agents      knownAgents
	inventory   inventory
	maintenance maintenance
	shutdowns   hostShutdowns

	// reportingAgents has the IDs of the agents on which a report has shown a task; see hasHeardFrom.
	reportingAgents map[string]bool

	// unrecorded has, by task ID, the agents of running tasks that the State does not have.
	unrecorded map[string]string

	// possibleWriters has the tasks that are or were unrecorded, by the IDStem of their IDs and then by ID.
	possibleWriters map[string]map[string]possibleWriter

	// Calls to the master, and when to repeat them.

	offerRequests  offerRequests
	quota          mesosQuota
	survey         survey
	recheck        recheck
	reconciler     reconciler
	kills          killSchedule
	unwanted       []Kill                    // unrecorded or terminal tasks to kill
	reportRequests map[string]*reportRequest // by task ID; see watch_report.go
	volumes        volumeReconciler

	// Work whose timeouts start over, because it could not progress without a master.

	preemptions preemptions
	rollouts    map[fsm.Key]*rollout // jobs that may have a paced update or restart
}

// Subscribed starts a session with the master. Offers of earlier sessions are void.
func (l *Leader) Subscribed(now time.Time) {
	l.session = session{
		subscribedAt: now,
		needsResume:  true,
		pool:         place.New(l.config),
		agents:       knownAgents{},
		maintenance:  newMaintenance(),
		survey:       newSurvey(now),
		reconciler:   newReconciler(now, l.state, &l.followUps, l.config.Seed),
		preemptions:  preemptions{next: now.Add(preemptionDelay)}, // by then the master has offered all free resources
	}
	l.volumes.reset(l)
	l.resetRollouts()
	for _, t := range l.state.TasksByAge() {
		l.syncPool(nil, t)
		l.kills.sendBy(t, time.Time{})
		if t.IsLive() {
			l.caughtUp = now.Add(catchUpTime)
		}
	}

	// These two keep their candidates, but not what they have concluded about them.
	l.earmarks.invalidateAll()
	l.resetRestartTrackers()
}

// Disconnected ends the session. Decide makes no calls to the master until the next
// Subscribed.
func (l *Leader) Disconnected() { l.pool = nil }
