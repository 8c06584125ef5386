package leader

import (
	"time"

	"github.com/dewarhq/dewar/scheduler/fsm"
)

// drainHosts adds an event for each task that can be moved now, or one for the hosts whose
// maintenance has ended.
func (l *Leader) drainHosts(now time.Time, d *Decision) {
	s := l.state
	if len(s.Drains) == 0 {
		if len(l.rollouts) == 0 {
			l.coordinators = coordinators{inFlight: l.coordinators.inFlight}
		}
		return
	}
	if ended := l.drains.check(now, s.Drains); len(ended) > 0 {
		d.Events = append(d.Events, fsm.Event{At: now, Activated: &fsm.Activated{Hosts: ended}})
		return // the remaining decisions depend on this event
	}
	d.wakeAt(l.drains.next)
	busyHosts := busyHosts(s)
	for _, key := range s.DrainingJobs() {
		l.drainJob(now, s.Jobs[key], busyHosts, d)
	}
}

// busyHosts returns the draining hosts that still have a task of a job without instances: all.
func busyHosts(s *fsm.State) map[string]bool {
	hosts := map[string]bool{}
	for _, key := range s.DrainingJobs() {
		if s.Jobs[key].RunsEverywhere() {
			continue
		}
		for t := range s.DrainingTasks(key) {
			hosts[t.Host] = true
		}
	}
	return hosts
}

// drainJob adds an event for each task of a job that can be moved now. After the deadline, all can.
// Before it, a task needs the consent of the stopRule and of the job's coordinator, unless the job
// drainsFreely. A job with instances: all also stays on the busyHosts, because the tasks of other
// jobs there may depend on it.
func (l *Leader) drainJob(now time.Time, job *fsm.Job, busyHosts map[string]bool, d *Decision) {
	s := l.state
	events := len(d.Events)
	var needPermission []*fsm.Task
	blocked := false
	for t := range s.DrainingTasks(job.Key) {
		switch {
		case !s.NeedsMove(t, now):
			continue
		case !now.Before(s.Drains[t.Host].Deadline):
		case job.RunsEverywhere() && busyHosts[t.Host]:
			continue
		case drainsFreely(job):
		case l.isOutdated(now, job.Key, d):
			continue
		case !d.stops.allows(t, forDrain):
			blocked = true
			continue
		case needsCoordinator(s, t) && !l.coordinators.permits(now, t):
			needPermission = append(needPermission, t)
			continue
		}
		d.stops.record(t, forDrain)
		d.Events = append(d.Events, fsm.Event{At: now, Moved: &fsm.Moved{Task: t.ID, Permitted: l.coordinators.permits(now, t)}})
		delete(l.coordinators.allowed, t.ID)
	}
	if len(d.Events) == events { // otherwise the coordinator would still count the tasks being moved
		l.queryCoordinator(now, needPermission, d)
	}
	if blocked {
		d.wakeAt(d.stops.nextChange(job))
	}
}

// drainsChanged is called after a drain has begun, changed or ended.
func (l *Leader) drainsChanged() {
	l.excludeDrainedHosts()
	l.reexamineRollouts()
	l.earmarks.invalidateAll()
	l.everyHost.recount()
	for _, key := range l.state.DrainingJobs() {
		for t := range l.state.DrainingTasks(key) {
			l.kills.sendBy(t, l.state.Drains[t.Host].Deadline) // it becomes more urgent then
		}
	}
}

// excludeDrainedHosts recomputes the agents that are excluded from placement by drains.
func (l *Leader) excludeDrainedHosts() {
	l.drains = summarizeDrains(l.state.Drains)
	l.avoided.drained = make(map[string]string, len(l.state.Drains))
	l.retryPlacement()
	if len(l.state.Drains) == 0 {
		return
	}
	for id, a := range l.state.Agents {
		l.excludeIfDrained(id, a.Host)
	}
	for id, host := range l.AgentHosts() {
		l.excludeIfDrained(id, host)
	}
}

// excludeIfDrained excludes an agent from placement if its host is drained.
func (l *Leader) excludeIfDrained(id, host string) {
	if d := l.state.Drains[host]; d != nil && l.avoided.drained[id] == "" {
		l.avoided.drained[id] = d.KillReason()
	}
}

// drainEnd returns when the maintenance ends automatically, or zero if it does not. If the Mesos
// master gave no duration and never offers the host again, the drain expires together with the
// history of the host's last tasks.
func drainEnd(d *fsm.Drain) time.Time {
	if d.Announced && d.Until.IsZero() {
		return d.At.Add(fsm.MaxHistoryAge)
	}
	return d.Until
}

// drainsFreely reports whether drains ignore the default policy, because the job's instances cannot move.
func drainsFreely(j *fsm.Job) bool { return j.RunsEverywhere() && !j.HasExplicitSLA() }
