package core

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/dewarhq/dewar/scheduler/place"
	"github.com/dewarhq/dewar/task"
)

// atOnce limits the number of tasks that one decision assigns, because the State is
// locked meanwhile.
const atOnce = 1000

// queue holds the pending tasks of one revision of a job, the oldest first. Some of them may
// no longer be pending. All tasks of a queue have the same need.
type queue struct {
	job      Key
	revision int
	tasks    []string
	at       int     // index of the first task that this decision has not assigned
	open     bool    // whether the queue is in Leader.open
	config   *Config // the configuration that need was computed from
	need     place.Need
}

// wait adds a pending task to its queue.
func (l *Leader) wait(t *Task) {
	l.reason = true
	for _, q := range l.queues[t.Job] {
		if q.revision == t.Revision {
			q.tasks = append(q.tasks, t.ID)
			return
		}
	}
	l.queues[t.Job] = append(l.queues[t.Job], &queue{job: t.Job, revision: t.Revision, tasks: []string{t.ID}})
}

// look marks a queue to be examined in the next decision.
func (l *Leader) look(q *queue) {
	if !q.open {
		q.open = true
		l.open = append(l.open, q)
	}
}

// opened returns the queues to examine, sorted by job, and deletes empty ones.
func (l *Leader) opened(now time.Time) []*queue {
	renewed := l.avoided.renew(now)
	l.reason = l.reason || renewed
	if renewed || l.gained {
		for _, queues := range l.queues {
			for _, q := range queues {
				l.look(q)
			}
		}
	}
	open := slices.DeleteFunc(l.open, func(q *queue) bool {
		q.open, q.at = false, 0
		for len(q.tasks) > 0 && !l.waits(q.tasks[0]) {
			q.tasks = q.tasks[1:]
		}
		if len(q.tasks) > 0 {
			return false
		}
		if l.queues[q.job] = slices.DeleteFunc(l.queues[q.job], func(other *queue) bool { return other == q }); len(l.queues[q.job]) == 0 {
			delete(l.queues, q.job)
		}
		return true
	})
	l.open, l.gained = nil, false
	slices.SortFunc(open, func(a, b *queue) int {
		return cmp.Or(cmp.Compare(a.job, b.job), cmp.Compare(a.revision, b.revision))
	})
	return open
}

func (l *Leader) waits(task string) bool {
	t := l.s.Tasks[task]
	return t != nil && t.Status == TaskPending
}

// next returns the first task that is still pending, or nil.
func (l *Leader) next(q *queue) *Task {
	for ; q.at < len(q.tasks); q.at++ {
		if l.waits(q.tasks[q.at]) {
			return l.s.Tasks[q.tasks[q.at]]
		}
	}
	return nil
}

// fill assigns pending tasks to offers, one of each job in turn, until nothing fits. A
// job whose task did not fit is tried again when there are new offers or one of its tasks
// changes.
func (l *Leader) fill(now time.Time, d *Decision) {
	assigned := 0
	for _, left := range l.s.ranks(l.opened(now)) {
		for len(left) > 0 && assigned < atOnce {
			left = slices.DeleteFunc(left, func(q *queue) bool {
				t := l.next(q)
				if t == nil || assigned == atOnce {
					return t == nil
				}
				fit, ok := l.find(now, t, q.needOf(l.s, t))
				if ok {
					q.at, assigned = q.at+1, assigned+1
					d.assign(now, l.s, t, fit)
					l.look(q) // in case the log does not accept the event
				}
				return !ok
			})
		}
		for _, q := range left {
			l.look(q)
		}
	}
	l.pool.Spend()
	for _, launch := range d.Launches { // place.OfferPool.Find has counted them, and they are counted again when the State has them
		for _, t := range launch.Tasks {
			l.pool.Gone(string(t.Task.Job), launch.Agent)
		}
	}
	d.wake(l.avoided.until)
}

// find looks for a place for a task. It uses the agent where the instance's last task
// failed only if there is no other place.
func (l *Leader) find(now time.Time, t *Task, need place.Need) (place.Fit, bool) {
	if blamed := l.s.Instances[t.Slot()].Avoid; blamed != "" {
		need.Avoid = l.besides(t.Job, l.avoided.with(blamed))
		if fit, ok := l.pool.Find(now, need); ok {
			return fit, true
		}
	}
	need.Avoid = l.besides(t.Job, l.avoided.why)
	return l.pool.Find(now, need)
}

// assign adds a task to the decision. Tasks that use the same offers share a Launch.
func (d *Decision) assign(now time.Time, s *State, t *Task, fit place.Fit) {
	a := &Assigned{Task: t.ID, Agent: fit.Agent.ID, Ports: fit.Ports}
	due := len(d.Events) > 0 && d.Events[0].Woken != nil // the agent may be forgotten with its last task before this is applied
	if known := s.Agents[a.Agent]; due || known == nil || known.Host != fit.Agent.Host || !maps.EqualFunc(known.Attributes, fit.Agent.Attributes, slices.Equal) {
		a.Host, a.Attributes = fit.Agent.Host, fit.Agent.Attributes
	}
	at, found := d.launches[fit.Offers[0]]
	if !found {
		at = len(d.Launches)
		d.launches[fit.Offers[0]] = at
		d.Launches = append(d.Launches, Launch{Agent: a.Agent, Offers: fit.Offers})
	}
	d.Launches[at].Tasks = append(d.Launches[at].Tasks, Launched{t, s.Config(t), len(d.Events)})
	d.Events = append(d.Events, Event{At: now, Assigned: a})
}

func (q *queue) needOf(s *State, t *Task) place.Need {
	if c := s.Config(t); c != q.config {
		q.config, q.need = c, needOf(t.Job, c)
	}
	return q.need
}

// mostVetoes limits the tasks whose vetoes an event contains, because each takes a look at
// every agent.
const mostVetoes = 10

// woken returns the event for timers that are due. It says what keeps tasks from a place
// that have waited for as long as their updates allow.
func (l *Leader) woken(now time.Time) *Woken {
	w := &Woken{}
	l.s.timers.due(now, 0, func(name string) {
		t := l.s.Tasks[name]
		if l.pool != nil && t != nil && t.Status == TaskPending && !t.Until.IsZero() && len(w.Vetoes) < mostVetoes {
			made(&w.Vetoes)
			w.Vetoes[name] = l.Why(now, t).String()
		}
	})
	return w
}

// Why returns what prevents a pending task from being placed.
func (l *Leader) Why(now time.Time, t *Task) place.Vetoes {
	if l.pool == nil {
		return place.Vetoes{}
	}
	need := needOf(t.Job, l.s.Config(t))
	if l.avoided.renew(now) {
		l.gained = true
	}
	need.Avoid = l.besides(t.Job, l.avoided.why)
	return l.pool.Why(now, need)
}

func needOf(key Key, c *Config) place.Need {
	constraints, _ := place.Constraints(c.Job.Constraints) // they were validated when the job was created
	if c.Job.Everywhere {
		constraints = append(constraints, place.Constraint{Attribute: "host", Demand: task.Demand{Limit: 1}})
	}
	return place.Need{
		Group:       string(key),
		Role:        c.Job.Role,
		Room:        roomOf(c),
		Ports:       c.Ports,
		Constraints: constraints,
		Pack:        c.Job.Placement == "pack",
	}
}

func roomOf(c *Config) place.Room {
	limits := c.Job.Task.Limits()
	return place.Room{CPU: limits.CPU, RAM: limits.RAM, Disk: limits.Disk, GPU: limits.GPU}
}
