package leader

import (
	"maps"
	"slices"
	"time"

	"github.com/dewarhq/dewar/scheduler/fsm"
	"github.com/dewarhq/dewar/scheduler/place"
	"github.com/dewarhq/dewar/task"
)

// A search for victims is expensive and its result is destructive. So the leader searches at long
// intervals, for a limited number of jobs, and only while it holds all offers: otherwise it could
// preempt for a task that fits into resources that it has declined.
//
// A search has four steps, and may span several Decisions:
//
//  1. findPreemptors lists the tasks that have been pending for preemptionDelay.
//  2. startSearch waits until the master has repeated the declined offers.
//  3. continueSearch examines the agents, one batch in each Decision.
//  4. addPreemptions proposes the victims on the best agents.
//
// Turnover is the starting and exiting of batch tasks. A search skips an agent with recent turnover,
// because what is about to be offered there may make victims unnecessary. But an agent with many short
// tasks would be skipped forever, although it may have the least important victims. So such a search
// preempts nothing, and is repeated once, when those resources have been offered. The repetition ignores
// further turnover. An exit before the first search thus never costs a victim.

const (
	preemptionDelay      = time.Minute      // how long a task is pending before it may preempt others
	searchInterval       = 15 * time.Second // interval between searches
	idleSearchInterval   = time.Minute      // interval after a search that found nothing
	maxJobsPerSearch     = 10               // limited because each job scans every agent
	maxPlacementsPerJob  = 20               // per search
	maxAgentsPerDecision = 500              // must exceed maxJobsPerSearch * maxPlacementsPerJob
	offerSettleTime      = 5 * time.Second  // freed or unused resources are offered within this time
)

// preemptions is the state of the searches of one session.
type preemptions struct {
	next   time.Time // when to search again
	search *search   // the one in progress; nil if there is none

	// repeatsSearch is true if the current or next search is a repetition.
	repeatsSearch bool
}

// search is an incremental search for victims. A Decision blocks Apply and the API, so each one
// examines only a batch of agents, and appends the best of them to agents again, as in a
// tournament. The last batch then has the best agents overall. Victims are chosen only there, from
// the current State.
type search struct {
	// preemptors are grouped by queue, in placement order.
	preemptors [][]*fsm.Task

	agents []string // IDs of the agents still to examine

	skipped bool // whether an agent was skipped for turnover
	found   bool // whether victims were found
	nextJob int  // Leader.firstSearchJob after this search and its repetition
}

// preempt searches for victims on behalf of tasks that have been pending too long.
func (l *Leader) preempt(now time.Time, d *Decision) {
	switch {
	case l.preemptions.search != nil:
	case !l.hasRankedJobs || len(l.queues) == 0:
		l.searchAwaitsOffers = false
		l.preemptions.repeatsSearch = false
		return
	case !now.Before(l.preemptions.next):
		preemptors := l.findPreemptors(now, d)
		l.preemptions.next = l.startSearch(now, preemptors)
		if len(preemptors) == 0 {
			l.preemptions.repeatsSearch = false
			return // findPreemptors wakes the leader when a task becomes overdue
		}
	}
	if l.preemptions.search != nil {
		interval := searchInterval
		if l.preemptions.repeatsSearch { // the next search will probably be repeated too
			interval -= offerSettleTime
		}
		if found := l.continueSearch(now, d); found {
			l.preemptions.next = now.Add(interval) // more tasks may be waiting
		} else if l.preemptions.search == nil && l.preemptions.repeatsSearch {
			l.preemptions.next = now.Add(offerSettleTime)
		}
	}
	d.wakeAt(l.preemptions.next)
}

// startSearch starts a search if any of the preemptors may preempt, and all offers are held. It
// returns when to try again unless that search finds victims.
func (l *Leader) startSearch(now time.Time, preemptors [][]*fsm.Task) (next time.Time) {
	l.searchAwaitsOffers = false
	if len(preemptors) == 0 {
		return now.Add(searchInterval)
	}

	// Do not preempt again if an earlier preemption was in vain (preempt_lost.go).
	lost := l.lostPreemptions(now)
	isSuspended := func(tasks []*fsm.Task) bool { return explainNoPreemption(lost, tasks[0].Job, now) != "" }
	allowed := slices.DeleteFunc(slices.Clone(preemptors), isSuspended)
	if len(allowed) == 0 {
		l.preemptions.repeatsSearch = false
		return now.Add(searchInterval)
	}

	if due := l.requestAllOffers(now); now.Before(due) {
		l.searchAwaitsOffers = true
		return due
	}

	agents := slices.Sorted(maps.Keys(l.tasksOn))
	agents = slices.DeleteFunc(agents, func(id string) bool { return lost[id].agent != nil })
	l.preemptions.search = l.newSearch(allowed, agents)
	return now.Add(idleSearchInterval)
}

// requestAllOffers requests a revive if any offer was declined or suppressed. It returns the earliest
// time at which the leader may hold all offers, which is not after now if it does already.
func (l *Leader) requestAllOffers(now time.Time) time.Time {
	if l.offerRequests.declined || l.offerRequests.suppressed {
		l.needOffers()
		return now.Add(offerTimeout)
	}
	return l.offerRequests.lastRevive.Add(offerTimeout)
}

// newSearch returns a search for a limited number of the preemptors. If there are too many jobs, they
// take turns.
func (l *Leader) newSearch(preemptors [][]*fsm.Task, agents []string) *search {
	s := &search{agents: agents, nextJob: l.firstSearchJob}
	if n := len(preemptors); n > maxJobsPerSearch {
		first := l.firstSearchJob % n
		preemptors = slices.Concat(preemptors[first:], preemptors[:first])[:maxJobsPerSearch]
		s.nextJob = first + maxJobsPerSearch
	}
	for _, tasks := range preemptors {
		s.preemptors = append(s.preemptors, tasks[:min(len(tasks), maxPlacementsPerJob)])
	}
	return s
}

// searchHoldsOffers reports whether no offer may be declined, because a search needs all of them to
// compute the free capacity. That begins with the revive before the search: on a busy cluster, some
// offer would otherwise expire while the master repeats the others, and the search could never start.
func (l *Leader) searchHoldsOffers(now time.Time) bool {
	if l.preemptions.search != nil {
		return true
	}
	return l.searchAwaitsOffers && now.Before(l.offerRequests.lastRevive.Add(offerTimeout))
}

// continueSearch examines the next batch of agents. After the last batch it ends the search, preempts
// the victims, and reports whether there are any. A search that must be repeated ends at once.
func (l *Leader) continueSearch(now time.Time, d *Decision) (found bool) {
	s := l.preemptions.search
	agents := s.agents[:min(len(s.agents), maxAgentsPerDecision)]
	s.agents = s.agents[len(agents):]
	isLastBatch := len(s.agents) == 0
	byAgent, classes := l.findVictims(now, agents, d)
	if s.skipped && !l.preemptions.repeatsSearch {
		l.preemptions.search = nil
		l.preemptions.repeatsSearch = true
		return false
	}
	candidates := func(agent string) []place.Victim { return byAgent.candidates(d.stops, agent) }
	for _, tasks := range s.preemptors {
		tasks = slices.DeleteFunc(slices.Clone(tasks), func(t *fsm.Task) bool { return !l.isPending(t.ID) })
		if len(tasks) == 0 {
			continue
		}
		for _, class := range classes {
			class.preemptible = fsm.CanPreempt(&l.state.Config(tasks[0]).Job, &class.config.Job)
		}
		need := l.preemptorNeed(now, tasks[0])
		if isLastBatch {
			// Unlike VacateAmong, Vacate also notices capacity that has become free on other agents.
			vacancies := l.pool.Vacate(now, need, len(tasks), candidates)
			l.addPreemptions(now, tasks, vacancies, byAgent, d)
			continue
		}
		// The best agents of this batch advance to a later one. Each is chosen for only one job.
		for _, v := range l.pool.VacateAmong(now, need, len(tasks), slices.Values(agents), candidates) {
			s.agents = append(s.agents, v.Agent)
			delete(byAgent, v.Agent)
		}
	}
	if isLastBatch {
		l.preemptions.search = nil
		l.preemptions.repeatsSearch = false
		l.firstSearchJob = s.nextJob
	} else {
		d.wakeAt(now)
	}
	return s.found
}

// preemptorNeed returns what a vacancy must provide for a pending task.
func (l *Leader) preemptorNeed(now time.Time, t *fsm.Task) place.Need {
	config := l.state.Config(t)
	need := needOf(t.Job, config)
	need.Avoid = l.excludedAgents()
	need.Earmarked = l.bindingOn(now, t.Slot(), config)
	need.Penalty = l.penalty(now, t, clusterPenalty)
	isNew := func(id string) bool { return now.Sub(l.state.Tasks[id].AssignedAt()) < offerSettleTime }
	need.JustUsed = func(agent string) bool {
		return l.preemptions.repeatsSearch && slices.ContainsFunc(l.tasksOn[agent], isNew)
	}
	return need
}

// addPreemptions adds an event for each vacancy that the SLA policies allow, and removes its agent from
// byAgent. A task that this Decision assigns gets no event, because the State would reject it. Its
// vacancy is still removed, so that a less important job does not take it before the next search.
func (l *Leader) addPreemptions(now time.Time, tasks []*fsm.Task, vacancies []place.Vacancy, byAgent victims, d *Decision) {
	for _, v := range vacancies {
		p := &fsm.Preempted{Task: tasks[0].ID, Agent: v.Agent}
		var stopped []*fsm.Task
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
		if !d.assigns(tasks[0]) {
			d.Events = append(d.Events, fsm.Event{At: now, Preempted: p})
		}
		l.preemptions.search.found = true
		tasks = tasks[1:]
		delete(byAgent, v.Agent)
	}
}

// findPreemptors returns the tasks that have been pending long enough to preempt others,
// grouped by queue, in placement order.
func (l *Leader) findPreemptors(now time.Time, d *Decision) (preemptors [][]*fsm.Task) {
	lowest := findLowestRanks(l.state)
	var queues []*queue
	for _, key := range slices.Sorted(maps.Keys(l.queues)) {
		for _, q := range l.queues[key] {
			if !slices.ContainsFunc(q.tasks, l.isPending) {
				continue
			}
			if j := queueJob(l.state, q); len(j.Task.Storage) == 0 && lowest.isOutrankedBy(j) {
				queues = append(queues, q)
			}
		}
	}
	for _, rank := range groupByRank(l.state, queues, func(*queue) bool { return true }) {
		for _, q := range rank {
			if tasks := l.overdueTasks(now, q, d); len(tasks) > 0 {
				preemptors = append(preemptors, tasks)
			}
		}
	}
	return preemptors
}

// lowestRanks summarizes all jobs, so that no search is made for one that outranks none.
type lowestRanks struct {
	priorities     map[priorityGroup]int
	hasPreemptible bool // some job is not in the preferred tier
}

func findLowestRanks(s *fsm.State) lowestRanks {
	lowest := lowestRanks{priorities: map[priorityGroup]int{}}
	for _, job := range s.Jobs {
		j := &job.Configs[job.Revision].Job
		group := priorityGroup{j.Role, j.Tier}
		if p, known := lowest.priorities[group]; !known || j.Priority < p {
			lowest.priorities[group] = j.Priority
		}
		if j.Tier != task.Preferred {
			lowest.hasPreemptible = true
		}
	}
	return lowest
}

func (r lowestRanks) isOutrankedBy(j *task.Job) bool {
	if j.Tier == task.Preferred && r.hasPreemptible {
		return true
	}
	return j.Priority > r.priorities[priorityGroup{j.Role, j.Tier}]
}

// overdueTasks returns the tasks of a queue that have been pending for preemptionDelay. It omits
// one task, the oldest first, for each agent that is already earmarked for the job.
func (l *Leader) overdueTasks(now time.Time, q *queue, d *Decision) (tasks []*fsm.Task) {
	earmarked := 0
	for id := range l.earmarks.preempted {
		if l.state.Agents[id].EarmarkedFor == q.job {
			earmarked++
		}
	}
	for _, id := range q.tasks {
		if !l.isPending(id) || !mayPlace(l.state, l.state.Tasks[id]) {
			continue
		}
		if earmarked > 0 {
			earmarked--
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
