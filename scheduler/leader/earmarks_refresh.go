package leader

import (
	"slices"
	"time"

	"github.com/dewarhq/dewar/internal/makemap"
	"github.com/dewarhq/dewar/scheduler/fsm"
)

// trackReplacement enters the candidates that follow from the new status of a task:
//
//   - A task that is being killed will soon free its resources.
//   - A service's task that has exited, or a replacement that is not placed, leaves its instance
//     between two tasks.
//   - A batch task that has exited has freed resources that can be gathered. The exit of a cron run
//     is not progress for the gatherer, because the next run may take them again.
func (l *Leader) trackReplacement(t *fsm.Task) {
	isUnplacedReplacement := t.Status.AwaitsPlacement() && t.Ancestor != ""
	switch {
	case t.Status == fsm.TaskKilling:
		l.expectExit(t, t.Since().Add(maxEarmarkTime))
	case (isUnplacedReplacement || t.Status.IsTerminal()) && l.state.Config(t).Job.Service:
		l.earmarks.trackInstance(t.Slot())
		l.trackVacancy(t)
	case t.Status.IsTerminal() && t.Agent != "":
		l.earmarks.gatherer.RecordExit(t.Agent, !ignoresGathering(&l.state.Config(t).Job))
	}
}

// trackExit earmarks the resources of a task that reports that it is stopping or has exited. From
// then on, the master may offer them at any moment, even before the terminal report is in the log.
func (l *Leader) trackExit(now time.Time, r fsm.Reported) {
	isExiting := r.Status.IsTerminal() || r.Killing || (r.Health != nil && r.Health.Stopping)
	if t := l.state.Tasks[r.Task]; t != nil && isExiting {
		l.expectExit(t, now.Add(offerSettleTime))
	}
}

// expectExit records that a task is about to exit. That of a service has an earmark until the given time.
func (l *Leader) expectExit(t *fsm.Task, until time.Time) {
	if l.state.Config(t).Job.Service {
		l.earmarks.trackExiting(t, until)
		return
	}
	makemap.IfNil(&l.earmarks.exitingBatch)
	l.earmarks.exitingBatch[t.ID] = true
}

// refreshEarmarks computes the earmarks of a Decision. If an agent has fewer than before, or a job
// fewer tasks in firstInLine, it makes pending tasks try again.
func (l *Leader) refreshEarmarks(now time.Time, d *Decision) {
	for id := range l.earmarks.preempted {
		l.earmarks.agentChanged(id) // earmarkForRetry looks at the other earmarks there
	}
	stale := l.earmarks.popStale(now)
	linesBefore := l.earmarks.discard(stale)

	for id := range l.earmarks.preempted {
		if !l.earmarkForPreemptor(now, l.state.Agents[id], d) {
			delete(l.earmarks.preempted, id)
		}
	}
	for slot := range stale {
		l.earmarkForInstance(now, slot)
	}
	_, expiry := l.earmarks.nextExpiry()
	d.wakeAt(expiry)
	l.earmarkGathered(now) // this needs firstInLine to be complete
	l.earmarks.exitingBatch = nil
	for agent := range l.earmarks.arrived {
		if !l.earmarkForEveryHost(now, agent, d) {
			delete(l.earmarks.arrived, agent)
		}
	}
	for id := range l.earmarks.vacated {
		if !l.earmarkVacated(now, l.state.Tasks[id], d) {
			delete(l.earmarks.vacated, id)
		}
	}
	l.earmarkForHolds(now, d)
	l.retryAfterLineMoves(linesBefore)
	l.reportEarmarkChanges()
}

// agentEarmarkCounts are the numbers of earmarks on an agent, by kind. Their total is not enough, because an
// earmark may be followed by one of another kind, which binds fewer tasks.
type agentEarmarkCounts [numEarmarkKinds]int

func countEarmarks(list []*earmark) (counts agentEarmarkCounts) {
	for _, e := range list {
		counts[e.kind]++
	}
	return counts
}

// hasFewer reports whether c has fewer earmarks of some kind than other.
func (c agentEarmarkCounts) hasFewer(other agentEarmarkCounts) bool {
	for kind, n := range c {
		if n < other[kind] {
			return true
		}
	}
	return false
}

// discard removes the uncached earmarks, and what the stale instances have in byAgent and firstInLine. It
// returns the previous sizes of the entries of firstInLine that may have shrunk.
func (es *earmarks) discard(stale map[fsm.Slot]bool) (linesBefore map[fsm.Key]int) {
	discarded := es.uncached
	es.uncached = nil
	for slot := range stale {
		discarded = append(discarded, es.replaced[slot].list...)
		es.replaced[slot].list = nil

		line := es.firstInLine[slot.Job]
		makemap.IfNil(&linesBefore)
		linesBefore[slot.Job] = max(linesBefore[slot.Job], len(line))
		delete(line, slot.Instance)
		if len(line) == 0 {
			delete(es.firstInLine, slot.Job)
		}
	}
	for _, e := range discarded {
		if e.kind == rollbackEarmark {
			es.rollbacks--
		}
		es.rememberAgent(e.agent)
		onAgent := es.byAgent[e.agent]
		if len(onAgent) == 1 {
			delete(es.byAgent, e.agent)
		} else {
			es.byAgent[e.agent] = slices.DeleteFunc(onAgent, func(other *earmark) bool { return other == e })
		}
	}
	return linesBefore
}

// rememberAgent saves the earmarks that an agent had in the last Decision. Call it before you change them.
func (es *earmarks) rememberAgent(agent string) {
	if _, isSaved := es.previous[agent]; !isSaved {
		makemap.IfNil(&es.previous)
		es.previous[agent] = slices.Clone(es.byAgent[agent])
	}
}

// retryAfterLineMoves makes pending tasks try again if a job has fewer tasks in firstInLine than before.
func (l *Leader) retryAfterLineMoves(linesBefore map[fsm.Key]int) {
	for job, n := range linesBefore {
		// Tasks that waited for an awaitedSibling have let offers be declined.
		if len(l.earmarks.firstInLine[job]) < n && l.state.Counts(job)[fsm.TaskPending] > 0 {
			l.retryPlacement()
		}
	}
}

// reportEarmarkChanges tells the pool of the agents whose earmarks have changed since the last Decision. If one has
// fewer, it makes pending tasks try again.
func (l *Leader) reportEarmarkChanges() {
	for agent, previous := range l.earmarks.previous {
		current := l.earmarks.byAgent[agent]
		if areSameEarmarks(previous, current) {
			continue
		}
		l.pool.EarmarksChanged(agent)
		switch {
		case !countEarmarks(current).hasFewer(countEarmarks(previous)):
		case l.pool.HasOffer(agent): // other tasks may fit now
			l.hasNewOffers = true
		default:
			l.needOffers()
		}
	}
	l.earmarks.previous = nil
}

// areSameEarmarks reports whether two lists of one agent bind the same tasks to the same extent, in any order.
func areSameEarmarks(a, b []*earmark) bool {
	count := func(list []*earmark, e *earmark) (n int) {
		for _, other := range list {
			if other.slot == e.slot && other.kind == e.kind && other.config == e.config && other.need.Resources == e.need.Resources {
				n++
			}
		}
		return n
	}
	return len(a) == len(b) && !slices.ContainsFunc(a, func(e *earmark) bool { return count(a, e) != count(b, e) })
}

// earmarkForPreemptor adds the preemption earmark on an agent, which may be nil, and reports
// whether there is one. The job must still have a pending task without storage: an update may have
// added storage since, and such a task cannot preempt.
func (l *Leader) earmarkForPreemptor(now time.Time, a *fsm.Agent, d *Decision) bool {
	if a == nil || !now.Before(a.EarmarkedUntil) {
		return false
	}
	for _, q := range l.queues[a.EarmarkedFor] {
		if slices.ContainsFunc(q.tasks, l.isPending) && len(queueJob(l.state, q).Task.Storage) == 0 {
			l.earmarks.addUncached(&earmark{agent: a.ID, slot: fsm.Slot{Job: q.job}, config: l.state.Jobs[q.job].Configs[q.revision], kind: preemptionEarmark})
			d.wakeAt(a.EarmarkedUntil)
			return true
		}
	}
	return false
}

// earmarkForEveryHost adds an earmark on a new agent for each job with instances: all that could run
// there but has no task there yet, and reports whether there are any. A job gets no new instance
// during its update, so an update extends the earmarks. An unreported task does not count, because it
// may have died with its host.
func (l *Leader) earmarkForEveryHost(now time.Time, agent string, d *Decision) (earmarked bool) {
	for key := range l.everyHost.jobs {
		job := l.state.Jobs[key]
		covers := func(id string) bool {
			t := l.state.Tasks[id]
			return t.Job == key && t.Status.Active() && !l.reconciler.unreported[id]
		}
		if job == nil || !now.Before(l.earmarks.arrived[agent]) || slices.ContainsFunc(l.tasksOn[agent], covers) {
			continue
		}
		// No group, so that the job's task on the host's previous agent does not count against its
		// limit of one per host.
		need := needOf("", job.LatestConfig())
		if !l.pool.IsEligible(need, agent) || !l.agents[agent].Offer.Covers(need.Resources) {
			continue
		}
		if job.Update != nil {
			l.earmarks.arrived[agent] = now.Add(arrivalEarmarkTime)
		}
		l.earmarks.addUncached(&earmark{agent: agent, slot: fsm.Slot{Job: key}, config: job.LatestConfig(), kind: everyHostEarmark})
		d.wakeAt(l.earmarks.arrived[agent])
		earmarked = true
	}
	return earmarked
}
