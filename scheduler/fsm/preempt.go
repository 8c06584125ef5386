package fsm

import (
	"time"

	"github.com/dewarhq/dewar/scheduler/wording"
	"github.com/dewarhq/dewar/task"
)

// On a full cluster, an important task could stay pending forever behind less important ones. After
// preemptionDelay, it may preempt them. The leader searches for victims (leader/preempt.go,
// leader/victims.go) and proposes a Preempted event, which kills them and earmarks their agent. The
// preemptor is then placed like any other task. This file has the event, and the rules for who may
// preempt whom.

// preemptionEarmarkTime is how long an agent stays earmarked beyond the deadline for the victims' exit.
const preemptionEarmarkTime = time.Minute

// Preempted kills tasks to free capacity for a pending task. Their agent is earmarked for that
// task's job; see Agent.EarmarkedFor.
type Preempted struct {
	Task    string   `json:"task"`
	Agent   string   `json:"agent"`
	Victims []string `json:"victims"` // ids of tasks on this agent
}

// CanPreempt reports whether tasks of job a may preempt tasks of job b. Revisions of the same
// job never preempt each other.
func CanPreempt(a, b *task.Job) bool {
	switch {
	case a.Role == b.Role && a.Environment == b.Environment && a.Name == b.Name:
		return false
	case a.Tier != b.Tier:
		return a.Tier == task.Preferred
	}
	return a.Role == b.Role && a.Priority > b.Priority
}

// preempt applies a preemption that the leader decided on. It rejects the event if any of the
// tasks has changed since.
func (ap *applier) preempt(p *Preempted) *RejectedError {
	t := ap.Tasks[p.Task]
	if !t.IsPending() {
		return reject(Conflict, "task %s is no longer pending", task.Quote(p.Task))
	}
	for _, id := range p.Victims {
		if v := ap.Tasks[id]; v == nil || v.ActiveAgent() != p.Agent || !CanPreempt(&ap.Config(t).Job, &ap.Config(v).Job) {
			return reject(Conflict, "task %s can no longer be preempted by %s", task.Quote(id), t.ID)
		}
	}
	if ap.Format < PacedFormat && !ap.mayPreemptFormat3(p.Victims, ap.now) {
		return reject(Conflict, "preempting tasks for %s would violate an sla_policy", t.ID)
	}
	agent := ap.CopyAgent(p.Agent)
	agent.EarmarkedFor = t.Job
	agent.EarmarkedUntil = ap.now
	for _, id := range p.Victims {
		v := *ap.Tasks[id]
		v.PreemptedFor = t.Job
		ap.putTask(id, &v)
		ap.killTasks([]*Task{&v}, ap.message(wording.Preempted, t.ID))
		if until := ap.Tasks[id].Until.Add(preemptionEarmarkTime); until.After(agent.EarmarkedUntil) {
			agent.EarmarkedUntil = until
		}
	}
	ap.Agents[agent.ID] = &agent
	ap.delta.Preemptions = append(ap.delta.Preemptions, agent.ID)
	message := ap.message(wording.PreemptingOne, agent.Host)
	if n := len(p.Victims); n > 1 {
		message = ap.message(wording.PreemptingMany, n, agent.Host)
	}
	next := *t
	ap.transition(&next, TaskPending, Reported{Message: message})
	return nil
}
