package core

import (
	"cmp"
	"slices"
	"time"

	"github.com/dewarhq/dewar/scheduler/place"
	"github.com/dewarhq/dewar/task"
)

// victims holds the preemptible tasks by agent, sorted by ascending tier and priority, then
// youngest first.
type victims map[string][]victim

type victim struct {
	task *Task
	*victimClass
}

// rank returns the place.Victim.Rank. A task that is being stopped anyway costs least.
func (v victim) rank() int64 {
	if v.task.Status == TaskKilling {
		return -tierRank
	}
	return v.Rank
}

// tierRank is higher than any priority.
const tierRank = 1 << 33

// victimClass holds the properties shared by all victims with the same configuration.
type victimClass struct {
	place.Victim
	config      *Config
	preemptible bool // by the job that is being placed
}

// findVictims returns the possible victims on the given agents. It skips an agent that is earmarked
// after an earlier preemption, and one whose free resources are uncertain: this Decision launches a
// task there, or a task isChanging. It records in the search whether it skipped any for turnover.
func (l *Leader) findVictims(now time.Time, agents []string, d *Decision) (victims, map[*Config]*victimClass) {
	byAgent := victims{}
	changing := map[string]bool{}
	classes := map[*Config]*victimClass{}
	for _, launch := range d.Launches {
		changing[launch.Agent] = true
		l.preemptions.search.skipped = true
	}
	var ids []string
	for _, agent := range agents {
		if !l.earmarks.preempted[agent] {
			ids = append(ids, l.tasksOn[agent]...)
		}
	}
	for _, id := range ids {
		switch t := l.state.Tasks[id]; {
		case t.isChanging(now) && !l.state.isTurnover(t):
			changing[t.Agent] = true
		case t.isChanging(now) && !l.preemptions.repeatsSearch:
			changing[t.Agent] = true
			l.preemptions.search.skipped = true
		case l.outdatedTasks[id] != "": // it may have exited, so that its resources would count twice
		case l.outdated[t.Job] && l.state.Config(t).Job.Service: // its sla_policy may allow less than the State shows
		case l.state.isPreemptible(t) && !l.state.isImmune(t, now):
			config := l.state.Config(t)
			if classes[config] == nil {
				classes[config] = newVictimClass(config)
			}
			byAgent[t.Agent] = append(byAgent[t.Agent], victim{t, classes[config]})
		}
	}
	for agent := range changing {
		delete(byAgent, agent)
	}
	for _, list := range byAgent {
		slices.SortFunc(list, func(a, b victim) int {
			return cmp.Or(cmp.Compare(a.rank(), b.rank()), cmp.Compare(b.task.Number, a.task.Number))
		})
	}
	return byAgent, classes
}

// isChanging reports whether the offers of a task's agent may not reflect the task's status yet.
func (t *Task) isChanging(now time.Time) bool {
	switch {
	case t.Status == TaskAssigned, t.Status == TaskPartitioned:
		return true
	case t.Status == TaskKilling && t.PreemptedFor != "":
		return true
	}
	return now.Sub(t.Since()) < offerSettleTime
}

// isTurnover reports whether the latest change of a task is the ordinary start or exit of a batch task.
func (s *State) isTurnover(t *Task) bool {
	return !s.Config(t).Job.Service && t.Status != TaskPartitioned && t.PreemptedFor == ""
}

// hasVictims reports whether a pending task may preempt any task on an agent that it can use. Only a
// search, which requires all offers, shows whether that frees enough.
func (l *Leader) hasVictims(now time.Time, t *Task) bool {
	config := l.state.Config(t)
	if config.hasStorage() {
		return false
	}
	need := needOf(t.Job, config)
	need.Avoid = l.excludedAgents()
	isVictim := func(id string) bool {
		v := l.state.Tasks[id]
		isOutranked := v.Status.Active() && canPreempt(&config.Job, &l.state.Config(v).Job)
		return isOutranked && l.state.isPreemptible(v) && !l.state.isImmune(v, now)
	}
	for agent, ids := range l.tasksOn {
		if slices.ContainsFunc(ids, isVictim) && l.pool.IsEligible(need, agent) {
			return true
		}
	}
	return false
}

func newVictimClass(c *Config) *victimClass {
	v := place.Victim{Rank: int64(c.Job.Priority), Resources: resourcesOf(c), Ports: len(c.Ports) + len(c.Job.Task.Ports)}
	if c.Job.Tier == task.Preferred {
		v.Rank += tierRank
	}
	return &victimClass{Victim: v, config: c}
}

// candidates returns the victims on an agent that may be preempted together for the job that is
// being placed.
func (vs victims) candidates(stops *stopRule, agent string) (result []place.Victim) {
	var tasks []*Task
	for _, v := range vs[agent] {
		if v.preemptible {
			tasks = append(tasks, v.task)
		}
	}
	allowed := stops.allowedTogether(tasks, forReplacement)
	for _, v := range vs[agent] {
		if slices.Contains(allowed, v.task) {
			candidate := v.Victim
			candidate.Task = v.task.ID
			candidate.Rank = v.rank()
			result = append(result, candidate)
		}
	}
	return result
}

// indexAgent updates tasksOn. old and current are as in taskChanged.
func (l *Leader) indexAgent(old, current *Task) {
	if old != nil && current != nil && old.Agent == current.Agent {
		return
	}
	if old != nil && old.Agent != "" {
		ids := slices.DeleteFunc(l.tasksOn[old.Agent], func(id string) bool { return id == old.ID })
		l.tasksOn[old.Agent] = ids
		if len(ids) == 0 {
			delete(l.tasksOn, old.Agent)
		}
	}
	if current != nil && current.Agent != "" {
		initMap(&l.tasksOn)
		l.tasksOn[current.Agent] = append(l.tasksOn[current.Agent], current.ID)
	}
}
