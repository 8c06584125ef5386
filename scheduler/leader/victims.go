package leader

import (
	"cmp"
	"slices"
	"time"

	"github.com/dewarhq/dewar/scheduler/fsm"
	"github.com/dewarhq/dewar/scheduler/place"
	"github.com/dewarhq/dewar/task"
)

// victims holds the preemptible tasks by agent, sorted by ascending tier and priority, then
// youngest first.
type victims map[string][]victim

type victim struct {
	task *fsm.Task
	*victimClass
}

// rank returns the place.Victim.Rank. A task that is being stopped anyway costs least.
func (v victim) rank() int64 {
	if v.task.Status == fsm.TaskKilling {
		return -tierRank
	}
	return v.Rank
}

// tierRank is higher than any priority.
const tierRank = 1 << 33

// victimClass holds the properties shared by all victims with the same configuration.
type victimClass struct {
	place.Victim
	config      *fsm.Config
	preemptible bool // by the job that is being placed
}

// findVictims returns the possible victims on the given agents. It skips an agent that is earmarked
// after an earlier preemption, and one whose free resources are uncertain: this Decision launches a
// task there, or a task isChanging. It records in the search whether it skipped any for turnover.
func (l *Leader) findVictims(now time.Time, agents []string, d *Decision) (victims, map[*fsm.Config]*victimClass) {
	byAgent := victims{}
	changing := map[string]bool{}
	classes := map[*fsm.Config]*victimClass{}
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
		case isChanging(t, now) && !isTurnover(l.state, t):
			changing[t.Agent] = true
		case isChanging(t, now) && !l.preemptions.repeatsSearch:
			changing[t.Agent] = true
			l.preemptions.search.skipped = true
		case l.outdatedTasks[id] != "": // it may have exited, so that its resources would count twice
		case l.outdated[t.Job] && l.state.Config(t).Job.Service: // its sla_policy may allow less than the State shows
		case isPreemptible(l.state, t) && !isImmune(l.state, t, now):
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
func isChanging(t *fsm.Task, now time.Time) bool {
	switch {
	case t.Status == fsm.TaskAssigned, t.Status == fsm.TaskPartitioned:
		return true
	case t.Status == fsm.TaskKilling && t.PreemptedFor != "":
		return true
	}
	return now.Sub(t.Since()) < offerSettleTime
}

// isTurnover reports whether the latest change of a task is the ordinary start or exit of a batch task.
func isTurnover(s *fsm.State, t *fsm.Task) bool {
	return !s.Config(t).Job.Service && t.Status != fsm.TaskPartitioned && t.PreemptedFor == ""
}

// hasVictims reports whether a pending task may preempt any task on an agent that it can use. Only a
// search, which requires all offers, shows whether that frees enough.
func (l *Leader) hasVictims(now time.Time, t *fsm.Task) bool {
	config := l.state.Config(t)
	if config.HasStorage() {
		return false
	}
	need := needOf(t.Job, config)
	need.Avoid = l.excludedAgents()
	isVictim := func(id string) bool {
		v := l.state.Tasks[id]
		isOutranked := v.Status.Active() && fsm.CanPreempt(&config.Job, &l.state.Config(v).Job)
		return isOutranked && isPreemptible(l.state, v) && !isImmune(l.state, v, now)
	}
	for agent, ids := range l.tasksOn {
		if slices.ContainsFunc(ids, isVictim) && l.pool.IsEligible(need, agent) {
			return true
		}
	}
	return false
}

func newVictimClass(c *fsm.Config) *victimClass {
	v := place.Victim{Rank: int64(c.Job.Priority), Resources: resourcesOf(c), Ports: len(c.Ports) + len(c.Job.Task.Ports)}
	if c.Job.Tier == task.Preferred {
		v.Rank += tierRank
	}
	return &victimClass{Victim: v, config: c}
}

// candidates returns the victims on an agent that may be preempted together for the job that is
// being placed.
func (vs victims) candidates(stops *stopRule, agent string) (result []place.Victim) {
	var tasks []*fsm.Task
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

// preemptionImmunity is the run time during which a preempted instance is not preempted again.
const preemptionImmunity = 10 * time.Minute

// isImmune reports whether a task is exempt from preemption because its instance has run for less
// than preemptionImmunity, summed over its tasks, since it was last preempted.
func isImmune(s *fsm.State, t *fsm.Task, now time.Time) bool {
	if t.Status == fsm.TaskKilling {
		return false
	}
	var ran time.Duration
	if !t.Ran.IsZero() {
		ran = now.Sub(t.Ran)
	}
	for t = s.Tasks[t.Ancestor]; t != nil && ran < preemptionImmunity; t = s.Tasks[t.Ancestor] {
		if t.PreemptedFor != "" {
			return true
		}
		if !t.Ran.IsZero() {
			ran += t.Since().Sub(t.Ran)
		}
	}
	return false
}

// isPreemptible reports whether a task may be preempted, subject to CanPreempt, isImmune and the
// stopRule. A STARTING or RUNNING task may, unless:
//
//   - its instance has storage, in either revision of an update, so that its resources would stay
//     reserved;
//   - its job has a coordinator, which there is no time to query; or
//   - it is the predecessor in an overlap, or either task of an update's overlap.
//
// A KILLING task may be preempted once, which shortens its stop.
func isPreemptible(s *fsm.State, t *fsm.Task) bool {
	switch {
	case s.Config(t).HasStorage():
		return false
	case len(s.VolumeIDs(t.Slot())) > 0 && len(fsm.StorageOf(s, t.Slot()).Configs()) > 0:
		return false
	case t.Status == fsm.TaskKilling:
		return t.PreemptedFor == ""
	}
	if !t.Status.IsStartingOrRunning() {
		return false
	}
	inst := s.Instances[t.Slot()]
	protected := inst.Overlap && (t.Number < inst.First || inst.IsInFlight())
	return !protected && s.Jobs[t.Job].SLAPolicy().Coordinator == ""
}

// CountPreemptible returns how many tasks a pending task may preempt, and how many more are
// temporarily protected. It ignores the tasks on the unsuitable agents.
func CountPreemptible(s *fsm.State, t *fsm.Task, now time.Time, unsuitable map[string]bool) (eligible, protected int) {
	if s.Config(t).HasStorage() {
		return 0, 0
	}
	job := &s.Config(t).Job
	stops := &stopRule{state: s, now: now}
	for key, otherJob := range s.Jobs {
		if !outranksAnyRevision(job, otherJob) {
			continue // most jobs, whose tasks need not be examined
		}
		for other := range s.ActiveTasks(key) {
			switch {
			case unsuitable[other.Agent] || !isPreemptible(s, other) || !fsm.CanPreempt(job, &s.Config(other).Job):
			case isImmune(s, other, now) || !stops.allows(other, forReplacement):
				protected++
			default:
				stops.record(other, forReplacement)
				eligible++
			}
		}
	}
	return eligible, protected
}

// outranksAnyRevision reports whether job may preempt the tasks of any stored revision of other.
func outranksAnyRevision(job *task.Job, other *fsm.Job) bool {
	for _, config := range other.Configs {
		if fsm.CanPreempt(job, &config.Job) {
			return true
		}
	}
	return false
}
