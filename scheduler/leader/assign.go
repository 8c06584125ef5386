package leader

import (
	"cmp"
	"slices"
	"time"

	"github.com/dewarhq/dewar/scheduler/fsm"
	"github.com/dewarhq/dewar/scheduler/place"
)

// Thousands of tasks may be pending, and trying each of them in every Decision would be too slow.
// Tasks of the same job and revision have the same requirements, so they form a queue, and a
// Decision gives up on a queue at the first task that does not fit. It tries the queue again only
// when that becomes dirty: when offers arrive or a task of the job changes.

// maxAssignments limits the number of tasks that one decision assigns, because the State is
// locked meanwhile.
const maxAssignments = 1000

// queue holds the pending tasks of one job revision, oldest first. Some entries may no longer
// be pending. All tasks in a queue have the same requirements.
type queue struct {
	job      fsm.Key
	revision int
	tasks    []string
	cursor   int         // index of the first task that this decision has not assigned
	dirty    bool        // whether the queue is in Leader.dirtyQueues
	config   *fsm.Config // the configuration that need was computed from
	need     place.Need

	shortlists shortlists // for need

	// succeededOn is the agent on which a task of the job last succeeded while this was its first
	// queue; see canWaitForOtherAgent.
	succeededOn string

	onlyAvoided bool   // in this decision, only agents that all jobs avoid still fit
	turn        uint64 // the value of Leader.turns when the queue was created or last had a task assigned
}

// enqueue adds a pending task to its queue.
func (l *Leader) enqueue(t *fsm.Task) {
	l.needOffers()
	for _, q := range l.queues[t.Job] {
		if q.revision == t.Revision {
			q.tasks = append(q.tasks, t.ID)
			return
		}
	}
	l.turns++
	l.queues[t.Job] = append(l.queues[t.Job], &queue{job: t.Job, revision: t.Revision, tasks: []string{t.ID}, turn: l.turns})
}

// markDirty marks a queue to be examined in the next decision.
func (l *Leader) markDirty(q *queue) {
	if !q.dirty {
		q.dirty = true
		l.dirtyQueues = append(l.dirtyQueues, q)
	}
}

// popDirtyQueues returns the queues to examine, and deletes empty ones.
func (l *Leader) popDirtyQueues() []*queue {
	if l.hasNewOffers {
		for _, queues := range l.queues {
			for _, q := range queues {
				l.markDirty(q)
			}
		}
	}
	var open []*queue
	for _, q := range l.dirtyQueues {
		q.dirty = false
		q.cursor = 0
		q.onlyAvoided = false
		for len(q.tasks) > 0 && !l.isPending(q.tasks[0]) {
			q.tasks = q.tasks[1:]
		}
		if len(q.tasks) > 0 {
			open = append(open, q)
		} else {
			l.deleteQueue(q)
		}
	}
	l.dirtyQueues = nil
	l.hasNewOffers = false
	return open
}

func (l *Leader) deleteQueue(q *queue) {
	l.queues[q.job] = slices.DeleteFunc(l.queues[q.job], func(other *queue) bool { return other == q })
	if len(l.queues[q.job]) == 0 {
		delete(l.queues, q.job)
	}
}

func (l *Leader) isPending(task string) bool { return l.state.Tasks[task].IsPending() }

// mayPlace reports whether the update or overlap of a pending task, if any, lets the task have a host.
func mayPlace(s *fsm.State, t *fsm.Task) bool {
	return !endangersHost(s, t) && !s.IsHeld(t) && !isSuperfluous(s, t)
}

// nextPending returns the first task that is still pending and may be placed, or nil.
func (l *Leader) nextPending(now time.Time, q *queue) *fsm.Task {
	for ; q.cursor < len(q.tasks); q.cursor++ {
		t := l.state.Tasks[q.tasks[q.cursor]]
		if t.IsPending() && l.awaitedSibling(t) == nil && mayPlace(l.state, t) && !l.yieldsToNewTask(now, t) && !l.yieldsQuota(t) {
			return t
		}
	}
	return nil
}

// assignPending assigns pending tasks to offers until nothing fits. It serves the ranks in order
// (rank.go). Within a rank, the queues take turns with one task each, so that a large job cannot
// use up all offers.
func (l *Leader) assignPending(now time.Time, d *Decision) {
	assigned := 0
	competes := func(q *queue) bool {
		need := q.needOf(l.state, l.state.Tasks[q.tasks[0]])
		need.Avoid = l.avoided.drained
		return !l.hasRankedJobs || l.pool.Fits(now, need)
	}
	for _, left := range groupByRank(l.state, l.popDirtyQueues(), competes) {
		for len(left) > 0 && assigned < maxAssignments {
			unfinished := left[:0]
			for _, q := range left {
				t := l.nextPending(now, q)
				if t == nil {
					continue
				}
				if assigned < maxAssignments {
					if done := l.serveQueue(now, q, t, d); done {
						continue
					}
					assigned++
				}
				unfinished = append(unfinished, q)
			}
			left = unfinished
		}
		for _, q := range left {
			l.markDirty(q)
		}
	}
	l.pool.Commit()
	for _, launch := range d.Launches { // place.OfferPool.Find counted these tasks, and syncPool counts them again once they are applied
		for _, t := range launch.Tasks {
			l.pool.RemoveTask(string(t.Task.Job), launch.Agent)
		}
	}
}

// serveQueue assigns t, the next pending task of a queue. If t has storage or does not fit, serveQueue
// instead places what it can of the whole queue, which is then done for this Decision.
func (l *Leader) serveQueue(now time.Time, q *queue, t *fsm.Task, d *Decision) (done bool) {
	if l.state.Config(t).HasStorage() {
		l.volumes.placeQueue(now, q, d)
		return true
	}
	fits := l.assignNext(now, q, t, d)
	if !fits {
		l.assignEntitled(now, q, d)
	}
	return !fits
}

// assignNext assigns t, the next pending task of a queue, and reports whether it fits.
func (l *Leader) assignNext(now time.Time, q *queue, t *fsm.Task, d *Decision) bool {
	fit, ok := l.findPlacement(now, q, t, d)
	if !ok {
		return false
	}
	d.assign(now, l.state, t, fit)
	l.deductQuota(t)
	for _, e := range l.earmarks.byAgent[fit.Agent.ID] {
		if e.kind == preemptionEarmark && e.slot.Job == t.Job {
			e.used = true
		}
	}
	l.turns++
	q.turn = l.turns
	q.cursor++
	l.markDirty(q) // in case the log does not accept the event
	return true
}

// assignEntitled is called after a task of a queue did not fit. Later tasks of the queue may fit
// nevertheless if they have an earmark or a reservation of their own, so it tries those.
func (l *Leader) assignEntitled(now time.Time, q *queue, d *Decision) {
	firstInLine := l.earmarks.firstInLine[q.job]
	mayHaveReservation := len(l.state.Volumes) > 0 && l.state.Jobs[q.job].Update != nil
	if len(firstInLine) == 0 && !mayHaveReservation {
		return
	}
	for t := l.nextPending(now, q); t != nil && !l.volumes.isFull(d); t = l.nextPending(now, q) {
		if firstInLine[t.Instance] != nil && l.assignNext(now, q, t, d) {
			continue
		}
		if mayHaveReservation {
			l.volumes.placeOnReservation(now, q, t, d)
		}
		q.cursor++
	}
}

// findPlacement finds a placement for a queued task. A task with data on its previous host tries
// that host first, and waits briefly for its offer. Otherwise, an agent on which tasks have failed
// is used only if no other agent fits.
func (l *Leader) findPlacement(now time.Time, q *queue, t *fsm.Task, d *Decision) (place.Fit, bool) {
	if l.mustLeaveQuota(t) {
		l.recheckAt(now, now.Add(inventoryInterval))
		return place.Fit{}, false
	}
	allJobs := clusterPenalty
	// The previous task found no better agent. With this penalty, each further task would search
	// all agents twice only to learn the same.
	if q.onlyAvoided {
		allJobs = 0
	}
	need := q.needOf(l.state, t)
	need.Avoid = l.excludedFor(now, t)
	need.Earmarked = l.bindingOn(now, t.Slot(), q.config)
	l.addShortlist(now, &need, q, t)
	need.Penalty = l.penalty(now, t, allJobs)
	if agent, until := previousAgent(l, now, t); agent != "" {
		there := need
		there.Agent = agent
		there.Penalty = nil
		if fit, ok := l.pool.Find(now, there); ok {
			return fit, true
		}
		if now.Before(until) {
			l.recheckAt(now, until)
			l.recheckAfterDrops(now, t)
			return place.Fit{}, false
		}
	}
	fit, ok := l.findPreferred(now, t, need, d)
	if fit.Penalty >= clusterPenalty {
		q.onlyAvoided = true
	}
	if !ok {
		l.recheckAfterDrops(now, t)
		for _, until := range l.shunnedAgents(now, t) {
			l.recheckAt(now, until)
		}
		if due := l.freedOfferDue(t); now.Before(due) {
			l.recheckAt(now, due)
		}
	}
	return fit, ok
}

func (q *queue) needOf(s *fsm.State, t *fsm.Task) place.Need {
	if c := s.Config(t); c != q.config {
		q.config = c
		q.need = needOf(t.Job, c)
		q.shortlists = shortlists{}
	}
	return q.need
}

// explainPlacement returns in one line what prevents a pending task from being placed.
func (l *Leader) explainPlacement(now time.Time, t *fsm.Task) string {
	if l.isBlockedHold(t.Slot()) {
		return l.explainBlockedHold(t.Slot())
	}
	vetoes := l.ExplainPending(now, t)
	// The vetoes of a held instance count its own old task, which may reach a limit, or have the port or the
	// volume. They apply only if they agree with the reason for the hold.
	if l.state.IsHeld(t) {
		reason := l.HoldReason(t.Slot())
		if len(vetoes.Reasons) > 0 && vetoes.Reasons[0].Reason == reason {
			return vetoes.String()
		}
		if reason != "" {
			return "no agent fits: " + reason
		}
	}
	return cmp.Or(l.volumes.explain(now, t).Message, vetoes.String())
}

// ExplainPending returns what prevents a pending task from being placed.
func (l *Leader) ExplainPending(now time.Time, t *fsm.Task) place.Vetoes {
	if l.pool == nil {
		return place.Vetoes{}
	}
	need := storageNeed(t.Job, l.state.Config(t))
	need.Owner = taskOwner(t.Slot())
	need.Lost = l.agents.isLost
	need.Avoid = l.excludedFor(now, t)
	need.Earmarked = l.bindingOn(now, t.Slot(), l.state.Config(t))
	need.PortInUse = l.portInUse
	return l.pool.Explain(now, need)
}
