package leader

import (
	"time"

	"github.com/dewarhq/dewar/internal/makemap"
	"github.com/dewarhq/dewar/scheduler/fsm"
	"github.com/dewarhq/dewar/scheduler/timing"
	"github.com/dewarhq/dewar/scheduler/wording"
)

// Mesos may drop a KILL call without notice, so the leader repeats it for each task that the
// scheduler is killing, until the task has terminated.

const (
	initialKillInterval = 15 * time.Second // delay before a KILL is first repeated; it then doubles
	maxKillInterval     = 5 * time.Minute

	maxPreemptedDelay = 10 * time.Second // how much of its shutdown_delay a preempted task gets
)

// Kill is a KILL call for a task. It is repeated until the task has ended.
type Kill struct {
	Task  string
	Agent string // may be empty: the master knows the agent

	Urgency Urgency
	Reason  string // why the scheduler stops the task; may be empty
}

// Urgency is how much of its declared stop time a task gets. A higher value overrides a lower
// one, also during the stop.
type Urgency int

const (
	StopGracefully Urgency = iota // all of it
	StopPromptly                  // no shutdown_delay, and only the agent's stop-timeout unless the task has storage
	StopNow                       // none
)

// killUrgency returns the Urgency of a task that is being killed.
func killUrgency(s *fsm.State, t *fsm.Task, now time.Time) Urgency {
	switch deadline := gracefulUntil(s, t); {
	case t.KillNow:
		return StopNow
	case !deadline.IsZero() && !now.Before(deadline):
		return StopPromptly
	}
	return StopGracefully
}

// gracefulUntil returns when the stop of a task becomes urgent; zero means never. No job may hold up
// another one, or a drain beyond its deadline.
func gracefulUntil(s *fsm.State, t *fsm.Task) (deadline time.Time) {
	if t.PreemptedFor != "" {
		deadline = t.Since()
		if s.Config(t).Job.ShutdownDelay > 0 {
			deadline = deadline.Add(maxPreemptedDelay)
		}
	}
	if drain := s.Drains[t.Host]; drain != nil && (deadline.IsZero() || drain.Deadline.Before(deadline)) {
		return drain.Deadline
	}
	return deadline
}

// killSchedule holds when the KILL of each KILLING task is sent next.
type killSchedule struct {
	timers timing.Heap
	due    map[string]time.Time // by task ID; a timer with another time is stale
}

// sendBy schedules the KILL of a task for at, unless it is due earlier. Zero means at once.
func (k *killSchedule) sendBy(t *fsm.Task, at time.Time) {
	if t.Status != fsm.TaskKilling || t.KillReason == "" { // without a reason, its host is stopping it
		return
	}
	if due, scheduled := k.due[t.ID]; scheduled && !at.Before(due) {
		return
	}
	makemap.IfNil(&k.due)
	k.due[t.ID] = at
	k.timers.Add(timing.Timer{At: at, Number: t.Number, Name: t.ID})
}

// repeatKills adds the KILLs that are due.
func (l *Leader) repeatKills(now time.Time, d *Decision) {
	kills := &l.kills
	for len(kills.timers) > 0 && !kills.timers[0].At.After(now) {
		k := kills.timers[0]
		kills.timers.RemoveFirst()
		if due, scheduled := kills.due[k.Name]; !scheduled || !due.Equal(k.At) {
			continue
		}
		delete(kills.due, k.Name)
		t := l.state.Tasks[k.Name]
		if t == nil || t.Status != fsm.TaskKilling {
			continue
		}
		d.Kills = append(d.Kills, Kill{Task: t.ID, Agent: t.Agent, Urgency: killUrgency(l.state, t, now), Reason: wording.Reword(t.KillReason)})
		next := now.Add(min(max(now.Sub(t.Since()), initialKillInterval), maxKillInterval))
		if deadline := gracefulUntil(l.state, t); deadline.After(now) {
			next = nextDeadline(now, next, deadline)
		}
		kills.sendBy(t, next)
	}
	if len(kills.timers) > 0 {
		d.wakeAt(kills.timers[0].At)
	}
	d.Kills = append(d.Kills, l.unwanted...)
	l.unwanted = nil
}
