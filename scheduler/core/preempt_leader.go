package core

import (
	"maps"
	"slices"
	"time"

	"github.com/dewarhq/dewar/scheduler/place"
	"github.com/dewarhq/dewar/task"
)

const (
	preemptAfter = time.Minute      // a task waits for so long before others are ended for it
	preemptEvery = 15 * time.Second // interval between two searches, …
	preemptAgain = time.Minute      // … or after one that has found nothing
	mostSearches = 10               // the number of jobs in one search, because each looks at every agent
	mostPlaces   = 20               // the number of places that one job gets in one search
	agentsAtOnce = 500              // the number of agents that one decision searches; more than mostSearches * mostPlaces
	offersLate   = 5 * time.Second  // what a task has left, or has not used, is offered within this time
)

// preemptions is what the leader knows of agents where tasks make room for others.
type preemptions struct {
	kept map[string]bool // ids of agents that are, or were, kept for a job
	next time.Time       // when to search again
	turn int             // which job comes first then, if there are more than mostSearches
	any  bool            // whether there is, or was, a job with a tier or a priority

	tasksOn map[string][]string // ids of the remembered tasks by agent
	search  *search             // the one in progress; nil if there is none
}

// search is a search for victims. No event is applied during a decision, and the API waits with it.
// So each decision looks at some agents, and the best of these queue up again. When few are left,
// they are the best of all, and victims are chosen there from the state as it is then.
type search struct {
	waiting [][]*Task // see Leader.waiting
	agents  []string  // ids of those that are left
}

// release forgets agents that need not be kept any more. Other tasks may then fit there.
func (l *Leader) release(now time.Time, d *Decision) {
	for id := range l.kept {
		a := l.s.Agents[id]
		if a == nil || !now.Before(a.KeptUntil) || !slices.ContainsFunc(l.queues[a.Kept], func(q *queue) bool { return slices.ContainsFunc(q.tasks, l.waits) }) {
			delete(l.kept, id)
			l.gained = true
		} else {
			d.wake(a.KeptUntil)
		}
	}
}

// besides adds the agents that are kept for other jobs to those that a task avoids.
func (l *Leader) besides(job Key, avoid map[string]string) map[string]string {
	if len(l.kept) == 0 {
		return avoid
	}
	avoid = maps.Clone(avoid)
	made(&avoid)
	for id := range l.kept {
		if a := l.s.Agents[id]; a != nil && a.Kept != job {
			avoid[id] = "kept for a task for which others were ended"
		}
	}
	return avoid
}

// preempt looks for tasks to be ended for those that have waited too long for a place.
func (l *Leader) preempt(now time.Time, d *Decision) {
	if l.search != nil {
		l.continueSearch(now, d)
		return
	}
	if !l.preemptions.any || len(l.queues) == 0 {
		return
	}
	if now.Before(l.preemptions.next) {
		d.wake(l.preemptions.next)
		return
	}
	l.preemptions.next = now.Add(preemptEvery)
	waiting := l.waiting(now, d)
	if len(waiting) == 0 {
		return
	}
	defer func() { d.wake(l.preemptions.next) }()
	if l.declined || l.suppressed { // what is free is known only when all offers are here
		l.reason = true
		l.preemptions.next = now.Add(offersWithin)
		return
	}
	if all := l.revived.Add(offersWithin); now.Before(all) {
		l.preemptions.next = all
		return
	}
	l.preemptions.next = now.Add(preemptAgain)
	if n := len(waiting); n > mostSearches {
		first := l.preemptions.turn % n
		waiting = slices.Concat(waiting[first:], waiting[:first])[:mostSearches]
		l.preemptions.turn = first + mostSearches
	}
	for i, tasks := range waiting {
		waiting[i] = tasks[:min(len(tasks), mostPlaces)]
	}
	l.search = &search{waiting, slices.Sorted(maps.Keys(l.tasksOn))}
	l.continueSearch(now, d)
}

// continueSearch looks at the next agents. If they are the last, it has victims ended.
func (l *Leader) continueSearch(now time.Time, d *Decision) {
	s := l.search
	agents := s.agents[:min(len(s.agents), agentsAtOnce)]
	s.agents = s.agents[len(agents):]
	last := len(s.agents) == 0
	all, kinds := l.victims(now, agents, d)
	spares := l.s.sparesAt(now)
	may := func(agent string) []place.Victim { return all.yielding(spares, agent) }
	for _, tasks := range s.waiting {
		if tasks = slices.DeleteFunc(slices.Clone(tasks), func(t *Task) bool { return !l.waits(t.ID) }); len(tasks) == 0 {
			continue
		}
		config := l.s.Config(tasks[0])
		need := needOf(tasks[0].Job, config)
		need.Avoid = l.besides(tasks[0].Job, l.avoided.why)
		for _, k := range kinds {
			k.yields = precedes(&config.Job, &k.config.Job)
		}
		if last { // Vacate also sees whether there is room anywhere by now
			l.evict(now, tasks, l.pool.Vacate(now, need, len(tasks), may), all, spares, d)
			continue
		}
		for _, v := range l.pool.VacateAmong(now, need, len(tasks), slices.Values(agents), may) {
			s.agents = append(s.agents, v.Agent)
			delete(all, v.Agent)
		}
	}
	if last {
		l.search = nil
		d.wake(l.preemptions.next)
	} else {
		d.wake(now)
	}
}

// evict adds an event for each vacancy that the policies allow, and removes its agent from all.
func (l *Leader) evict(now time.Time, tasks []*Task, vacancies []place.Vacancy, all victims, spares spares, d *Decision) {
	for _, v := range vacancies {
		p := &Preempted{Task: tasks[0].ID, Agent: v.Agent}
		for _, victim := range v.Victims {
			p.Victims = append(p.Victims, victim.Task)
		}
		if !spares.take(p.Victims...) { // others of the same jobs are being ended
			continue
		}
		d.Events = append(d.Events, Event{At: now, Preempted: p})
		tasks = tasks[1:]
		delete(all, v.Agent)
		l.preemptions.next = now.Add(preemptEvery)
	}
}

// waiting returns the tasks that have waited long enough for others to be ended, by queue, in
// the order in which they get places.
func (l *Leader) waiting(now time.Time, d *Decision) (all [][]*Task) {
	lowest, preemptible := map[peers]int{}, false
	for _, job := range l.s.Jobs {
		j := &job.Configs[job.Revision].Job
		of := peers{j.Role, j.Tier}
		if p, known := lowest[of]; !known || j.Priority < p {
			lowest[of] = j.Priority
		}
		preemptible = preemptible || j.Tier != task.Preferred
	}
	var queues []*queue
	for _, key := range slices.Sorted(maps.Keys(l.queues)) {
		for _, q := range l.queues[key] {
			if !slices.ContainsFunc(q.tasks, l.waits) {
				continue
			}
			if j := l.s.jobOf(q); preemptible && j.Tier == task.Preferred || j.Priority > lowest[peers{j.Role, j.Tier}] {
				queues = append(queues, q)
			}
		}
	}
	for _, rank := range l.s.ranks(queues) {
		for _, q := range rank {
			if tasks := l.late(now, q, d); len(tasks) > 0 {
				all = append(all, tasks)
			}
		}
	}
	return all
}

// late returns the tasks of a queue that have waited long enough, without those that get a place
// soon, because others are being ended for them.
func (l *Leader) late(now time.Time, q *queue, d *Decision) (tasks []*Task) {
	kept := 0
	for id := range l.kept {
		if l.s.Agents[id].Kept == q.job {
			kept++
		}
	}
	for _, id := range q.tasks {
		if !l.waits(id) {
			continue
		}
		if kept--; kept >= 0 {
			continue
		}
		t := l.s.Tasks[id]
		if due := t.Since().Add(preemptAfter); due.After(now) {
			d.wake(due)
			break
		}
		tasks = append(tasks, t)
	}
	return tasks
}
