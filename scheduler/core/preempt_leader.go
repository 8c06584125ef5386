package core

import (
	"maps"
	"slices"
	"time"

	"github.com/dewarhq/dewar/scheduler/place"
	"github.com/dewarhq/dewar/task"
)

// A search for victims is expensive and its result is destructive. So the leader searches at long
// intervals, for a limited number of jobs, and only while it holds all offers: otherwise it could
// preempt for a task that fits into resources that it has declined.

const (
	preemptionDelay      = time.Minute      // how long a task is pending before it may preempt others
	searchInterval       = 15 * time.Second // interval between searches
	idleSearchInterval   = time.Minute      // interval after a search that found nothing
	maxJobsPerSearch     = 10               // limited because each job scans every agent
	maxPlacementsPerJob  = 20               // per search
	maxAgentsPerDecision = 500              // must exceed maxJobsPerSearch * maxPlacementsPerJob
	offerSettleTime      = 5 * time.Second  // freed or unused resources are offered within this time
)

// preemptions is the leader's preemption state.
type preemptions struct {
	next          time.Time // when to search again
	firstJob      int       // where the next search starts if there are more than maxJobsPerSearch jobs
	hasRankedJobs bool      // whether there is, or was, a job with a tier or a priority
	awaitsOffers  bool      // a search is due, but the leader does not hold all offers yet

	tasksOn map[string][]string // IDs of the stored tasks by agent
	search  *search             // the one in progress; nil if there is none
}

// search is an incremental search for victims. A Decision blocks Apply and the API, so each one
// examines only a batch of agents, and appends the best of them to agents again, as in a
// tournament. The last batch then has the best agents overall. Victims are chosen only there, from
// the current State.
type search struct {
	// waiting has the preemptors, as findPreemptors groups them.
	waiting [][]*Task

	agents []string // IDs of the agents still to examine
}

// preempt searches for victims on behalf of tasks that have been pending too long.
func (l *Leader) preempt(now time.Time, d *Decision) {
	if l.search != nil {
		l.continueSearch(now, d)
		return
	}
	if !l.preemptions.hasRankedJobs || len(l.queues) == 0 {
		l.preemptions.awaitsOffers = false
		return
	}
	if now.Before(l.preemptions.next) {
		d.wakeAt(l.preemptions.next)
		return
	}
	l.preemptions.next = now.Add(searchInterval)
	l.preemptions.awaitsOffers = false
	waiting := l.findPreemptors(now, d)
	if len(waiting) == 0 {
		return
	}
	defer func() { d.wakeAt(l.preemptions.next) }()
	lost := l.lostPreemptions(now)
	waiting = slices.DeleteFunc(waiting, func(tasks []*Task) bool { return explainNoPreemption(lost, tasks[0].Job, now) != "" })
	if len(waiting) == 0 {
		return
	}
	if l.declined || l.suppressed { // free capacity is known only when all offers are held
		l.needsOffers = true
		l.preemptions.awaitsOffers = true
		l.preemptions.next = now.Add(offerTimeout)
		return
	}
	if offersDue := l.lastRevive.Add(offerTimeout); now.Before(offersDue) {
		l.preemptions.awaitsOffers = true
		l.preemptions.next = offersDue
		return
	}
	l.preemptions.next = now.Add(idleSearchInterval)
	if n := len(waiting); n > maxJobsPerSearch {
		first := l.preemptions.firstJob % n
		waiting = slices.Concat(waiting[first:], waiting[:first])[:maxJobsPerSearch]
		l.preemptions.firstJob = first + maxJobsPerSearch
	}
	for i, tasks := range waiting {
		waiting[i] = tasks[:min(len(tasks), maxPlacementsPerJob)]
	}
	agents := slices.DeleteFunc(slices.Sorted(maps.Keys(l.tasksOn)), func(id string) bool { return lost[id].agent != nil })
	l.search = &search{waiting, agents}
	l.continueSearch(now, d)
}

// searchHoldsOffers reports whether no offer may be declined, because a search needs all of them to
// compute the free capacity. That begins with the revive before the search: on a busy cluster, some
// offer would otherwise expire while the master repeats the others, and the search could never start.
func (l *Leader) searchHoldsOffers(now time.Time) bool {
	if l.search != nil {
		return true
	}
	return l.preemptions.awaitsOffers && now.Before(l.lastRevive.Add(offerTimeout))
}

// continueSearch examines the next batch of agents. After the last batch it preempts the victims.
func (l *Leader) continueSearch(now time.Time, d *Decision) {
	s := l.search
	agents := s.agents[:min(len(s.agents), maxAgentsPerDecision)]
	s.agents = s.agents[len(agents):]
	last := len(s.agents) == 0
	byAgent, classes := l.findVictims(now, agents, d)
	candidates := func(agent string) []place.Victim { return byAgent.candidates(d.stops, agent) }
	for _, tasks := range s.waiting {
		tasks = slices.DeleteFunc(slices.Clone(tasks), func(t *Task) bool { return !l.isPending(t.ID) })
		if len(tasks) == 0 {
			continue
		}
		config := l.state.Config(tasks[0])
		need := needOf(tasks[0].Job, config)
		need.Avoid = l.excludedAgents()
		need.Earmarked = l.earmarks.bindingOn(tasks[0].Slot(), config)
		need.Penalty = l.penalty(now, tasks[0], clusterPenalty)
		for _, k := range classes {
			k.preemptible = canPreempt(&config.Job, &k.config.Job)
		}
		if last { // Vacate also checks whether capacity has become free elsewhere
			l.addPreemptions(now, tasks, l.pool.Vacate(now, need, len(tasks), candidates), byAgent, d)
			continue
		}
		for _, v := range l.pool.VacateAmong(now, need, len(tasks), slices.Values(agents), candidates) {
			s.agents = append(s.agents, v.Agent)
			delete(byAgent, v.Agent)
		}
	}
	if last {
		l.search = nil
		d.wakeAt(l.preemptions.next)
	} else {
		d.wakeAt(now)
	}
}

// addPreemptions adds an event for each vacancy that the SLA policies allow, and removes its agent from
// byAgent.
func (l *Leader) addPreemptions(now time.Time, tasks []*Task, vacancies []place.Vacancy, byAgent victims, d *Decision) {
	for _, v := range vacancies {
		p := &Preempted{Task: tasks[0].ID, Agent: v.Agent}
		var stopped []*Task
		for _, victim := range v.Victims {
			p.Victims = append(p.Victims, victim.Task)
			stopped = append(stopped, l.state.Tasks[victim.Task])
		}
		if len(d.stops.allowedTogether(stopped, forReplacement)) < len(stopped) { // other tasks of the same jobs are already being preempted
			continue
		}
		for _, t := range stopped {
			d.stops.record(t, forReplacement)
		}
		d.Events = append(d.Events, Event{At: now, Preempted: p})
		tasks = tasks[1:]
		delete(byAgent, v.Agent)
		l.preemptions.next = now.Add(searchInterval)
	}
}

// findPreemptors returns the tasks that have been pending long enough to preempt others,
// grouped by queue, in placement order.
func (l *Leader) findPreemptors(now time.Time, d *Decision) (preemptors [][]*Task) {
	lowest, preemptible := map[priorityGroup]int{}, false
	for _, job := range l.state.Jobs {
		j := &job.Configs[job.Revision].Job
		group := priorityGroup{j.Role, j.Tier}
		if p, known := lowest[group]; !known || j.Priority < p {
			lowest[group] = j.Priority
		}
		preemptible = preemptible || j.Tier != task.Preferred
	}
	var queues []*queue
	for _, key := range slices.Sorted(maps.Keys(l.queues)) {
		for _, q := range l.queues[key] {
			if !slices.ContainsFunc(q.tasks, l.isPending) || len(l.state.jobOf(q).Task.Storage) > 0 {
				continue
			}
			if j := l.state.jobOf(q); preemptible && j.Tier == task.Preferred || j.Priority > lowest[priorityGroup{j.Role, j.Tier}] {
				queues = append(queues, q)
			}
		}
	}
	for _, rank := range l.state.groupByRank(queues, func(*queue) bool { return true }) {
		for _, q := range rank {
			if tasks := l.overdueTasks(now, q, d); len(tasks) > 0 {
				preemptors = append(preemptors, tasks)
			}
		}
	}
	return preemptors
}

// overdueTasks returns the tasks of a queue that have been pending for preemptionDelay. It omits
// one task, the oldest first, for each agent that is already earmarked for the job.
func (l *Leader) overdueTasks(now time.Time, q *queue, d *Decision) (tasks []*Task) {
	kept := 0
	for id := range l.earmarks.preempted {
		if l.state.Agents[id].EarmarkedFor == q.job {
			kept++
		}
	}
	for _, id := range q.tasks {
		if !l.isPending(id) || l.state.endangersHost(l.state.Tasks[id]) {
			continue
		}
		kept--
		if kept >= 0 {
			continue
		}
		t := l.state.Tasks[id]
		if due := t.Since().Add(preemptionDelay); due.After(now) {
			d.wakeAt(due)
			break
		}
		tasks = append(tasks, t)
	}
	return tasks
}
