package core

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/dewarhq/dewar/scheduler/place"
)

// Leader decides what follows from a State, on the one replica that may act. What it
// holds beyond the State may be lost: offers, and the times of earlier calls. A new
// Leader of the same State comes to the same decisions.
//
// State.Apply notifies the Leader of each changed task, and Decide examines only what has
// changed. Do not call its methods or Lead concurrently with each other or with Apply.
// Methods that only read the State may run at the same time.
type Leader struct {
	s      *State
	config place.Config
	schedules
	maintenance
	coordinators
	pool *place.OfferPool // nil while there is no session with the master
	offerRequests

	queues            map[Key][]*queue // pending tasks by job
	open              []*queue         // the queues to examine in the next decision
	gained            bool             // there are new offers, so every queue has to be examined
	subscribed        time.Time        // when the session has begun
	resumes           bool             // limits have not been told of the session: see limits.go
	avoided           avoidedAgents
	kills             timers        // when to repeat the KILL of KILLING tasks
	orphans           []Kill        // tasks to kill that are unknown or had ended
	nextReconcile     time.Time     // when to reconcile all tasks next
	reconcileInterval time.Duration // the interval before that reconciliation; zero until the first one of a session
	unconfirmed       timers        // when to reconcile ASSIGNED tasks, and LOST ones whose end was never reported

	preemptions
	coverage
}

// Decision lists what the caller has to do, in this order. Call Decide again after any
// event, including the Events of a Decision, but only after they were applied. If the log
// did not accept them, call it again after a while.
type Decision struct {
	Events    []Event  // to be proposed to the log together
	Revive    bool     // ask for all offers again, including declined ones
	Launches  []Launch // they depend on Events: see Granted
	Suppress  bool     // ask for no offers until Revive
	Declines  []place.Return
	Kills     []Kill
	Reconcile *Reconcile // nil means none
	Questions []Question // to be answered by Leader.Answer
	Maintain  []Event    // to be proposed on their own; if older nodes do not know them, the rest still holds
	Wake      time.Time  // when to call Decide if nothing happens before; zero means never

	launches map[string]int // index in Launches by the id of the first offer
}

// Launch puts tasks into offers of one agent, with one ACCEPT call.
type Launch struct {
	Agent  string
	Offers []string
	Tasks  []Launched
}

// Launched is a task of a Launch.
type Launched struct {
	Task   *Task
	Config *Config
	event  int // index in Decision.Events of the event that assigns the task
}

// Granted returns the launch with only those tasks whose assignment was applied, in their
// new state. outcomes are the results of Decision.Events; there are none if the log did
// not accept them. If no task is left, decline the offers.
func (l Launch) Granted(outcomes []Outcome) Launch {
	var granted []Launched
	for _, t := range l.Tasks {
		if t.event >= len(outcomes) {
			break
		}
		if o := outcomes[t.event]; o.Refusal == nil && !o.Again {
			t.Task = o.Tasks[0]
			granted = append(granted, t)
		}
	}
	l.Tasks = granted
	return l
}

// Kill is a KILL call for a task. It is repeated until the task has ended.
type Kill struct {
	Task  string
	Agent string // may be empty: the master knows the agent
}

// Reconcile asks the master for the state of these tasks (explicit reconciliation). Tasks
// that the master does not know have to be named, because it does not mention them
// otherwise.
type Reconcile struct {
	Tasks []*Task
	All   bool // also ask for all tasks that the master knows, because we may not know some of them (implicit reconciliation)
}

// Lead returns a new Leader of a State, which replaces an earlier one.
func Lead(s *State, c place.Config) *Leader {
	l := &Leader{s: s, config: c, queues: map[Key][]*queue{}, avoided: avoidedAgents{agents: map[string]*Agent{}}, preemptions: preemptions{kept: map[string]bool{}}, coverage: coverage{jobs: map[Key]bool{}}}
	maps.Copy(l.avoided.agents, s.Agents)
	for id, a := range s.Agents {
		if a.Kept != "" {
			l.kept[id] = true
		}
	}
	for _, t := range s.inOrder() {
		l.taskChanged(nil, t)
	}
	l.planAll(s)
	l.closeDrained()
	s.leader = l
	return l
}

// Resign detaches the Leader from the State.
func (l *Leader) Resign() {
	if l.s.leader == l {
		l.s.leader = nil
	}
}

// Subscribed starts a session with the master. Offers of earlier sessions are void.
func (l *Leader) Subscribed(now time.Time) {
	l.pool, l.offerRequests = place.New(l.config), offerRequests{busy: now}
	l.maintenance = maintenance{announced: map[string]Maintenance{}, accepted: map[string]Maintenance{}, expected: map[string]time.Time{}} // the master repeats it
	l.subscribed, l.resumes = now, true
	l.kills, l.orphans, l.nextReconcile, l.reconcileInterval = nil, nil, now, 0
	for _, t := range l.s.inOrder() {
		l.move(nil, t)
		if t.Status == TaskKilling {
			l.kills.add(timer{task: t.Number, name: t.ID})
		}
	}
	l.search = nil
	l.preemptions.next = now.Add(preemptAfter) // by then the master has offered what is free
}

// Disconnected ends the session. Decide makes no calls to the master until the next
// Subscribed.
func (l *Leader) Disconnected() { l.pool = nil }

// Offer adds an offer from the master.
func (l *Leader) Offer(now time.Time, o place.Offer) {
	if l.pool != nil {
		l.pool.Add(now, o)
		l.closeAgent(o.Agent.ID, o.Agent.Host)
		l.noteUse(&o)
		l.gained, l.awaits = true, time.Time{}
	}
}

// Rescind removes an offer that the master has taken back.
func (l *Leader) Rescind(offer string) {
	if l.pool != nil {
		l.pool.Rescind(offer)
	}
}

// Offers returns the offers that are held.
func (l *Leader) Offers() []place.Offer {
	if l.pool == nil {
		return nil
	}
	return l.pool.Offers()
}

// Decide returns what has to be done now.
func (l *Leader) Decide(now time.Time) Decision {
	d := Decision{launches: map[string]int{}}
	if l.pool != nil {
		l.bringTime(now, &d)
	}
	l.trigger(now, &d)
	if l.pool != nil {
		if l.prepare(now, &d); len(d.Maintain) == 0 { // else what follows depends on it
			l.drain(now, &d)
		}
		l.revive(now, &d)
		if now.Before(l.awaits) {
			d.wake(l.awaits)
		} else {
			l.cover(now, &d)
			l.release(now, &d)
			l.fill(now, &d)
			if l.preempt(now, &d); l.search == nil { // a search needs the offers, to know what is free
				l.giveBack(now, &d)
			}
		}
		l.repeatKills(now, &d)
		l.reconcileDue(now, &d)
	}
	return d
}

func (d *Decision) wake(at time.Time) {
	if !at.IsZero() && (d.Wake.IsZero() || at.Before(d.Wake)) {
		d.Wake = at
	}
}

// taskChanged updates the queues and timers after a change of a task. old is nil for a new task,
// now is nil for a deleted one.
func (l *Leader) taskChanged(old, now *Task) {
	if now != nil && (old == nil || old.Status != now.Status) {
		l.preemptions.any = l.preemptions.any || ranked(&l.s.Config(now).Job)
		if job := l.s.Jobs[now.Job]; job.everywhere() || job.Configs[job.Revision].Job.Everywhere {
			l.coverage.jobs[now.Job] = true
		}
		switch now.Status {
		case TaskPending:
			l.wait(now)
		case TaskAssigned:
			l.unconfirmed.add(timer{now.Since().Add(doubtful), now.Number, now.ID})
		case TaskKilling:
			l.kills.add(timer{task: now.Number, name: now.ID})
		case TaskLost:
			if old != nil && old.Status == TaskKilling && !now.Since().Before(old.Until) {
				l.unconfirmed.add(timer{now.Since(), now.Number, now.ID})
			}
		}
	}
	queues := l.queues[cmp.Or(now, old).Job]
	for _, q := range queues {
		l.look(q)
	}
	if len(queues) > 0 && old.on() != "" && now.on() == "" { // a task has left its agent, so a limit may now allow another one
		l.reason = true
	}
	l.indexAgent(old, now)
	l.move(old, now)
}

// on returns the agent whose resources the task uses; "" if there is none, or if t is
// nil.
func (t *Task) on() string {
	if t == nil || !t.Status.Active() {
		return ""
	}
	return t.Agent
}

// move tells the pool if a task now uses another agent. old and now are as in saw.
func (l *Leader) move(old, now *Task) {
	from, to := old.on(), now.on()
	if l.pool == nil || from == to {
		return
	}
	if from != "" {
		l.pool.Gone(string(old.Job), from)
	}
	if to != "" {
		a := l.s.Agents[to]
		l.pool.Placed(string(now.Job), place.Agent{ID: a.ID, Host: a.Host, Attributes: a.Attributes}, l.s.Config(now).Job.Task.Limits().GPU)
	}
}

// inOrder returns all tasks, the oldest first.
func (s *State) inOrder() []*Task {
	tasks := make([]*Task, 0, len(s.Tasks))
	for _, t := range s.Tasks {
		tasks = append(tasks, t)
	}
	slices.SortFunc(tasks, func(a, b *Task) int { return cmp.Compare(a.Number, b.Number) })
	return tasks
}
