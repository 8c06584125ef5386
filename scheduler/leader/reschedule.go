package leader

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/dewarhq/dewar/internal/makemap"
	v1 "github.com/dewarhq/dewar/scheduler/api/v1"
	"github.com/dewarhq/dewar/scheduler/fsm"
	"github.com/dewarhq/dewar/scheduler/timing"
	"github.com/dewarhq/dewar/scheduler/wording"
)

const (
	// moveCheckInterval is how often the leader examines a job with instances in a crash loop.
	moveCheckInterval = 5 * time.Second

	// hostExclusion is how long the replacement of a rescheduled task may not use the old host.
	// After that, the capacity that justified the move is gone, and any host is better than none.
	hostExclusion = time.Minute
)

// trackCrashLoop makes the leader examine a job regularly if its changed task t is in a crash loop
// or is waiting to be placed after a move. t may be nil.
func (l *Leader) trackCrashLoop(t *fsm.Task) {
	if t == nil || !t.Status.Active() {
		return
	}
	if t.RestartState().CrashLoop.Since.IsZero() && (t.Status != fsm.TaskPending || !l.state.Jobs[t.Job].IsMoving(t.Instance)) {
		return
	}
	if _, known := l.moveChecks[t.Job]; !known {
		makemap.IfNil(&l.moveChecks)
		l.moveChecks[t.Job] = time.Time{}
	}
}

// rescheduleCrashLoops adds an event for each job in which an instance can move now.
func (l *Leader) rescheduleCrashLoops(now time.Time, d *Decision) {
	if len(l.moveChecks) == 0 {
		return
	}
	if reconciled := l.subscribedAt.Add(fsm.ReconcileTimeout); now.Before(reconciled) { // the loop may have ended meanwhile
		d.wakeAt(reconciled)
		return
	}
	for _, key := range slices.Sorted(maps.Keys(l.moveChecks)) {
		next := l.moveChecks[key]
		if wait := next.Sub(now); wait <= 0 || wait > moveCheckInterval { // the latter if the clock was set back
			next = l.examineCrashLoops(now, l.state.Jobs[key], d)
		}
		if next.IsZero() {
			delete(l.moveChecks, key)
		} else {
			l.moveChecks[key] = next
			d.wakeAt(next)
		}
	}
}

// examineCrashLoops moves the instance that has been in a crash loop the longest among those that
// may move. It returns when to examine the job again, or zero. job may be nil.
func (l *Leader) examineCrashLoops(now time.Time, job *fsm.Job, d *Decision) (next time.Time) {
	if job == nil {
		return time.Time{}
	}
	rules := fsm.NewMoveRules(l.state, job, now)
	check := now.Add(moveCheckInterval)
	var oldest *fsm.Task
	for i := range job.Size {
		t := l.state.Tasks[l.state.Instances[fsm.Slot{Job: job.Key, Instance: i}].Task]
		if t.IsPending() && job.IsMoving(i) {
			next = cmp.Or(next, check)
			if now.Sub(t.Since()) >= hostExclusion && now.Sub(t.Since()) < 2*hostExclusion {
				l.retryPlacement() // for the old host
			}
		}
		switch due := l.state.MoveDue(t, now); {
		case due.IsZero():
			continue
		case due.After(now):
			check = timing.Earlier(check, due)
		case rules.Obstacle(t) != "" || explainServing(t, d.stops) != "":
		case oldest == nil || t.Restart.CrashLoop.Since.Before(oldest.Restart.CrashLoop.Since):
			oldest = t
		}
		next = check
	}
	if oldest != nil && !l.outdated[job.Key] && l.fitsOnOtherHost(now, oldest) {
		d.stops.record(oldest, forReplacement)
		d.Events = append(d.Events, fsm.Event{At: now, Rescheduled: &fsm.Rescheduled{Task: oldest.ID}})
	}
	return next
}

// explainServing returns why a task that counts as looping is worth keeping, or "".
func explainServing(t *fsm.Task, stops *stopRule) string {
	switch {
	case t.Ready():
		return "it is ready now"
	case !stops.allows(t, forReplacement):
		return wording.Reword(stops.objection(t, forReplacement))
	}
	return ""
}

// fitsOnOtherHost reports whether, according to recent offers, a replacement of the looping task t
// fits on another host.
func (l *Leader) fitsOnOtherHost(now time.Time, t *fsm.Task) bool {
	need := needOf(t.Job, l.state.Config(t))
	host := ""
	if a := l.state.Agents[t.Restart.CrashLoop.Agent]; a != nil {
		host = a.Host
	}
	need.Avoid = l.excludeHost(l.excludedAgents(), host)
	l.syncPool(t, nil) // the task must not count against the limits of its replacement
	defer l.syncPool(nil, t)
	return l.pool.MayFit(now, need)
}

// excludedFor returns the place.Need.Avoid of a pending task.
func (l *Leader) excludedFor(now time.Time, t *fsm.Task) map[string]string {
	avoid := withAgents(l.excludedAgents(), l.droppingAgents(now, t), "the job is backing off, because the agent could not create a sandbox")
	if job := l.state.Jobs[t.Job]; job.IsMoving(t.Instance) && now.Sub(t.Since()) < hostExclusion {
		return l.excludeHost(avoid, job.Move.Host)
	}
	return withAgents(avoid, l.shunnedAgents(now, t), "the job keeps failing there, so the task waits for capacity elsewhere")
}

// withAgents returns avoid or, if there are any agents, a copy that also has those.
func withAgents(avoid map[string]string, agents map[string]time.Time, reason string) map[string]string {
	if len(agents) == 0 {
		return avoid
	}
	avoid = maps.Clone(avoid)
	makemap.IfNil(&avoid)
	for agent := range agents {
		avoid[agent] = reason
	}
	return avoid
}

// excludeHost returns a copy of avoid that also has the agents of a host, and those that are lost.
func (l *Leader) excludeHost(avoid map[string]string, host string) map[string]string {
	avoid = maps.Clone(avoid)
	makemap.IfNil(&avoid)
	for id, a := range l.agents {
		if a.Offer.Agent.Host == host {
			avoid[id] = "the instance was in a crash loop there (reschedule_after)"
		} else if !a.Lost.IsZero() {
			avoid[id] = "the agent is lost"
		}
	}
	return avoid
}

// explainMoves adds to causes when the looping instances of a job will move, or why they do not.
func (l *Leader) explainMoves(now time.Time, job *fsm.Job, causes map[string]v1.Cause) {
	rules := fsm.NewMoveRules(l.state, job, now)
	fits := map[string]bool{}
	stops := l.newStopRule(now)
	for i := 0; job.RescheduleAfter() > 0 && i < job.Size; i++ {
		t := l.state.Tasks[l.state.Instances[fsm.Slot{Job: job.Key, Instance: i}].Task]
		due := l.state.MoveDue(t, now)
		if due.IsZero() || causes[t.ID].Code != "" || t.Status == fsm.TaskPending {
			continue
		}
		reason := cmp.Or(rules.Obstacle(t), explainServing(t, stops))
		agent := t.Restart.CrashLoop.Agent
		if _, known := fits[agent]; reason == "" && !known {
			fits[agent] = l.pool == nil || l.fitsOnOtherHost(now, t)
		}
		switch {
		case reason != "":
			causes[t.ID] = Causef(v1.CauseNotRescheduled, "not rescheduled: %s", reason)
		case !fits[agent]:
			causes[t.ID] = Causef(v1.CauseNotRescheduled, "not rescheduled: no other host has capacity for it")
		default:
			causes[t.ID] = Causef(v1.CauseRescheduling, "will move to another host at %s (reschedule_after)", due.UTC().Format(time.DateTime+" UTC"))
		}
	}
}
