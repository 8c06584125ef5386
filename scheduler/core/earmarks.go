package core

import (
	"slices"
	"time"

	v1 "github.com/dewarhq/dewar/scheduler/api/v1"
	"github.com/dewarhq/dewar/scheduler/place"
	"github.com/dewarhq/dewar/task"
)

// Mesos offers resources as soon as they are free, and placement gives them to the first pending
// task that fits. On a full cluster, every restart of a service would then lose an instance to some
// waiting job, and the victims of a preemption would get their own resources back.
//
// An earmark prevents that. It sets aside the resources of one task on one agent for an owner,
// which is an instance or a whole job. The earmark binds other tasks: they must leave that amount
// free, but may use the rest of the agent. earmarkKind lists the kinds, and earmark.binds the
// exceptions. Mesos knows nothing of earmarks, and may still offer the resources to another
// framework.
//
// refreshEarmarks computes the earmarks for each Decision, from the State, the offers and the
// candidates in earmarks. None is in the log, so these rules can change without a new format. A new
// leader finds them again, except that it does not know the times of trackExit, takes every agent
// as new, and may gather on other agents.

// maxEarmarkTime limits how long resources stay idle for a slow instance. A task that is being
// killed has an earmark for this long, and after that only when it reports its stop (trackExit). An
// instance whose backoff is longer than this has no replacement earmark, and no fallback earmark
// while more than this remains of the backoff.
const maxEarmarkTime = time.Minute

// arrivalEarmarkTime is how long a coverage earmark lasts after the first offer of an agent that is
// new to this session or was lost. A host that returns under a new agent ID gets its task only
// after the master has given up the old ID, which takes up to 90 seconds by default.
const arrivalEarmarkTime = 2 * time.Minute

// earmarkKind is the purpose of an earmark. Only services have the three kinds that belong to an
// instance, and only if they have no storage, whose resources Mesos reserves anyway.
type earmarkKind int

const (
	// replacementEarmark keeps the resources of a task that is stopping or has just exited for the
	// next task of its instance.
	replacementEarmark earmarkKind = iota

	// fallbackEarmark keeps the resources of an instance's last task that ran for a retry or a
	// rollback, while the replacement has yet to prove itself.
	fallbackEarmark

	// preemptionEarmark keeps room for one task of a preempting job on the agent of its victims.
	preemptionEarmark

	// coverageEarmark keeps room for one task of a job with instances: all on an agent that has
	// just appeared.
	coverageEarmark

	// gatheredEarmark collects resources for a pending replacement that has no replacement earmark,
	// for example because its host is gone. They are not free yet: batch tasks free them one exit
	// at a time. See earmarkGathered.
	gatheredEarmark
)

// earmark is one earmark on one agent.
type earmark struct {
	agent string

	// until is when a replacement or fallback earmark ends. It is zero for the other kinds.
	until time.Time

	// slot is the owner. Preemption and coverage earmarks are for the whole job, and leave
	// slot.Instance at 0. Every instance owns a preemption earmark. Every instance may use a
	// coverage earmark, but isOwnedBy matches only instance 0, so only that one is entitled by it.
	slot Slot

	// config determines the size of the earmark, and which jobs may ignore it (canPreempt). It is
	// the configuration of the old task for replacement and fallback earmarks, and otherwise that
	// of the task to be placed.
	config *Config

	// need has the resources and ports of config; earmarks.add sets it. Package place adds the
	// executor's overhead.
	need place.Need

	kind earmarkKind

	// used is set on a preemption earmark once this Decision has placed a task of the owner on the
	// agent. The earmark then entitles no further task; see bindingOn.
	used bool
}

// earmarks is the leader's state for earmarks. Its first four fields list the candidates that
// refreshEarmarks examines, so that it need not scan all tasks. It deletes those that turn out to
// have no earmark.
type earmarks struct {
	// preempted has the IDs of the agents with an Agent.EarmarkedFor.
	preempted map[string]bool

	earmarkCache

	// exiting maps the ID of a task that is about to exit to the end of its earmark. The earmark
	// must exist before the exit, because the offer can arrive before the terminal report is in the
	// log. Batch tasks are entered too, but get no earmark.
	exiting map[string]time.Time

	// arrived maps the ID of an agent that has just appeared to the end of its coverage earmarks.
	arrived map[string]time.Time

	// gatherer chooses the agents of gathered earmarks, and remembers them between Decisions.
	gatherer place.Gatherer

	// byAgent has the earmarks of the current Decision, by agent ID.
	byAgent map[string][]*earmark

	// uncached lists those of them that the next Decision discards, because they are not in the
	// earmarkCache.
	uncached []*earmark

	// firstInLine has, by job and instance, each task that awaits placement and has a replacement
	// earmark, or is in flight and not Hostless. Such a task is tried even if an older task of its
	// queue does not fit (assignEntitled). During a rollout, the older task even waits for it
	// (awaitedSibling).
	firstInLine map[Key]map[int]*Task
}

// trackReplacement enters the candidates that follow from the new status of a task:
//
//   - A task that is being killed will soon free its resources.
//   - A service's task that has exited, or a replacement that is not placed, leaves its instance
//     between two tasks.
//   - A batch task that has exited has freed resources that can be gathered. The exit of a cron run
//     is not progress for the gatherer, because the next run may take them again.
func (l *Leader) trackReplacement(t *Task) {
	waits := t.Status == TaskPending || t.Status == TaskThrottled
	switch {
	case t.Status == TaskKilling:
		l.earmarks.expectExit(t.ID, t.Since().Add(maxEarmarkTime))
	case ((waits && t.Ancestor != "") || t.Status.isTerminal()) && l.state.Config(t).Job.Service:
		l.earmarks.trackInstance(t.Slot())
	case t.Status.isTerminal() && t.Agent != "":
		l.earmarks.gatherer.RecordExit(t.Agent, !ignoresGathering(&l.state.Config(t).Job))
	}
}

// trackExit earmarks the resources of a task that reports that it is stopping or has exited. From
// then on, the master may offer them at any moment, even before the terminal report is in the log.
func (l *Leader) trackExit(now time.Time, r Reported) {
	if r.Status.isTerminal() || r.Killing || (r.Health != nil && r.Health.Stopping) {
		l.earmarks.expectExit(r.Task, now.Add(offerSettleTime))
	}
}

func (es *earmarks) expectExit(task string, until time.Time) {
	initMap(&es.exiting)
	es.exiting[task] = later(es.exiting[task], until)
}

// refreshEarmarks computes the earmarks of a Decision. If an agent has fewer than before, or a job
// fewer tasks in firstInLine, it makes pending tasks try again.
func (l *Leader) refreshEarmarks(now time.Time, d *Decision) {
	for id := range l.earmarks.preempted {
		l.earmarks.agentChanged(id) // earmarkFallback looks at the other earmarks there
	}
	stale := l.earmarks.popStale(now)
	before := l.earmarks.discard(stale)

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
	// This needs firstInLine to be complete, and exiting to still have the batch tasks.
	l.earmarkGathered(now)
	for id, until := range l.earmarks.exiting {
		if !l.earmarkExiting(now, l.state.Tasks[id], until, d) {
			delete(l.earmarks.exiting, id)
		}
	}
	for agent := range l.earmarks.arrived {
		if !l.earmarkForCoverage(now, agent, d) {
			delete(l.earmarks.arrived, agent)
		}
	}
	l.retryAfterRelease(before)
}

// earmarkCounts has the previous sizes of those entries of byAgent and firstInLine that may shrink.
type earmarkCounts struct {
	byAgent     map[string]int
	firstInLine map[Key]int
}

// discard removes the uncached earmarks, and what the stale instances have in byAgent and firstInLine.
func (es *earmarks) discard(stale map[Slot]bool) earmarkCounts {
	before := earmarkCounts{byAgent: map[string]int{}, firstInLine: map[Key]int{}}
	discarded := es.uncached
	es.uncached = nil
	for slot := range stale {
		discarded = append(discarded, es.replaced[slot].list...)
		es.replaced[slot].list = nil

		line := es.firstInLine[slot.Job]
		before.firstInLine[slot.Job] = max(before.firstInLine[slot.Job], len(line))
		delete(line, slot.Instance)
		if len(line) == 0 {
			delete(es.firstInLine, slot.Job)
		}
	}
	for _, e := range discarded {
		onAgent := es.byAgent[e.agent]
		before.byAgent[e.agent] = max(before.byAgent[e.agent], len(onAgent))
		if len(onAgent) == 1 {
			delete(es.byAgent, e.agent)
		} else {
			es.byAgent[e.agent] = slices.DeleteFunc(onAgent, func(other *earmark) bool { return other == e })
		}
	}
	return before
}

// retryAfterRelease makes pending tasks try again if any of the counts has fallen.
func (l *Leader) retryAfterRelease(before earmarkCounts) {
	for job, n := range before.firstInLine {
		// Tasks that waited for an awaitedSibling have let offers be declined.
		if len(l.earmarks.firstInLine[job]) < n && l.state.Counts(job)[TaskPending] > 0 {
			l.hasNewOffers = true
			l.needsOffers = true
		}
	}
	for agent, n := range before.byAgent {
		if len(l.earmarks.byAgent[agent]) < n { // other tasks may fit now
			l.hasNewOffers = true
			l.needsOffers = l.needsOffers || !l.pool.HasOffer(agent)
		}
	}
}

// earmarkForInstance adds the earmarks of an instance in the earmarkCache, or removes the instance
// from there if it needs none.
func (l *Leader) earmarkForInstance(now time.Time, slot Slot) {
	waits := l.earmarkForReplacement(now, slot)
	mayFallBack := l.earmarkFallback(now, slot)
	if waits || mayFallBack {
		l.earmarks.scheduleExpiry(slot)
	} else {
		delete(l.earmarks.replaced, slot)
	}
	if waits && l.state.Instances[slot].hasLongBackoff(now) { // time alone can give it a fallback earmark
		l.earmarks.instanceChanged(slot)
	}
}

// hasLongBackoff reports whether more than maxEarmarkTime remains of the instance's backoff.
func (inst *Instance) hasLongBackoff(now time.Time) bool { return inst.After.Sub(now) > maxEarmarkTime }

// earmarkExiting adds the replacement earmark of a task that is about to exit, and reports whether
// there is one. t may be nil.
func (l *Leader) earmarkExiting(now time.Time, t *Task, until time.Time, d *Decision) bool {
	if t.activeAgent() == "" || !now.Before(until) || !l.keepsFreed(t) {
		return false
	}
	l.earmarks.addUncached(&earmark{agent: t.Agent, until: until, slot: t.Slot(), config: l.state.Config(t), kind: replacementEarmark})
	d.wakeAt(until)
	return true
}

// earmarkForPreemptor adds the preemption earmark on an agent, which may be nil, and reports
// whether there is one. The job must still have a pending task without storage: an update may have
// added storage since, and such a task cannot preempt.
func (l *Leader) earmarkForPreemptor(now time.Time, a *Agent, d *Decision) bool {
	if a == nil || !now.Before(a.EarmarkedUntil) {
		return false
	}
	for _, q := range l.queues[a.EarmarkedFor] {
		if slices.ContainsFunc(q.tasks, l.isPending) && len(l.state.jobOf(q).Task.Storage) == 0 {
			l.earmarks.addUncached(&earmark{agent: a.ID, slot: Slot{Job: q.job}, config: l.state.Jobs[q.job].Configs[q.revision], kind: preemptionEarmark})
			d.wakeAt(a.EarmarkedUntil)
			return true
		}
	}
	return false
}

// earmarkForCoverage adds an earmark on a new agent for each job with instances: all that could run
// there but has no task there yet, and reports whether there are any. A job gets no new instance
// during its update, so an update extends the earmarks.
func (l *Leader) earmarkForCoverage(now time.Time, agent string, d *Decision) (earmarked bool) {
	for key := range l.coverage.jobs {
		job := l.state.Jobs[key]
		covers := func(id string) bool { return l.state.Tasks[id].Job == key && l.state.Tasks[id].Status.Active() }
		if job == nil || !now.Before(l.earmarks.arrived[agent]) || slices.ContainsFunc(l.tasksOn[agent], covers) {
			continue
		}
		// No group, so that the job's task on the host's previous agent does not count against its
		// limit of one per host.
		need := needOf("", job.latestConfig())
		if !l.pool.IsEligible(need, agent) || !l.agents[agent].Offer.Covers(need.Resources) {
			continue
		}
		if job.Update != nil {
			l.earmarks.arrived[agent] = now.Add(arrivalEarmarkTime)
		}
		l.earmarks.addUncached(&earmark{agent: agent, slot: Slot{Job: key}, config: job.latestConfig(), kind: coverageEarmark})
		d.wakeAt(l.earmarks.arrived[agent])
		earmarked = true
	}
	return earmarked
}

// earmarkForReplacement adds the replacement earmark of an instance whose newest task is not placed
// yet. It adds that task to firstInLine if it belongs there, and reports whether it does.
func (l *Leader) earmarkForReplacement(now time.Time, slot Slot) bool {
	s, inst := l.state, l.state.Instances[slot]
	if inst == nil {
		return false
	}
	t := s.Tasks[inst.Task]
	if t == nil || (t.Status != TaskPending && t.Status != TaskThrottled) {
		return false
	}
	// An update that has stopped the instance's task fails unless the replacement is placed, so
	// that goes first even without an earmark.
	inFlight := !inst.Updating.IsZero() && !inst.Hostless
	if !l.earmarkFromAncestor(now, t) && !inFlight {
		return false
	}
	if l.earmarks.firstInLine[t.Job] == nil {
		initMap(&l.earmarks.firstInLine)
		l.earmarks.firstInLine[t.Job] = map[int]*Task{}
	}
	l.earmarks.firstInLine[t.Job][t.Instance] = t
	return true
}

// earmarkFromAncestor earmarks the resources of t's last placed ancestor for t, and reports whether
// it has. The earmark ends after freedOfferTimeout: if t is still pending by then, the resources
// have gone elsewhere or do not suit it.
func (l *Leader) earmarkFromAncestor(now time.Time, t *Task) bool {
	s := l.state
	old, pendingFrom := s.placedAncestor(t), t.Since()
	if t.Status == TaskThrottled {
		pendingFrom = t.Until
	}
	if old == nil || old.Status.Active() || pendingFrom.Sub(old.Since()) > maxEarmarkTime {
		return false
	}
	start := later(later(pendingFrom, old.Since()), l.subscribedAt)
	timeout := freedOfferTimeout
	// t is larger than its ancestor, so the earmark alone may never be enough. Give it up sooner.
	if !resourcesOf(s.Config(old)).Covers(resourcesOf(s.Config(t))) {
		timeout = placementTime
	}
	l.earmarks.dependOnAgent(old)
	return l.earmarkFreed(now, old, replacementEarmark, start.Add(timeout))
}

// earmarkFallback adds the fallback earmark of an instance, and reports whether it needs one. A
// replacement may be smaller than the old task, or be placed on a broken host. If it then fails,
// its own resources are of no use to a retry or a rollback. So the resources of the last task that
// ran stay earmarked until a replacement runs or, in an update, until the instance is no longer in
// flight. They do so for at most freedOfferTimeout, plus start_timeout and watch in an update.
func (l *Leader) earmarkFallback(now time.Time, slot Slot) bool {
	s, job, inst := l.state, l.state.Jobs[slot.Job], l.state.Instances[slot]
	if inst == nil || inst.hasLongBackoff(now) {
		return false
	}
	updating := job.Update != nil && !inst.Updating.IsZero()
	t := s.Tasks[inst.Task]
	old := t
	for old != nil && (old.Ran.IsZero() || (updating && old.Revision == job.Update.Revision)) {
		old = s.Tasks[old.Ancestor]
	}
	if old == nil || old.Status.Active() {
		return false
	}
	l.earmarks.dependOnAgent(old)
	hasReturned := t.Agent == old.Agent && resourcesOf(s.Config(t)).Covers(resourcesOf(s.Config(old)))
	// No earmark is needed if the replacement occupies at least the same resources, which its own
	// exit would free. Nor is there one for a pending replacement that is too large for the old
	// agent.
	if hasReturned || (t.Agent == "" && !l.capacityOf(old.Agent).Covers(resourcesOf(s.Config(t)))) {
		return false
	}
	until := old.Since().Add(freedOfferTimeout)
	if c := job.updateConfig(); updating && !inst.Hostless {
		until = until.Add(time.Duration(c.StartTimeout + c.Watch))
	}
	// A replacement earmark may cover the same resources already.
	if slices.ContainsFunc(l.earmarks.byAgent[old.Agent], func(e *earmark) bool { return e.slot == slot && e.config == s.Config(old) }) {
		return true
	}
	return l.earmarkFreed(now, old, fallbackEarmark, until)
}

// earmarkGathered adds an earmark on each agent that the gatherer has chosen for a waiter, which is
// a task that mayGather. It must run before the Decision uses or declines offers.
//
// Gathering starts when an agent makes an offer after the exit of a batch task. The agent goes to
// the oldest waiter that would fit there once its batch tasks have exited. A waiter has at most one
// agent, and an agent one waiter. Gathering has no time limit. It ends when the task is placed or
// may no longer gather, when the agent is lost, or when an offer shows that the exits would no
// longer suffice. A waiter also changes agents if the exits stall; see place.Gatherer.Update.
func (l *Leader) earmarkGathered(now time.Time) {
	if l.earmarks.gatherer.NeedsUpdate() {
		l.earmarks.gatherer.Update(now, l.pool, l.findWaiters(now), l.batchTasksOn)
	}
	for agent, id := range l.earmarks.gatherer.Targets() {
		if t := l.state.Tasks[id]; l.mayGather(t) && !l.agents.isLost(agent) {
			l.earmarks.addUncached(&earmark{agent: agent, slot: t.Slot(), config: l.state.Config(t), kind: gatheredEarmark})
		} else {
			l.earmarks.gatherer.Release(agent)
		}
	}
}

// mayGather reports whether t, a task of a service or nil, is a pending replacement with no other
// way to get resources: it is not in firstInLine, has not preempted, and has no storage. An
// instance that has never been placed does not gather.
func (l *Leader) mayGather(t *Task) bool {
	return t != nil && t.Status == TaskPending && l.state.placedAncestor(t) != nil &&
		l.earmarks.firstInLine[t.Job][t.Instance] == nil && !t.hasPreempted() && !l.state.Config(t).hasStorage()
}

// ignoresGathering reports whether the tasks of a job may use gathered resources. Gathering has no
// time limit, so it must not keep another service down, or delay a cron run until the next one is
// due.
func ignoresGathering(job *task.Job) bool { return job.Service || job.CronSchedule != "" }

// findWaiters returns the tasks that may gather, up to maxPlacementsPerJob from each queue.
func (l *Leader) findWaiters(now time.Time) (waiters []place.Waiter) {
	for _, queues := range l.queues {
		for _, q := range queues {
			if !slices.ContainsFunc(q.tasks, l.isPending) || !l.state.jobOf(q).Service {
				continue
			}
			limit := len(waiters) + maxPlacementsPerJob
			for i := 0; i < len(q.tasks) && len(waiters) < limit; i++ {
				if t := l.state.Tasks[q.tasks[i]]; l.mayGather(t) {
					need := q.needOf(l.state, t)
					need.Avoid = l.excludedFor(now, t)
					waiters = append(waiters, place.Waiter{Task: t.ID, Since: t.Since(), Need: need})
				}
			}
		}
	}
	return waiters
}

// batchTasksOn returns the batch tasks on an agent whose exit would add to its offers. It omits
// those with storage, whose resources stay reserved, and exiting ones, whose resources may be in
// the offers already.
func (l *Leader) batchTasksOn(agent string) (tasks []place.FiniteTask) {
	for _, id := range l.tasksOn[agent] {
		t := l.state.Tasks[id]
		if c := l.state.Config(t); t.Status.Active() && !c.Job.Service && !c.hasStorage() && l.earmarks.exiting[id].IsZero() {
			tasks = append(tasks, place.FiniteTask{Resources: resourcesOf(c), Ports: len(t.Ports), Started: t.Since()})
		}
	}
	return tasks
}

// capacityOf estimates what an agent would offer if all of its tasks exited.
func (l *Leader) capacityOf(agent string) place.Resources {
	total := l.agents[agent].Offer.Resources
	for _, id := range l.tasksOn[agent] {
		if t := l.state.Tasks[id]; t.Status.Active() || t.Since().After(l.agents[agent].Offered) {
			r := resourcesOf(l.state.Config(t))
			total = place.Resources{CPU: total.CPU + r.CPU, RAM: total.RAM + r.RAM, Disk: total.Disk + r.Disk, GPU: total.GPU + r.GPU}
		}
	}
	return total
}

// earmarkFreed adds a cached earmark on the resources of old that lasts until the given time, and
// reports whether there is one.
func (l *Leader) earmarkFreed(now time.Time, old *Task, kind earmarkKind, until time.Time) bool {
	if !now.Before(until) || !l.keepsFreed(old) {
		return false
	}
	e := &earmark{agent: old.Agent, until: until, slot: old.Slot(), config: l.state.Config(old), kind: kind}
	l.earmarks.add(e)
	cached := l.earmarks.replaced[e.slot]
	cached.list = append(cached.list, e)
	return true
}

// keepsFreed reports whether the resources that a task frees may be earmarked for its instance.
func (l *Leader) keepsFreed(old *Task) bool {
	s, c := l.state, l.state.Config(old)
	switch {
	case !c.Job.Service || c.hasStorage():
		return false
	case !s.isWanted(s.Jobs[old.Job], old.Instance) || old.PreemptedFor != "":
		return false
	case s.Drains[old.Host] != nil || l.agents.isLost(old.Agent) || l.shutdowns.agents[old.Agent] != nil:
		return false
	// The task was only given up, and has freed nothing. The case above misses this if the agent
	// was lost before this session.
	case old.Status == TaskLost && old.mayRun():
		return false
	}
	return true
}

func (es *earmarks) add(e *earmark) {
	e.need = place.Need{Resources: resourcesOf(e.config), Ports: e.config.Ports, FixedPorts: e.config.Job.Task.Ports}
	initMap(&es.byAgent)
	es.byAgent[e.agent] = append(es.byAgent[e.agent], e)
}

// addUncached adds an earmark for the current Decision only.
func (es *earmarks) addUncached(e *earmark) {
	es.add(e)
	es.uncached = append(es.uncached, e)
}

// bindingOn returns the place.Need.Earmarked for a task of the given instance and configuration.
//
// A task that fits into an earmark of its own is entitled on that agent. Without that rule, two
// owners would block each other when the resources of only one had been offered so far. A gathered
// earmark entitles no task, because its resources were never the owner's.
func (es *earmarks) bindingOn(slot Slot, config *Config) func(agent string) []*place.Need {
	if len(es.byAgent) == 0 {
		return nil
	}
	suffices := func(e *earmark) bool {
		return e.isOwnedBy(slot) && e.kind != gatheredEarmark && !e.used && e.need.Covers(resourcesOf(config))
	}
	return func(agent string) (needs []*place.Need) {
		entitled := slices.ContainsFunc(es.byAgent[agent], suffices)
		for _, e := range es.byAgent[agent] {
			if e.binds(slot, config, entitled) {
				needs = append(needs, &e.need)
			}
		}
		return needs
	}
}

func (e *earmark) isOwnedBy(slot Slot) bool {
	return e.slot == slot || (e.kind == preemptionEarmark && e.slot.Job == slot.Job)
}

// binds reports whether a task of the given instance and configuration must leave the earmark's
// resources free. See bindingOn for entitled.
func (e *earmark) binds(slot Slot, config *Config, entitled bool) bool {
	switch {
	case e.isOwnedBy(slot):
		return false
	// Victims have been stopped for it, so even a job that could preempt the owner must respect it.
	case e.kind == preemptionEarmark:
		return true
	case entitled || canPreempt(&config.Job, &e.config.Job):
		return false
	// No particular task needs these yet, so the whole job may use them. Jobs with instances: all
	// share theirs, or two of them could keep each other off a small host.
	case e.kind == fallbackEarmark || e.kind == coverageEarmark:
		bothEverywhere := e.config.Job.Everywhere && config.Job.Everywhere
		return e.slot.Job != slot.Job && !bothEverywhere
	case e.kind == gatheredEarmark:
		return !ignoresGathering(&config.Job)
	}
	return true
}

// awaitedSibling returns the task that must be placed before the pending task t, or nil. During a
// rollout, that is a newer task in firstInLine. Earmarks do not cover limit constraints: with one
// task per host, an instance that was pending all along could take the host that the rollout has
// just freed, and the replaced instance would fail for lack of one.
func (l *Leader) awaitedSibling(t *Task) (first *Task) {
	firstInLine, job := l.earmarks.firstInLine[t.Job], l.state.Jobs[t.Job]
	if len(firstInLine) == 0 || (job.Update == nil && job.Rolling == nil) || l.state.isTiedToHost(t) {
		return nil
	}
	// A skipped instance waits even if it has an earmark, because the update succeeds without it.
	if firstInLine[t.Instance] != nil && !job.skipsUnplaced(t.Instance) {
		return nil
	}
	for _, other := range firstInLine {
		if other.Number > t.Number && (first == nil || other.Number < first.Number) {
			first = other
		}
	}
	return first
}

// explainEarmarks adds to causes the pending tasks of a job that nextPending skips, because of lost
// hosts or an awaitedSibling. ExplainPending reports the earmarks that bind a task.
func (l *Leader) explainEarmarks(job Key, causes map[string]v1.Cause) {
	for t := range l.state.ActiveTasks(job) {
		if t.Status != TaskPending {
			continue
		}
		if l.state.endangersHost(t) {
			causes[t.ID] = Causef(v1.CauseHostsLost, "not placed, because hosts were lost or rebooted soon after starting revision %d", t.Revision)
		} else if first := l.awaitedSibling(t); first != nil {
			causes[t.ID] = Causef(v1.CauseUpdateFirst, "instance %d is being replaced, and gets a host first", first.Instance)
		}
	}
}

// placedAncestor returns the latest ancestor of a task that was placed, or nil.
func (s *State) placedAncestor(t *Task) *Task {
	ancestor := s.Tasks[t.Ancestor]
	for ancestor != nil && ancestor.Agent == "" {
		ancestor = s.Tasks[ancestor.Ancestor]
	}
	return ancestor
}
