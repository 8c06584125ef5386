package core

import (
	"slices"
	"time"

	v1 "github.com/dewarhq/dewar/scheduler/api/v1"
	"github.com/dewarhq/dewar/scheduler/place"
	"github.com/dewarhq/dewar/task"
)

// What the task of a service frees goes to its replacement, and what a preemption frees to the job that
// preempted. A new agent has room for the jobs with instances: all. Each has a claim on those resources,
// which other tasks must leave free. A replacement that has none gathers what batch tasks free. Claims follow
// from the State and the offers, so a new leader finds them again.

// maxClaimTime is the longest stop, and the longest backoff, throughout which a claim lasts.
const maxClaimTime = time.Minute

// arrivalClaimTime outlasts the time that the master takes to give up the previous agent of a host.
const arrivalClaimTime = 2 * time.Minute

type claimKind int

const (
	replacementClaim claimKind = iota
	fallbackClaim
	preemptionClaim
	coverageClaim
	gatheredClaim
)

// claim keeps the resources of one task free on an agent.
type claim struct {
	slot   Slot    // Instance is not set for a preemption, or on a new agent
	config *Config // of the task that has freed the resources, or that has preempted
	need   place.Need
	kind   claimKind
	used   bool // a task of this decision has taken what the preemption freed
}

// claims is the leader's state for claims.
type claims struct {
	// Where to look for claims.
	reserved map[string]bool      // IDs of agents with a ReservedFor
	replaced map[Slot]bool        // instances of services that may be between two tasks
	exiting  map[string]time.Time // by task ID, until when its resources may be offered ahead of its exit
	arrived  map[string]time.Time // by agent ID, until when it may await a job with instances: all
	gatherer place.Gatherer

	// The claims of the current decision.
	byAgent   map[string][]*claim
	claimants map[Key]map[int]*Task // by job and instance, the replacements that come before their siblings
}

// watchReplacement makes the next decision look for a claim of a task's instance.
func (l *Leader) watchReplacement(t *Task) {
	waits := t.Status == TaskPending || t.Status == TaskThrottled
	switch {
	case t.Status == TaskKilling:
		l.claims.expectExit(t.ID, t.Since().Add(maxClaimTime))
	case ((waits && t.Ancestor != "") || t.Status.isTerminal()) && l.state.Config(t).Job.Service:
		initMap(&l.claims.replaced)
		l.claims.replaced[t.Slot()] = true
	case t.Status.isTerminal() && t.Agent != "":
		l.claims.gatherer.RecordExit(t.Agent, !ignoresHolds(&l.state.Config(t).Job))
	}
}

// watchExit claims the resources of a task that reports its stop. The master may offer them with any
// such report, while the terminal one is still on its way to the log.
func (l *Leader) watchExit(now time.Time, r Reported) {
	if r.Status.isTerminal() || r.Killing || (r.Health != nil && r.Health.Stopping) {
		l.claims.expectExit(r.Task, now.Add(offerSettleTime))
	}
}

func (cs *claims) expectExit(task string, until time.Time) {
	initMap(&cs.exiting)
	cs.exiting[task] = later(cs.exiting[task], until)
}

// refreshClaims finds the claims of a decision.
func (l *Leader) refreshClaims(now time.Time, d *Decision) {
	before, claimantsBefore := l.claims.byAgent, l.claims.claimants
	l.claims.byAgent = nil
	l.claims.claimants = nil
	for id := range l.claims.reserved {
		if !l.claimForPreemptor(now, l.state.Agents[id], d) {
			delete(l.claims.reserved, id)
		}
	}
	for slot := range l.claims.replaced {
		waits := l.claimForReplacement(now, slot, d)
		mayFallBack := l.claimFallback(now, slot, d)
		if !waits && !mayFallBack {
			delete(l.claims.replaced, slot)
		}
	}
	l.claimGathered(now) // requires the claimants, and the exiting batch tasks
	for id, until := range l.claims.exiting {
		if t := l.state.Tasks[id]; t.activeAgent() == "" || l.claimFreed(now, t, until, d) == nil {
			delete(l.claims.exiting, id)
		}
	}
	for agent := range l.claims.arrived {
		if !l.claimForCoverage(now, agent, d) {
			delete(l.claims.arrived, agent)
		}
	}
	for job, old := range claimantsBefore {
		if len(l.claims.claimants[job]) < len(old) && l.state.Counts(job)[TaskPending] > 0 { // siblings may have let offers pass
			l.hasNewOffers = true
			l.needsOffers = true
		}
	}
	for agent, old := range before {
		if len(l.claims.byAgent[agent]) < len(old) { // other tasks may fit now
			l.hasNewOffers = true
			l.needsOffers = l.needsOffers || !l.pool.HasOffer(agent)
		}
	}
}

// claimForPreemptor adds the claim on a reserved agent, which may be nil, and reports whether there is one.
// An update may have replaced the preemptor by a task with storage, which cannot preempt.
func (l *Leader) claimForPreemptor(now time.Time, a *Agent, d *Decision) bool {
	if a == nil || !now.Before(a.ReservedUntil) {
		return false
	}
	for _, q := range l.queues[a.ReservedFor] {
		if slices.ContainsFunc(q.tasks, l.isPending) && len(l.state.jobOf(q).Task.Storage) == 0 {
			l.claims.add(a.ID, claim{slot: Slot{Job: q.job}, config: l.state.Jobs[q.job].Configs[q.revision], kind: preemptionClaim})
			d.wakeAt(a.ReservedUntil)
			return true
		}
	}
	return false
}

// claimForCoverage adds the claims of jobs with instances: all on a new agent, and reports whether there are any.
// Such a job cannot start there during its update, or while the host's previous agent still has its task.
func (l *Leader) claimForCoverage(now time.Time, agent string, d *Decision) (claimed bool) {
	for key := range l.coverage.jobs {
		job := l.state.Jobs[key]
		covers := func(id string) bool { return l.state.Tasks[id].Job == key && l.state.Tasks[id].Status.Active() }
		if job == nil || !now.Before(l.claims.arrived[agent]) || slices.ContainsFunc(l.tasksOn[agent], covers) {
			continue
		}
		need := needOf("", job.latestConfig()) // without siblings
		if !l.pool.IsEligible(need, agent) || !l.agents[agent].Offer.Covers(need.Resources) {
			continue
		}
		if job.Update != nil {
			l.claims.arrived[agent] = now.Add(arrivalClaimTime)
		}
		l.claims.add(agent, claim{slot: Slot{Job: key}, config: job.latestConfig(), kind: coverageClaim})
		d.wakeAt(l.claims.arrived[agent])
		claimed = true
	}
	return claimed
}

// claimForReplacement adds the claim of an instance whose newest task is not placed yet, and reports whether
// that task is a claimant.
func (l *Leader) claimForReplacement(now time.Time, slot Slot, d *Decision) bool {
	s, inst := l.state, l.state.Instances[slot]
	if inst == nil {
		return false
	}
	t := s.Tasks[inst.Task]
	if t == nil || (t.Status != TaskPending && t.Status != TaskThrottled) {
		return false
	}
	inFlight := !inst.Updating.IsZero() && !inst.Hostless // its update depends on it, even if it has freed nothing
	if !l.claimFromAncestor(now, t, d) && !inFlight {
		return false
	}
	if l.claims.claimants[t.Job] == nil {
		initMap(&l.claims.claimants)
		l.claims.claimants[t.Job] = map[int]*Task{}
	}
	l.claims.claimants[t.Job][t.Instance] = t
	return true
}

// claimFromAncestor adds the claim of a task that is not placed yet, and reports whether it has one. A task
// that is in a long backoff, or that does not fit once the resources are offered, has none.
func (l *Leader) claimFromAncestor(now time.Time, t *Task, d *Decision) bool {
	s := l.state
	old, pendingFrom := s.placedAncestor(t), t.Since()
	if t.Status == TaskThrottled {
		pendingFrom = t.Until
	}
	if old == nil || old.Status.Active() || pendingFrom.Sub(old.Since()) > maxClaimTime {
		return false
	}
	start := later(later(pendingFrom, old.Since()), l.subscribedAt)
	timeout := freedOfferTimeout
	if !resourcesOf(s.Config(old)).Covers(resourcesOf(s.Config(t))) { // it may fit nowhere
		timeout = placementTime
	}
	return l.claimFreed(now, old, start.Add(timeout), d) != nil
}

// claimFallback keeps the resources of an instance's last working task until its replacement runs or, in
// an update, has passed its watch. That replacement may have another size, or be on a broken host, so it
// leaves nothing that a retry or a rollback could use. It reports whether there is such a claim.
func (l *Leader) claimFallback(now time.Time, slot Slot, d *Decision) bool {
	s, job, inst := l.state, l.state.Jobs[slot.Job], l.state.Instances[slot]
	if inst == nil || inst.After.Sub(now) > maxClaimTime {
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
	if slices.ContainsFunc(l.claims.byAgent[old.Agent], func(c *claim) bool { return c.slot == slot && c.config == s.Config(old) }) {
		return true
	}
	c := l.claimFreed(now, old, until, d)
	if c != nil {
		c.kind = fallbackClaim
	}
	return c != nil
}

// claimGathered adds the claims of replacements on what the batch tasks of an agent free.
func (l *Leader) claimGathered(now time.Time) {
	if l.claims.gatherer.NeedsUpdate() {
		l.claims.gatherer.Update(now, l.pool, l.findWaiters(now), l.batchTasksOn)
	}
	for agent, id := range l.claims.gatherer.Holds() {
		if t := l.state.Tasks[id]; l.mayGather(t) && !l.agents.isLost(agent) {
			l.claims.add(agent, claim{slot: t.Slot(), config: l.state.Config(t), kind: gatheredClaim})
		} else {
			l.claims.gatherer.Release(agent)
		}
	}
}

// mayGather reports whether the task of a service, which may be nil, is a pending replacement without
// another claim or a reservation.
func (l *Leader) mayGather(t *Task) bool {
	return t != nil && t.Status == TaskPending && l.state.placedAncestor(t) != nil &&
		l.claims.claimants[t.Job][t.Instance] == nil && !t.hasPreempted() && !l.state.Config(t).hasStorage()
}

// ignoresHolds reports whether the tasks of a job may use what a replacement has gathered. A hold has no
// time limit, and a cron run that waits is lost when the next one is due.
func ignoresHolds(job *task.Job) bool { return job.Service || job.CronSchedule != "" }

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
		if c := l.state.Config(t); t.Status.Active() && !c.Job.Service && !c.hasStorage() && l.claims.exiting[id].IsZero() {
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

// claimFreed claims the resources of a task for its instance until some time, unless the instance cannot
// use them, or has them reserved in Mesos. It returns the claim, or nil.
func (l *Leader) claimFreed(now time.Time, old *Task, until time.Time, d *Decision) *claim {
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
	return l.claims.add(old.Agent, claim{slot: old.Slot(), config: c, kind: replacementClaim})
}

func (cs *claims) add(agent string, c claim) *claim {
	c.need = place.Need{Resources: resourcesOf(c.config), Ports: c.config.Ports, FixedPorts: c.config.Job.Task.Ports}
	initMap(&cs.byAgent)
	cs.byAgent[agent] = append(cs.byAgent[agent], &c)
	return &c
}

// keptFrom returns the place.Need.Kept for a task of an instance. The claim of a replacement does not bind
// a task that may preempt it, or one that takes no more than its own claim.
func (cs *claims) keptFrom(slot Slot, config *Config) func(agent string) []*place.Need {
	if len(cs.byAgent) == 0 {
		return nil
	}
	suffices := func(c *claim) bool {
		return c.isOwnedBy(slot) && c.kind != gatheredClaim && !c.used && c.need.Covers(resourcesOf(config))
	}
	return func(agent string) (needs []*place.Need) {
		entitled := slices.ContainsFunc(cs.byAgent[agent], suffices)
		for _, c := range cs.byAgent[agent] {
			if c.binds(slot, config, entitled) {
				needs = append(needs, &c.need)
			}
		}
		return needs
	}
}

func (c *claim) isOwnedBy(slot Slot) bool {
	return c.slot == slot || (c.kind == preemptionClaim && c.slot.Job == slot.Job)
}

func (c *claim) binds(slot Slot, config *Config, entitled bool) bool {
	switch {
	case c.isOwnedBy(slot):
		return false
	case c.kind == preemptionClaim:
		return true
	case entitled || canPreempt(&config.Job, &c.config.Job):
		return false
	case c.kind == fallbackClaim || c.kind == coverageClaim:
		bothEverywhere := c.config.Job.Everywhere && config.Job.Everywhere
		return c.slot.Job != slot.Job && !bothEverywhere
	case c.kind == gatheredClaim:
		return !ignoresHolds(&config.Job)
	}
	return true
}

// awaitedSibling returns a replacement that a rollout must place before an older pending task, or nil.
// Otherwise that task could use up a limit constraint, and the shortage would fail the replaced instance.
func (l *Leader) awaitedSibling(t *Task) (first *Task) {
	claimants, job := l.claims.claimants[t.Job], l.state.Jobs[t.Job]
	if len(claimants) == 0 || claimants[t.Instance] != nil || (job.Update == nil && job.Rolling == nil) || l.state.isTiedToHost(t) {
		return nil
	}
	for _, other := range claimants {
		if other.Number > t.Number && (first == nil || other.Number < first.Number) {
			first = other
		}
	}
	return first
}

// explainClaims adds to held the pending tasks of a job that have an awaitedSibling.
func (l *Leader) explainClaims(job Key, held map[string]v1.Cause) {
	for t := range l.state.ActiveTasks(job) {
		if t.Status != TaskPending {
			continue
		}
		if l.state.endangersHost(t) {
			held[t.ID] = Causef(v1.CauseHostsLost, "not placed, because hosts were lost or rebooted soon after starting revision %d", t.Revision)
		} else if first := l.awaitedSibling(t); first != nil {
			held[t.ID] = Causef(v1.CauseUpdateFirst, "instance %d is being replaced, and gets a host first", first.Instance)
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
