package core

import (
	"slices"
	"time"

	v1 "github.com/dewarhq/dewar/scheduler/api/v1"
	"github.com/dewarhq/dewar/scheduler/place"
	"github.com/dewarhq/dewar/task"
)

// What the task of a service frees goes to its replacement, and what a preemption frees to the job that
// preempted. A new agent has room for the jobs with instances: all. Each has an earmark on those resources,
// which other tasks must leave free. A replacement that has none gathers what batch tasks free. Earmarks follow
// from the State and the offers, so a new leader finds them again.

// maxEarmarkTime is the longest stop, and the longest backoff, throughout which an earmark lasts.
const maxEarmarkTime = time.Minute

// arrivalEarmarkTime outlasts the time that the master takes to give up the previous agent of a host.
const arrivalEarmarkTime = 2 * time.Minute

type earmarkKind int

const (
	replacementEarmark earmarkKind = iota
	fallbackEarmark
	preemptionEarmark
	coverageEarmark
	gatheredEarmark
)

// earmark keeps the resources of one task free on an agent.
type earmark struct {
	slot   Slot    // Instance is not set for a preemption, or on a new agent
	config *Config // of the task that has freed the resources, or that has preempted
	need   place.Need
	kind   earmarkKind
	used   bool // a task of this decision has taken what the preemption freed
}

// earmarks is the leader's state for earmarks.
type earmarks struct {
	// Where to look for earmarks.
	preempted map[string]bool      // IDs of agents with a EarmarkedFor
	replaced  map[Slot]bool        // instances of services that may be between two tasks
	exiting   map[string]time.Time // by task ID, until when its resources may be offered ahead of its exit
	arrived   map[string]time.Time // by agent ID, until when it may await a job with instances: all
	gatherer  place.Gatherer

	// The earmarks of the current decision.
	byAgent     map[string][]*earmark
	firstInLine map[Key]map[int]*Task // by job and instance, the replacements that come before their siblings
}

// trackReplacement makes the next decision look for an earmark of a task's instance.
func (l *Leader) trackReplacement(t *Task) {
	waits := t.Status == TaskPending || t.Status == TaskThrottled
	switch {
	case t.Status == TaskKilling:
		l.earmarks.expectExit(t.ID, t.Since().Add(maxEarmarkTime))
	case ((waits && t.Ancestor != "") || t.Status.isTerminal()) && l.state.Config(t).Job.Service:
		initMap(&l.earmarks.replaced)
		l.earmarks.replaced[t.Slot()] = true
	case t.Status.isTerminal() && t.Agent != "":
		l.earmarks.gatherer.RecordExit(t.Agent, !ignoresGathering(&l.state.Config(t).Job))
	}
}

// trackExit earmarks the resources of a task that reports its stop. The master may offer them with any
// such report, while the terminal one is still on its way to the log.
func (l *Leader) trackExit(now time.Time, r Reported) {
	if r.Status.isTerminal() || r.Killing || (r.Health != nil && r.Health.Stopping) {
		l.earmarks.expectExit(r.Task, now.Add(offerSettleTime))
	}
}

func (es *earmarks) expectExit(task string, until time.Time) {
	initMap(&es.exiting)
	es.exiting[task] = later(es.exiting[task], until)
}

// refreshEarmarks finds the earmarks of a decision.
func (l *Leader) refreshEarmarks(now time.Time, d *Decision) {
	before, firstInLineBefore := l.earmarks.byAgent, l.earmarks.firstInLine
	l.earmarks.byAgent = nil
	l.earmarks.firstInLine = nil
	for id := range l.earmarks.preempted {
		if !l.earmarkForPreemptor(now, l.state.Agents[id], d) {
			delete(l.earmarks.preempted, id)
		}
	}
	for slot := range l.earmarks.replaced {
		waits := l.earmarkForReplacement(now, slot, d)
		mayFallBack := l.earmarkFallback(now, slot, d)
		if !waits && !mayFallBack {
			delete(l.earmarks.replaced, slot)
		}
	}
	l.earmarkGathered(now) // requires the firstInLine, and the exiting batch tasks
	for id, until := range l.earmarks.exiting {
		if t := l.state.Tasks[id]; t.activeAgent() == "" || l.earmarkFreed(now, t, until, d) == nil {
			delete(l.earmarks.exiting, id)
		}
	}
	for agent := range l.earmarks.arrived {
		if !l.earmarkForCoverage(now, agent, d) {
			delete(l.earmarks.arrived, agent)
		}
	}
	for job, old := range firstInLineBefore {
		if len(l.earmarks.firstInLine[job]) < len(old) && l.state.Counts(job)[TaskPending] > 0 { // siblings may have let offers pass
			l.hasNewOffers = true
			l.needsOffers = true
		}
	}
	for agent, old := range before {
		if len(l.earmarks.byAgent[agent]) < len(old) { // other tasks may fit now
			l.hasNewOffers = true
			l.needsOffers = l.needsOffers || !l.pool.HasOffer(agent)
		}
	}
}

// earmarkForPreemptor adds the earmark on a reserved agent, which may be nil, and reports whether there is one.
// An update may have replaced the preemptor by a task with storage, which cannot preempt.
func (l *Leader) earmarkForPreemptor(now time.Time, a *Agent, d *Decision) bool {
	if a == nil || !now.Before(a.EarmarkedUntil) {
		return false
	}
	for _, q := range l.queues[a.EarmarkedFor] {
		if slices.ContainsFunc(q.tasks, l.isPending) && len(l.state.jobOf(q).Task.Storage) == 0 {
			l.earmarks.add(a.ID, earmark{slot: Slot{Job: q.job}, config: l.state.Jobs[q.job].Configs[q.revision], kind: preemptionEarmark})
			d.wakeAt(a.EarmarkedUntil)
			return true
		}
	}
	return false
}

// earmarkForCoverage adds the earmarks of jobs with instances: all on a new agent, and reports whether there are any.
// Such a job cannot start there during its update, or while the host's previous agent still has its task.
func (l *Leader) earmarkForCoverage(now time.Time, agent string, d *Decision) (earmarked bool) {
	for key := range l.coverage.jobs {
		job := l.state.Jobs[key]
		covers := func(id string) bool { return l.state.Tasks[id].Job == key && l.state.Tasks[id].Status.Active() }
		if job == nil || !now.Before(l.earmarks.arrived[agent]) || slices.ContainsFunc(l.tasksOn[agent], covers) {
			continue
		}
		need := needOf("", job.latestConfig()) // without siblings
		if !l.pool.IsEligible(need, agent) || !l.agents[agent].Offer.Covers(need.Resources) {
			continue
		}
		if job.Update != nil {
			l.earmarks.arrived[agent] = now.Add(arrivalEarmarkTime)
		}
		l.earmarks.add(agent, earmark{slot: Slot{Job: key}, config: job.latestConfig(), kind: coverageEarmark})
		d.wakeAt(l.earmarks.arrived[agent])
		earmarked = true
	}
	return earmarked
}

// earmarkForReplacement adds the earmark of an instance whose newest task is not placed yet, and reports whether
// that task is a claimant.
func (l *Leader) earmarkForReplacement(now time.Time, slot Slot, d *Decision) bool {
	s, inst := l.state, l.state.Instances[slot]
	if inst == nil {
		return false
	}
	t := s.Tasks[inst.Task]
	if t == nil || (t.Status != TaskPending && t.Status != TaskThrottled) {
		return false
	}
	inFlight := !inst.Updating.IsZero() && !inst.Hostless // its update depends on it, even if it has freed nothing
	if !l.earmarkFromAncestor(now, t, d) && !inFlight {
		return false
	}
	if l.earmarks.firstInLine[t.Job] == nil {
		initMap(&l.earmarks.firstInLine)
		l.earmarks.firstInLine[t.Job] = map[int]*Task{}
	}
	l.earmarks.firstInLine[t.Job][t.Instance] = t
	return true
}

// earmarkFromAncestor adds the earmark of a task that is not placed yet, and reports whether it has one. A task
// that is in a long backoff, or that does not fit once the resources are offered, has none.
func (l *Leader) earmarkFromAncestor(now time.Time, t *Task, d *Decision) bool {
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
	if !resourcesOf(s.Config(old)).Covers(resourcesOf(s.Config(t))) { // it may fit nowhere
		timeout = placementTime
	}
	return l.earmarkFreed(now, old, start.Add(timeout), d) != nil
}

// earmarkFallback keeps the resources of an instance's last working task until its replacement runs or, in
// an update, has passed its watch. That replacement may have another size, or be on a broken host, so it
// leaves nothing that a retry or a rollback could use. It reports whether there is such an earmark.
func (l *Leader) earmarkFallback(now time.Time, slot Slot, d *Decision) bool {
	s, job, inst := l.state, l.state.Jobs[slot.Job], l.state.Instances[slot]
	if inst == nil || inst.After.Sub(now) > maxEarmarkTime {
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
	hasReturned := t.Agent == old.Agent && resourcesOf(s.Config(t)).Covers(resourcesOf(s.Config(old)))
	if hasReturned || (t.Agent == "" && !l.capacityOf(old.Agent).Covers(resourcesOf(s.Config(t)))) {
		return false
	}
	until := old.Since().Add(freedOfferTimeout)
	if c := job.updateConfig(); updating && !inst.Hostless {
		until = until.Add(time.Duration(c.StartTimeout + c.Watch))
	}
	if slices.ContainsFunc(l.earmarks.byAgent[old.Agent], func(e *earmark) bool { return e.slot == slot && e.config == s.Config(old) }) {
		return true
	}
	e := l.earmarkFreed(now, old, until, d)
	if e != nil {
		e.kind = fallbackEarmark
	}
	return e != nil
}

// earmarkGathered adds the earmarks of replacements on what the batch tasks of an agent free.
func (l *Leader) earmarkGathered(now time.Time) {
	if l.earmarks.gatherer.NeedsUpdate() {
		l.earmarks.gatherer.Update(now, l.pool, l.findWaiters(now), l.batchTasksOn)
	}
	for agent, id := range l.earmarks.gatherer.Targets() {
		if t := l.state.Tasks[id]; l.mayGather(t) && !l.agents.isLost(agent) {
			l.earmarks.add(agent, earmark{slot: t.Slot(), config: l.state.Config(t), kind: gatheredEarmark})
		} else {
			l.earmarks.gatherer.Release(agent)
		}
	}
}

// mayGather reports whether the task of a service, which may be nil, is a pending replacement without
// another earmark or a reservation.
func (l *Leader) mayGather(t *Task) bool {
	return t != nil && t.Status == TaskPending && l.state.placedAncestor(t) != nil &&
		l.earmarks.firstInLine[t.Job][t.Instance] == nil && !t.hasPreempted() && !l.state.Config(t).hasStorage()
}

// ignoresGathering reports whether the tasks of a job may use what a replacement has gathered. A hold has no
// time limit, and a cron run that waits is lost when the next one is due.
func ignoresGathering(job *task.Job) bool { return job.Service || job.CronSchedule != "" }

// findWaiters returns the first tasks of each queue that may gather.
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

// batchTasksOn returns the batch tasks of an agent whose resources are neither reserved nor offered already.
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

// earmarkFreed earmarks the resources of a task for its instance until some time, unless the instance cannot
// use them, or has them reserved in Mesos. It returns the earmark, or nil.
func (l *Leader) earmarkFreed(now time.Time, old *Task, until time.Time, d *Decision) *earmark {
	s, c := l.state, l.state.Config(old)
	switch {
	case !now.Before(until) || !c.Job.Service || c.hasStorage() || !s.isWanted(s.Jobs[old.Job], old.Instance):
		return nil
	case old.PreemptedFor != "" || s.Drains[old.Host] != nil || l.agents.isLost(old.Agent) || l.shutdowns.agents[old.Agent] != nil:
		return nil
	case old.Status == TaskLost && old.mayRun(): // it has freed nothing, and a new leader does not know that its agent is lost
		return nil
	}
	d.wakeAt(until)
	return l.earmarks.add(old.Agent, earmark{slot: old.Slot(), config: c, kind: replacementEarmark})
}

func (es *earmarks) add(agent string, e earmark) *earmark {
	e.need = place.Need{Resources: resourcesOf(e.config), Ports: e.config.Ports, FixedPorts: e.config.Job.Task.Ports}
	initMap(&es.byAgent)
	es.byAgent[agent] = append(es.byAgent[agent], &e)
	return &e
}

// bindingOn returns the place.Need.Earmarked for a task of an instance. The earmark of a replacement does not bind
// a task that may preempt it, or one that takes no more than its own earmark.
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

func (e *earmark) binds(slot Slot, config *Config, entitled bool) bool {
	switch {
	case e.isOwnedBy(slot):
		return false
	case e.kind == preemptionEarmark:
		return true
	case entitled || canPreempt(&config.Job, &e.config.Job):
		return false
	case e.kind == fallbackEarmark || e.kind == coverageEarmark:
		bothEverywhere := e.config.Job.Everywhere && config.Job.Everywhere
		return e.slot.Job != slot.Job && !bothEverywhere
	case e.kind == gatheredEarmark:
		return !ignoresGathering(&config.Job)
	}
	return true
}

// awaitedSibling returns a replacement that a rollout must place before an older pending task, or nil.
// Otherwise that task could use up a limit constraint, and the shortage would fail the replaced instance.
func (l *Leader) awaitedSibling(t *Task) (first *Task) {
	firstInLine, job := l.earmarks.firstInLine[t.Job], l.state.Jobs[t.Job]
	if len(firstInLine) == 0 || firstInLine[t.Instance] != nil || (job.Update == nil && job.Rolling == nil) || l.state.isTiedToHost(t) {
		return nil
	}
	for _, other := range firstInLine {
		if other.Number > t.Number && (first == nil || other.Number < first.Number) {
			first = other
		}
	}
	return first
}

// explainEarmarks adds to causes the pending tasks of a job that have an awaitedSibling.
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
