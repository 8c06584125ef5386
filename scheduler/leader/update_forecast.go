package leader

import (
	"slices"

	"github.com/dewarhq/dewar/internal/makemap"
	"github.com/dewarhq/dewar/scheduler/fsm"
	"github.com/dewarhq/dewar/scheduler/place"
)

// roomForecast describes the cluster for the next task of one instance, the subject: after its old task, the others
// that the update is stopping, and those selected by alsoExits have exited. A step may examine thousands of instances,
// so a change of the subject or the step updates only the agents of the instances concerned.
type roomForecast struct {
	planner   *updatePlanner
	alsoExits func(*fsm.Task) bool
	subject   int // -1 before the first

	cluster  *place.Forecast
	searches map[searchKind]*place.RoomSearch

	assumed   map[int]assumption    // by instance, what cluster includes
	promised  map[string][]fsm.Slot // by agent, the instances of all updates whose promise cluster includes
	earmarked map[int][]string      // by instance, the agents of its earmarks, which bind only the others
}

// assumption is what a roomForecast expects of an instance of the job.
type assumption struct {
	exits    bool   // all of its tasks exit
	promised string // the agent of its next task, or ""
}

// searchKind is how the searches for the instances of one job can differ.
type searchKind struct {
	hasHome       bool
	ignoresDrains bool
	onEmptyAgents bool
}

// forecast returns the roomForecast in which nothing else exits. It follows the step; see updateForecast.
func (p *updatePlanner) forecast() *roomForecast {
	if p.roomForecast == nil {
		p.roomForecast = p.newRoomForecast(func(*fsm.Task) bool { return false })
	}
	return p.roomForecast
}

// updateForecast must be called after a change of an instance's promise, or of its entry in p.stopping.
func (p *updatePlanner) updateForecast(instance int) {
	if p.roomForecast != nil {
		p.roomForecast.update(instance)
	}
}

// recordStopping records that the step stops the tasks of an instance.
func (p *updatePlanner) recordStopping(instance int) {
	makemap.IfNil(&p.stopping)
	p.stopping[instance] = true
	p.updateForecast(instance)
}

func (p *updatePlanner) newRoomForecast(alsoExits func(*fsm.Task) bool) *roomForecast {
	f := &roomForecast{
		planner:   p,
		alsoExits: alsoExits,
		subject:   -1,
		searches:  map[searchKind]*place.RoomSearch{},
		assumed:   map[int]assumption{},
		promised:  p.promisesToOthers(p.job.Key),
		earmarked: map[int][]string{},
	}
	for agent, earmarks := range p.earmarks.byAgent {
		for _, e := range earmarks {
			if e.slot.Job == p.job.Key {
				f.earmarked[e.slot.Instance] = append(f.earmarked[e.slot.Instance], agent)
			}
		}
	}
	f.cluster = p.inventory.room.NewForecast(func(agent string) []place.Claim {
		return p.claimsOn(agent, p.slot(f.subject), f.promised[agent], f.exits)
	})
	for t := range p.state.ActiveTasks(p.job.Key) {
		if f.exits(t) {
			f.cluster.Update(t.Agent, -1)
		}
	}
	for i := range p.rollout.holds.promised {
		f.update(i)
	}
	for i := range p.stopping {
		f.update(i)
	}
	return f
}

// promisesToOthers returns the instances of the other jobs' updates to which each agent is promised.
func (l *Leader) promisesToOthers(except fsm.Key) map[string][]fsm.Slot {
	promised := map[string][]fsm.Slot{}
	for key, r := range l.rollouts {
		if job := l.state.Jobs[key]; key == except || job == nil || job.Update == nil {
			continue
		}
		for i := range r.holds.promised {
			if agent := r.holds.bindingPromise(i); agent != "" {
				promised[agent] = append(promised[agent], fsm.Slot{Job: key, Instance: i})
			}
		}
	}
	return promised
}

// exits reports whether the forecast expects a task to have exited.
func (f *roomForecast) exits(t *fsm.Task) bool {
	isStopping := t.Job == f.planner.job.Key && (t.Status == fsm.TaskKilling || f.assumed[t.Instance].exits)
	return isStopping || f.alsoExits(t)
}

// update makes the forecast agree with the planner about an instance.
func (f *roomForecast) update(instance int) {
	p, slot := f.planner, f.planner.slot(instance)
	before, after := f.assumed[instance], assumption{exits: true}
	if instance != f.subject {
		after = assumption{exits: p.stopping[instance], promised: p.rollout.holds.bindingPromise(instance)}
	}
	stayed := slices.DeleteFunc(p.state.ActiveTasksOf(slot), f.exits)
	f.assumed[instance] = after
	stays := slices.DeleteFunc(p.state.ActiveTasksOf(slot), f.exits)
	if len(stays) != len(stayed) { // one of them is empty
		for _, t := range stayed {
			f.cluster.Update(t.Agent, -1)
		}
		for _, t := range stays {
			f.cluster.Update(t.Agent, 1)
		}
	}
	if agent := before.promised; agent != "" {
		f.promised[agent] = slices.DeleteFunc(f.promised[agent], func(other fsm.Slot) bool { return other == slot })
		f.cluster.Update(agent, -1)
	}
	if agent := after.promised; agent != "" {
		f.promised[agent] = append(f.promised[agent], slot)
		f.cluster.Update(agent, 1)
	}
	for _, agent := range f.earmarked[instance] {
		f.cluster.Update(agent, 0)
	}
}

// setSubject makes an instance the subject, and returns the home of its next task.
func (f *roomForecast) setSubject(instance int) (home place.Home) {
	p := f.planner
	if previous := f.subject; previous != instance {
		f.subject = instance
		if previous >= 0 {
			f.update(previous)
		}
		f.update(instance)
	}
	if old := lastPlacedTask(p.state, p.slot(instance)); old != nil {
		home.Agent = old.Agent
		if p.state.Config(old).HasStorage() {
			home.Owned = p.claimOfTask(old)
		}
	}
	return home
}

// search returns the search for the next task of the subject.
func (f *roomForecast) search(onEmptyAgents bool) *place.RoomSearch {
	p := f.planner
	old := lastPlacedTask(p.state, p.slot(f.subject))
	kind := searchKind{
		hasHome: p.hasHome(f.subject),
		// The drain stops the task anyway, and the other hosts may return only after it.
		ignoresDrains: old.IsLive() && p.state.Drains[old.Host] != nil,
		onEmptyAgents: onEmptyAgents,
	}
	if s := f.searches[kind]; s != nil {
		return s
	}
	need := p.needOnAnyHost(p.job.Key, p.job.LatestConfig())
	if kind.hasHome {
		need = needAtHome(need)
	}
	if kind.ignoresDrains {
		need.Avoid = nil
	}
	cluster := f.cluster
	if onEmptyAgents {
		cluster = p.inventory.room.NewForecast(nil)
	}
	f.searches[kind] = cluster.NewSearch(need)
	return f.searches[kind]
}

// find returns an agent for the next task of an instance, or what is missing.
func (f *roomForecast) find(instance int) (agent, missing string) {
	home := f.setSubject(instance)
	return f.search(false).Find(home)
}

// findOnEmptyAgents is like find, but requires only that an agent is large enough.
func (f *roomForecast) findOnEmptyAgents(instance int) (agent, missing string) {
	home := f.setSubject(instance)
	return f.search(true).Find(home)
}

// findAll returns all agents on which the next task of an instance would fit.
func (f *roomForecast) findAll(instance int) []string {
	home := f.setSubject(instance)
	return f.search(false).FindAll(home)
}

// isQuotaScarce reports whether the Mesos quota leaves too little for two tasks like the next one of an instance.
func (f *roomForecast) isQuotaScarce(instance int) bool {
	f.setSubject(instance)
	return f.search(false).IsQuotaScarce()
}

// claimsOn returns what the next task of an instance cannot use on an agent. The promise to another instance
// includes what that instance has there now.
func (p *updatePlanner) claimsOn(agent string, slot fsm.Slot, promised []fsm.Slot, exits func(*fsm.Task) bool) (claims []place.Claim) {
	config := p.job.LatestConfig()
	for _, other := range promised {
		claims = append(claims, claimOfNeed(new(storageNeed(other.Job, p.state.Jobs[other.Job].LatestConfig()))))
	}
	var staying, victims []*fsm.Task
	for _, id := range p.tasksOn[agent] {
		t := p.state.Tasks[id]
		if !p.usesSharedResources(t) || exits(t) || slices.Contains(promised, t.Slot()) {
			continue
		}
		staying = append(staying, t)
		if p.mayPreemptTask(t) {
			victims = append(victims, t)
		}
	}
	victims = p.stops.allowedTogether(victims, forReplacement)
	for _, t := range staying {
		claim := p.claimOfTask(t)
		claim.Preemptible = slices.Contains(victims, t)
		claims = append(claims, claim)
	}
	for _, e := range p.earmarks.byAgent[agent] {
		isCounted := slices.Contains(promised, e.slot) || (e.precedesExit && p.hasTaskOn(e.slot, agent))
		if !isCounted && e.binds(slot, config, false) && !p.mayYield(e, config) {
			claim := claimOfNeed(&e.need)
			claim.Earmark = true
			claims = append(claims, claim)
		}
	}
	return claims
}

// hasTaskOn reports whether an instance has an active task on an agent.
func (l *Leader) hasTaskOn(slot fsm.Slot, agent string) bool {
	return slices.ContainsFunc(l.state.ActiveTasksOf(slot), func(t *fsm.Task) bool { return t.Agent == agent })
}

// mayPreemptTask reports whether a task of the new revision could preempt t, if t's sla_policy allows that.
func (p *updatePlanner) mayPreemptTask(t *fsm.Task) bool {
	config := p.job.LatestConfig()
	if config.HasStorage() || !fsm.CanPreempt(&config.Job, &p.state.Config(t).Job) {
		return false
	}
	return !p.reconciler.unreported[t.ID] && isPreemptible(p.state, t) && !isImmune(p.state, t, p.now)
}
