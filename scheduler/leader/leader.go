package leader

import (
	"time"

	"github.com/dewarhq/dewar/internal/makemap"
	"github.com/dewarhq/dewar/scheduler/fsm"
	"github.com/dewarhq/dewar/scheduler/place"
)

// Leader makes decisions from a State on the one node that may act. Everything that it has beyond
// the State, such as offers and the times of earlier calls, may be lost: a new Leader rebuilds it
// from the State and from the master.
//
// Observe tells the Leader of each change of the State, and Decide examines only what
// has changed. Most maps below are therefore lists of candidates: a step of Decide checks each
// entry against the State, and deletes those that no longer apply.
//
// The methods of a Leader, and Lead, must not be called concurrently with each other or with Apply.
// Methods that only read the State may run concurrently.
type Leader struct {
	state    *fsm.State
	config   place.Config
	identity Identity

	// session is what a new subscription discards. All other fields survive it, each for the reason
	// above its group.
	session

	// Indexes of the State. Only Lead scans the State for them, and after that Observe reports each
	// change once. A new session changes neither, so an entry that it dropped would never return.

	queues        map[fsm.Key][]*queue // pending tasks by job
	tasksOn       map[string][]string  // IDs of the stored tasks by agent
	hasRankedJobs bool                 // whether there is, or was, a job with a tier or a priority
	avoided       avoidedAgents
	drains        drainSummary
	everyHost     everyHostJobs
	moveChecks    map[fsm.Key]time.Time // when to examine the jobs with instances in a crash loop
	unassigned    map[string]bool       // IDs of tasks that may lack their assignment
	followUps     followUps             // tasks to reconcile, including the PARTITIONED ones

	// lateOverlaps has the IDs of unreported tasks that have got a replacement. Only the creation of that
	// replacement enters a task, and the task is unreported in the next session too.
	lateOverlaps []string

	// Indexes like those above, with conclusions that Subscribed discards.

	earmarks        earmarks
	restartTrackers map[fsm.Key]*restartTracker // jobs with open requests to restart

	// Work that does not involve the master, and continues without it.

	schedules    schedules
	oneOffs      map[fsm.Key]time.Time // when the clients of one-off jobs were last heard from
	coordinators coordinators          // a response may arrive in a later session

	// Whose turn it is. Starting over with each session would favor the same jobs.

	turns          uint64 // see queue.turn
	firstSearchJob int    // where the next search for victims starts if there are more than maxJobsPerSearch jobs

	// Notes for the next Decision that gets to them, which may be in the next session. They expire or are
	// cleared then.

	dirtyQueues []*queue // the queues to examine

	// hasNewOffers makes the next Decision try every queue against the held offers. It is also set
	// when held offers have become usable. In contrast, offerRequests.needsOffers requests offers
	// from the master.
	hasNewOffers bool

	// searchAwaitsOffers is true if a search for victims is due, but the leader does not hold all offers yet.
	searchAwaitsOffers bool

	// outdated has the jobs with a report that the State lacks so far; see HandleReport. The report is
	// logged even if its session has ended.
	outdated map[fsm.Key]bool

	// outdatedTasks has, by task ID, the status in the last report that the State lacks so far.
	outdatedTasks map[string]fsm.Status

	// caughtUp is when the reports that were missed before this session, or while an agent was
	// away, will have arrived. Until then, no task is placed, and rollouts and drains wait
	// (isOutdated). Subscribed moves it only if a task is live.
	caughtUp time.Time
}

// New returns a new Leader of a State. From then on, the caller must pass each change to Observe.
func New(s *fsm.State, c place.Config) *Leader {
	l := &Leader{
		state:     s,
		config:    c,
		session:   session{agents: knownAgents{}},
		queues:    map[fsm.Key][]*queue{},
		earmarks:  earmarks{preempted: map[string]bool{}},
		everyHost: everyHostJobs{jobs: map[fsm.Key]bool{}},
	}
	l.volumes.reset(l)
	for id, a := range s.Agents {
		l.avoided.add(a)
		if a.EarmarkedFor != "" {
			l.earmarks.preempted[id] = true
		}
	}
	for _, t := range s.TasksByAge() {
		l.taskChanged(nil, t)
	}
	l.resetRollouts()
	l.schedules.planAll(s)
	l.excludeDrainedHosts()
	return l
}

// Identity is how the scheduler registers with Mesos. It determines which reservations it can use.
type Identity struct {
	Name  string
	Roles []string
}

// SetIdentity lets the Leader recognize volumes that were created with another identity.
func (l *Leader) SetIdentity(id Identity) { l.identity = id }

// Offer adds an offer from the master.
func (l *Leader) Offer(now time.Time, o place.Offer) {
	if l.pool == nil {
		return
	}
	if withheld := l.withholdOffer(now, o); withheld {
		return
	}
	if known := l.agents[o.Agent.ID]; known.Offered.IsZero() || !known.Lost.IsZero() {
		l.everyHost.recount()
		l.earmarks.agentChanged(o.Agent.ID)
		makemap.IfNil(&l.earmarks.arrived)
		l.earmarks.arrived[o.Agent.ID] = now.Add(arrivalEarmarkTime)
		l.awaitConfirmation(now, o.Agent.ID)
	}
	l.pool.Add(now, o)
	l.earmarks.capacityChanged(o.Agent.ID)
	l.earmarks.gatherer.RecordOffer(now, o.Agent.ID)
	l.agents[o.Agent.ID] = KnownAgent{Offer: o, Offered: now}
	l.excludeIfDrained(o.Agent.ID, o.Agent.Host)
	l.recordAvailable(&o)
	l.volumes.offered(&o)
	l.offerToHolds(now, &o)
	l.hasNewOffers = true
	l.offerRequests.offerDeadline = time.Time{}
}

// Rescind removes an offer that the master has rescinded.
func (l *Leader) Rescind(offer string) {
	if l.pool != nil {
		l.pool.Rescind(offer)
		l.shutdowns.rescind(offer)
	}
}

// HandleReport announces a report that will be logged only after the next Decision. If it may
// unlist a task, fewer instances may serve than the State shows, so that Decision stops no task of
// the job by choice.
func (l *Leader) HandleReport(now time.Time, r fsm.Reported) {
	l.detectAgentDrain(now, r)
	makemap.IfNil(&l.outdatedTasks)
	l.outdatedTasks[r.Task] = r.Status
	staysReady := r.Status == fsm.TaskRunning && r.Health != nil && r.Health.Ready
	if t := l.state.Tasks[r.Task]; t.Listed() && !staysReady {
		makemap.IfNil(&l.outdated)
		l.outdated[t.Job] = true
	}
}

// catchUpTime is how long agents take to repeat their status updates after a subscription.
const catchUpTime = time.Second

// isOutdated reports whether the State may be wrong about which instances of a job serve. No task is
// stopped then. A later Decision examines the job again.
func (l *Leader) isOutdated(now time.Time, job fsm.Key, d *Decision) bool {
	return l.isCatchingUp(now, d) || l.outdated[job]
}

// isCatchingUp reports whether missed status updates may still arrive.
func (l *Leader) isCatchingUp(now time.Time, d *Decision) bool {
	if wait := l.caughtUp.Sub(now); wait > 0 && wait <= catchUpTime { // otherwise the clock was set back
		d.wakeAt(l.caughtUp)
		return true
	}
	return false
}

// Offers returns the offers that are held.
func (l *Leader) Offers() []place.Offer {
	if l.pool == nil {
		return nil
	}
	return l.pool.Offers()
}

// Decide returns the actions to take now. Without a session, it only triggers cron runs and expires
// one-off jobs.
//
// All steps see the same State, because the events that they add are applied only afterward. Apply
// may reject any of them, so each step must be able to decide the same again. The order matters in
// three places: advanceTime adds the first event, earlier steps have the first use of
// Decision.stops, and earmarks are computed before offers are used.
func (l *Leader) Decide(now time.Time) Decision {
	l.subscribedAt = rebase(now, l.subscribedAt) // many rules compare it with times from the State
	d := Decision{now: now, launches: map[string]int{}, stops: l.newStopRule(now)}
	defer func() {
		l.outdated = nil
		l.outdatedTasks = nil
	}()
	if l.pool != nil {
		l.advanceTime(now, &d)
		l.expireShutdowns(now, &d)
		l.markLateOverlaps(now, &d)
	}
	l.triggerDueJobs(now, &d)
	l.expireOneOffs(now, &d)
	if l.pool != nil {
		l.planMaintenance(now, &d)
		if len(d.Maintain) == 0 { // otherwise draining depends on those events
			l.drainHosts(now, &d)
		}
		l.advanceRollouts(now, &d)
		l.evictUnassigned(now, &d)
		l.answerRestarts(now, &d)
		l.rescheduleCrashLoops(now, &d)
		l.recheckIfDue(now)
		l.volumes.forgetEndedUpdates()
		l.refreshEarmarks(now, &d)
		l.keepQuotaForReplacements(now)
		l.revive(now, &d)
		l.useOffers(now, &d)
		d.wakeAt(l.recheck.next())
		l.sendInventoryRequest(now, &d)
		l.repeatKills(now, &d)
		l.repeatReportRequests(now, &d)
		l.reconciler.reconcileDue(now, &d)
	}
	return d
}

// useOffers places tasks, preempts, and declines the remaining offers. It does none of that while
// better information is about to arrive: the first offer after a revive, missed reports, or new
// instances of a job with instances: all, which must be placed before other tasks fill their hosts.
func (l *Leader) useOffers(now time.Time, d *Decision) {
	if now.Before(l.offerRequests.offerDeadline) {
		d.wakeAt(l.offerRequests.offerDeadline)
		return
	}
	if l.isCatchingUp(now, d) {
		return
	}
	if addsInstances := l.checkEveryHostJobs(now, d); addsInstances { // another decision follows
		return
	}
	l.volumes.reconcile(now, d)
	l.assignPending(now, d)
	l.preempt(now, d)
	if !l.searchHoldsOffers(now) {
		l.regroupQuota(now, d)
		l.declineOffers(now, d)
	}
}
