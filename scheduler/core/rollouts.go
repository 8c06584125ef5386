package core

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/dewarhq/dewar/scheduler/wording"
)

// The leader paces the restarts of services (rolling_restart_leader.go) and the updates that must
// look at health or hosts (update_leader.go): it chooses the instances, and Apply only carries out
// the choice. Their timeouts are on the leader's clock and start over with each Mesos session.

// rollout is the leader's state for a job with a paced update or restart.
type rollout struct {
	job     *Job      // as it was last examined; nil if it must be examined again
	next    time.Time // when to examine it again; zero means after the next change
	blocked time.Time // since when no instance may be stopped and none is in flight; a restart keeps it until it makes progress

	unknown      int       // number of unknown instances
	unknownSince time.Time // when that last changed
	lastChance   time.Time // since when an update is waiting only for Update.Unplaced; zero if that is not so

	recovery     time.Duration     // recoveryTime, if an instance could recover at some point since blocked
	awaitedSince map[int]time.Time // by instance, since when a restart is waiting for its replacement
	passed       map[int]bool      // instances whose replacement has passed at some point of a restart
	proven       serviceLevel      // the best level that such a replacement has kept until it passed

	responded map[string]time.Time // by task ID, when its executor last responded to a reportRequest

	waits       map[string]string // by task ID, why the task is not replaced yet, as a stored message
	coordinator *Task             // the task that is waiting for the job's coordinator, or nil
}

// planner has what updates and restarts share when they choose their next step.
type planner struct {
	*Leader
	rollout  *rollout
	job      *Job
	now      time.Time
	decision *Decision
	stops    *stopRule

	serves  []bool        // by instance, whether it is known to serve
	known   int           // number of true values in serves
	unknown map[int]*Task // by instance; see findUnknownTask
	spared  map[int]bool  // the unknown instances whose task stays if it returns

	stopsServing bool   // serving instances await their turn, or an update is still replacing some
	placing      bool   // an instance without a host is trying to get one
	objection    string // why the first instance that may not stop is kept
}

func (l *Leader) newPlanner(now time.Time, job *Job, d *Decision) *planner {
	p := &planner{Leader: l, rollout: l.rollouts[job.Key], job: job, now: now, decision: d, stops: d.stops}
	p.classify()
	return p
}

func (p *planner) slot(instance int) Slot { return Slot{p.job.Key, instance} }

// recordWait records why a task is not replaced yet.
func (p *planner) recordWait(t *Task, objection string) {
	p.objection = cmp.Or(p.objection, objection)
	p.rollout.waits[t.ID] = objection
}

// hasWaited reports whether a task has had its status for a period of the current Mesos session.
func (p *planner) hasWaited(t *Task, period time.Duration) bool {
	return p.rollout.hasElapsed(p.now, later(t.Since(), p.subscribedAt), period)
}

// trackRollout makes the next decision examine a job that may have a paced update or restart.
func (l *Leader) trackRollout(key Key) {
	if l.rollouts[key] == nil {
		initMap(&l.rollouts)
		l.rollouts[key] = &rollout{}
	}
	l.rollouts[key].job = nil
}

// reexamineRollout is called after a change of one of a job's instances or tasks.
func (l *Leader) reexamineRollout(key Key) {
	if r := l.rollouts[key]; r != nil {
		r.job = nil
	}
}

// reexamineRollouts is called after a change that is not in any job or task.
func (l *Leader) reexamineRollouts() {
	for _, r := range l.rollouts {
		r.job = nil
	}
}

// resetRollouts finds all paced updates and restarts, and restarts their timeouts.
func (l *Leader) resetRollouts() {
	l.rollouts = nil
	for key, job := range l.state.Jobs {
		if job.Update != nil || job.Rolling != nil {
			l.trackRollout(key)
		}
	}
}

// advanceRollouts adds the next step of each paced update and restart.
func (l *Leader) advanceRollouts(now time.Time, d *Decision) {
	if len(l.rollouts) == 0 {
		return
	}
	for _, key := range slices.Sorted(maps.Keys(l.rollouts)) {
		r, job := l.rollouts[key], l.state.Jobs[key]
		if job != nil && r.job == job && (r.next.IsZero() || now.Before(r.next)) {
			d.wakeAt(r.next)
			continue
		}
		if l.isOutdated(now, key, d) {
			continue
		}
		events := len(d.Events)
		r.next = time.Time{}
		r.waits = map[string]string{}
		r.coordinator = nil
		switch {
		case job != nil && job.Update != nil && l.state.isPaced(job):
			(&updatePlanner{planner: l.newPlanner(now, job, d)}).plan()
		case job != nil && job.Rolling != nil && job.Rolling.Paced:
			(&restartPlanner{planner: l.newPlanner(now, job, d)}).plan()
		default:
			delete(l.rollouts, key)
			continue
		}
		r.job = nil
		if len(d.Events) == events && len(l.state.drainingTasks[key]) == 0 { // a drain shares the stopRule and the coordinator
			r.job = job
		}
		d.wakeAt(r.next)
	}
}

// wakeAt makes the leader examine the job again no later than at, unless that is zero.
func (r *rollout) wakeAt(at time.Time) {
	if !at.IsZero() && (r.next.IsZero() || at.Before(r.next)) {
		r.next = at
	}
}

// hasElapsed reports whether a period has ended, and otherwise examines the job again when it does.
func (r *rollout) hasElapsed(now, start time.Time, period time.Duration) bool {
	end := start.Add(period)
	if period > 0 && now.Before(end) {
		r.wakeAt(end)
		return false
	}
	return true
}

// blockedTooLong records that a job is blocked, and returns the message with which its update or
// restart fails, or "" if it may still wait. An instance that starts now must be able to count toward
// the sla_policy before then, one that may recover must get its recoveryTime, and an overlap its watch.
func (r *rollout) blockedTooLong(now time.Time, job *Job, objection string) string {
	if r.blocked.IsZero() || now.Before(r.blocked) {
		r.blocked, r.recovery = now, 0
	}
	for _, wait := range r.waits {
		switch {
		case wording.CodeMayRecover.Matches(wait):
			r.recovery = max(r.recovery, recoveryTime)
		case wording.CodeLastKnown.Matches(wait):
			r.recovery = max(r.recovery, unconfirmedTimeout)
		case wording.CodeOnWatch.Matches(wait):
			r.recovery = max(r.recovery, time.Duration(job.updateConfig().Watch))
		}
	}
	timeout := job.updateConfig().StartTimeout
	deadline := r.blocked.Add(time.Duration(timeout)).Add(time.Duration(job.sla().Duration)).Add(r.recovery)
	if now.Before(deadline) {
		r.wakeAt(deadline)
		return ""
	}
	return wording.CodeBlocked.With(timeout, objection)
}

// strandedOn returns the host of an instance's volumes if that is drained or away, or if a volume has
// vanished, so that a new task with the configuration could not run. Otherwise it returns "", and when
// that may change although no event occurs; zero means never.
func (l *Leader) strandedOn(now time.Time, slot Slot, c *Config) (host string, recheck time.Time) {
	s := l.state
	if c == nil || !c.hasStorage() {
		return "", time.Time{}
	}
	set := StorageOf(s, slot).volumeSet(c)
	home := set.home
	if home == nil || home.State != VolumeReady {
		return "", time.Time{}
	}
	t := s.Tasks[s.Instances[slot].Task]
	_, known := l.agents[home.Agent]
	switch {
	case s.Drains[home.Host] != nil:
		return home.Host, time.Time{}
	case set.vanished() != nil && t != nil && s.vanishedVolume(t) != nil: // otherwise no task would find out that it is back
		return home.Host, time.Time{}
	case t == nil || (t.isLive() && t.Host == home.Host): // a revision without storage may run elsewhere
	case t.Status == TaskPartitioned || l.agents.isLost(home.Agent):
		return home.Host, time.Time{}
	case t.Status == TaskPending && !known: // the master does not report agents that were lost before this session
		recheck = later(t.Since(), l.subscribedAt).Add(previousHostWait)
		if !now.Before(recheck) {
			return home.Host, time.Time{}
		}
	}
	return "", recheck
}
