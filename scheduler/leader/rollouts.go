package leader

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/dewarhq/dewar/internal/makemap"
	"github.com/dewarhq/dewar/scheduler/fsm"
	"github.com/dewarhq/dewar/scheduler/timing"
	"github.com/dewarhq/dewar/scheduler/wording"
)

// Whether an instance may be replaced depends on facts that only the leader has, such as offers,
// lost agents and unreported tasks. In a paced rollout, a planner on the leader therefore chooses
// each step and proposes it as an event, and Apply only carries it out:
//
//	update    updatePlanner  (update_planner.go)    UpdateAdvanced
//	restart   restartPlanner (rolling_restart.go)   RestartAdvanced
//
// This file has what the two share. A planner lasts for one Decision. A rollout lasts for one
// session, so its timeouts start over with the next, and time without a master fails nothing.
//
// A method that is named as a question changes nothing that a decision depends on. It may only ask for another
// examination at the time when its answer changes, as hasElapsed does, or cache its answer.
//
// An objection is a stored message that tells why a task may not stop now. A rollout that has only
// objections and makes no progress is blocked, and eventually fails (trackBlockage).

// rollout is the leader's state for a job with a paced update or restart.
type rollout struct {
	// job is the value that was last examined. While the State has the same pointer and next is not
	// due, the job is not examined again. nil forces an examination.
	job *fsm.Job

	next time.Time // when to examine it again; zero means after the next change

	// blocked is since when the rollout has been blocked, or zero.
	blocked time.Time

	// unknown is planner.unknown as of the last examination.
	unknown map[int]*fsm.Task

	unknownSince time.Time // when a host was last seen to be lost or to return; see hostsHaveChanged
	lastChance   time.Time // since when an update is waiting only for Update.NoCapacity; zero if that is not so

	// recovery extends the time for which the rollout may be blocked. It is the longest time that
	// any objection since blocked may need to go away by itself.
	recovery time.Duration

	awaitedSince map[int]time.Time // by instance, since when a restart is waiting for its replacement
	passed       map[int]bool      // instances whose replacement has passed at some point of a restart
	wentPast     map[int]bool      // unknown instances for which a restart has at some point stopped waiting

	// proven is the best ServiceLevel with which a replacement has passed in this restart; see
	// isWatched.
	proven fsm.ServiceLevel

	responded map[string]time.Time // by task ID, when its executor last responded to a reportRequest

	holds   holds   // of an update
	verdict verdict // of an update

	comparison comparison // of the job's current revision with its update's revision

	waits       map[string]string // by task ID, why the task is not replaced yet, as a stored message
	coordinator *fsm.Task         // the task that is waiting for the job's coordinator, or nil
}

// planner has what updates and restarts share when they choose their next step.
type planner struct {
	*Leader
	rollout  *rollout
	job      *fsm.Job
	now      time.Time
	decision *Decision
	stops    *stopRule

	serves []bool // by instance, whether it is known to serve
	known  int    // number of true values in serves

	// unknown maps each unknown instance to the task with which it may still be serving.
	unknown map[int]*fsm.Task

	// awaitsOldTask is the subset of unknown whose task is neither killed nor superseded, so that it would
	// keep running if its host returned. See unknown.go.
	mayReturn map[int]bool

	// stopsServing is true if the rollout has yet to stop serving instances, or an update has
	// instances in flight.
	stopsServing bool

	// placing is true while an instance without a host is being given time to find one. No serving
	// instance is stopped meanwhile.
	placing bool

	// objection is the first objection of this Decision, or "".
	objection string
}

func (l *Leader) newPlanner(now time.Time, job *fsm.Job, d *Decision) *planner {
	p := &planner{Leader: l, rollout: l.rollouts[job.Key], job: job, now: now, decision: d, stops: d.stops}
	p.classify()
	return p
}

func (p *planner) slot(instance int) fsm.Slot { return fsm.Slot{Job: p.job.Key, Instance: instance} }

func (p *planner) instance(i int) *fsm.Instance { return p.state.Instances[p.slot(i)] }

// newestTask returns the last task that was created for an instance, or nil.
func (p *planner) newestTask(instance int) *fsm.Task { return p.state.Tasks[p.instance(instance).Task] }

func (p *planner) servingTask(instance int) *fsm.Task { return p.state.ServingTask(p.slot(instance)) }

// recordWait records why a task is not replaced yet.
func (p *planner) recordWait(t *fsm.Task, objection string) {
	p.objection = cmp.Or(p.objection, objection)
	p.rollout.waits[t.ID] = objection
}

// hasWaited reports whether a task has had its status for a period of the current Mesos session. The backoff
// after a drop does not count.
func (p *planner) hasWaited(t *fsm.Task, period time.Duration) bool {
	return p.rollout.hasElapsed(p.now, p.placeableSince(p.now, t), period)
}

// trackRollout makes the next decision examine a job that may have a paced update or restart.
func (l *Leader) trackRollout(key fsm.Key) {
	if l.rollouts[key] == nil {
		makemap.IfNil(&l.rollouts)
		l.rollouts[key] = &rollout{}
	}
	l.rollouts[key].job = nil
}

// reexamineRollout is called after a change of one of a job's instances or tasks.
func (l *Leader) reexamineRollout(key fsm.Key) {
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
		isUnchanged := job != nil && r.job == job
		isDue := !r.next.IsZero() && !now.Before(r.next)
		if isUnchanged && !isDue {
			d.wakeAt(r.next)
			continue
		}
		if l.isOutdated(now, key, d) || l.awaitsInventory(now, job) {
			continue
		}
		events := len(d.Events)
		r.next = time.Time{}
		r.waits = map[string]string{}
		r.coordinator = nil
		switch {
		case job != nil && job.Update != nil && l.state.IsPaced(job):
			(&updatePlanner{planner: l.newPlanner(now, job, d)}).plan()
		case job != nil && job.Rolling != nil && job.Rolling.IgnoresHealth:
			l.planPlainRestart(now, job, d)
		case job != nil && job.Rolling != nil && job.Rolling.Paced:
			(&restartPlanner{planner: l.newPlanner(now, job, d)}).plan()
		default:
			delete(l.rollouts, key)
			continue
		}
		r.job = nil
		if len(d.Events) == events && !l.state.HasDrainingTasks(key) { // a drain shares the stopRule and the coordinator
			r.job = job
		}
		d.wakeAt(r.next)
	}
}

// wakeAt makes the leader examine the job again no later than at, unless that is zero.
func (r *rollout) wakeAt(now, at time.Time) { r.next = nextDeadline(now, r.next, at) }

// hasElapsed reports whether a period has ended, and otherwise examines the job again when it does.
func (r *rollout) hasElapsed(now, start time.Time, period time.Duration) bool {
	end := start.Add(period)
	if period > 0 && now.Before(end) {
		r.wakeAt(now, end)
		return false
	}
	return true
}

// trackBlockage records that a rollout is blocked, and returns the message with which it fails, or
// "" if it may still wait. It may wait as long as a new task could need to count toward the
// sla_policy, which is start_timeout plus the policy's duration, and for rollout.recovery in
// addition. The duration does not apply to an update with overlap (stopRule.waivesDuration).
func (r *rollout) trackBlockage(now time.Time, job *fsm.Job, objection string) (failure string) {
	if r.blocked.IsZero() || now.Before(r.blocked) {
		r.blocked = now
		r.recovery = 0
	}
	for _, wait := range r.waits {
		switch {
		case wording.CodeMayRecover.Matches(wait):
			r.recovery = max(r.recovery, recoveryTime)
		case wording.CodeLastKnown.Matches(wait), wording.CodeHostReturned.Matches(wait):
			r.recovery = max(r.recovery, unconfirmedTimeout)
		case wording.CodeOnWatch.Matches(wait):
			r.recovery = max(r.recovery, time.Duration(job.UpdateConfig().Watch))
		}
	}
	timeout := job.UpdateConfig().StartTimeout
	deadline := r.blocked.Add(time.Duration(timeout)).Add(r.recovery)
	if job.Update == nil || !job.UpdateConfig().Overlap {
		deadline = deadline.Add(time.Duration(job.SLAPolicy().Duration))
	}
	if now.Before(deadline) {
		r.wakeAt(now, deadline)
		return ""
	}
	return wording.CodeBlocked.With(timeout, objection)
}

// unusableVolumeHost returns the host of an instance's volumes if a new task with
// configuration c could not run there: the host is drained or away, or a volume has vanished.
// Otherwise it returns "", and the time at which that may change without an event, or zero.
func (l *Leader) unusableVolumeHost(now time.Time, slot fsm.Slot, c *fsm.Config) (host string, recheck time.Time) {
	s := l.state
	if c == nil || !c.HasStorage() {
		return "", time.Time{}
	}
	set := fsm.StorageOf(s, slot).VolumeSet(c)
	home := set.Home
	if home == nil || home.State != fsm.VolumeReady {
		return "", time.Time{}
	}
	t := s.Tasks[s.Instances[slot].Task]
	_, known := l.agents[home.Agent]
	switch {
	case s.Drains[home.Host] != nil:
		return home.Host, time.Time{}
	// Only if the current task uses the volume too. Otherwise the update must go ahead, because
	// only a task with the volume can find out that it is back.
	case set.Vanished() != nil && t != nil && s.VanishedVolume(t) != nil:
		return home.Host, time.Time{}
	case t == nil || (t.IsLive() && t.Host == home.Host): // a revision without storage may run elsewhere
	case t.Status == fsm.TaskPartitioned || l.agents.isLost(home.Agent):
		return home.Host, time.Time{}
	case t.Status == fsm.TaskPending && !known: // the master does not report agents that were lost before this session
		recheck = timing.Later(t.Since(), l.subscribedAt).Add(previousHostWait)
		if !now.Before(recheck) {
			return home.Host, time.Time{}
		}
	}
	return "", recheck
}
