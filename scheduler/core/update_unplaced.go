package core

import (
	"cmp"
	"maps"
	"slices"
	"time"

	v1 "github.com/dewarhq/dewar/scheduler/api/v1"
)

// A job may have more instances than its hosts can hold. An update gives an instance without a host
// the target revision, and skips it if that does not fit either. The host that the update frees
// belongs to the instance that it has stopped; otherwise the shortage would move to that instance,
// and fail it.

const (
	// unplacedFormat is the first format in which the leader paces every update that finds an instance down.
	unplacedFormat = 5

	// placementTime is how long a task may be pending although it fits on a host.
	placementTime = minReviveInterval + 2*offerTimeout

	// preemptionTime is how long a task may be pending although it can preempt others.
	preemptionTime = preemptionDelay + idleSearchInterval + placementTime
)

// hasLiveTask reports whether any task of an instance is live.
func (s *State) hasLiveTask(slot Slot) bool {
	return slices.ContainsFunc(s.ActiveTasksOf(slot), (*Task).isLive)
}

// isTiedToHost reports whether a task has a volume, which determines its host.
func (s *State) isTiedToHost(t *Task) bool {
	return StorageOf(s, t.Slot()).volumeSet(s.Config(t)).home != nil
}

// pendingTask returns the newest task of an instance if that is pending and no other is live, or nil.
func (p *updatePlanner) pendingTask(instance int) *Task {
	slot := p.slot(instance)
	t := p.state.Tasks[p.state.Instances[slot].Task]
	if t == nil || t.Status != TaskPending || p.state.hasLiveTask(slot) {
		return nil
	}
	return t
}

// findUnplaced finds the instances that fit on no host. Once one has shown that for the target revision,
// the pending ones that await their turn need not try, so returning hosts do not bypass the canaries.
func (p *updatePlanner) findUnplaced() {
	u, counts := p.job.Update, p.state.Counts(p.job.Key)
	if u.IsRollingBack() && counts[TaskStarting]+counts[TaskRunning] == 0 { // it has not restored the service
		return
	}
	p.unplaced = setOf(u.Unplaced)
	for _, i := range u.Order[:u.Next] {
		inst := p.state.Instances[p.slot(i)]
		if !inst.Hostless || inst.Updating.IsZero() || p.pendingTask(i) == nil {
			continue
		}
		p.placing = true
		if p.fitsNowhere(i) && (u.IsRollingBack() || !p.onlyPreviousFits(i)) {
			p.unplaced[i] = true
		}
	}
	if len(p.unplaced) == 0 {
		return
	}
	for _, i := range u.Order[u.Next:] {
		if u.targetRevision(i) > 0 && p.fitsNowhere(i) {
			p.unplaced[i] = true
		}
	}
}

// fitsNowhere reports whether an instance that is not tied to a host has had the time to be placed, and
// is still pending.
func (p *updatePlanner) fitsNowhere(instance int) bool {
	t := p.pendingTask(instance)
	if t == nil || p.state.isTiedToHost(t) {
		return false
	}
	return p.hasWaited(t, p.job.capWait(placementTime)) && !p.awaitsPreemption(t, p.job.capWait(preemptionTime))
}

// capWait returns wait, or less if start_timeout would fail an instance in flight first.
func (j *Job) capWait(wait time.Duration) time.Duration {
	return min(wait, time.Duration(j.updateConfig().StartTimeout)/2)
}

// hasWaited reports whether a task has had its status for a period of the current Mesos session.
func (p *updatePlanner) hasWaited(t *Task, period time.Duration) bool {
	return p.rollout.hasElapsed(p.now, later(t.Since(), p.subscribedAt), period)
}

// awaitsPreemption reports whether a pending task, which may be nil, has the new revision, may get a host
// by preemption, and has waited less than limit. A rollback does not wait for that.
func (p *updatePlanner) awaitsPreemption(t *Task, limit time.Duration) bool {
	u := p.job.Update
	if t == nil || t.Revision != u.Revision || u.IsRollingBack() || !p.hasRankedJobs || p.hasWaited(t, limit) {
		return false
	}
	if p.mayPreempt == nil {
		p.mayPreempt = new(p.hasVictims(p.now, t))
	}
	return *p.mayPreempt || t.hasPreempted()
}

// leaderEndsUpdate reports whether an update ends only with UpdateAdvanced.End, because a skipped
// instance may yet be placed, or may hide a failure.
func (s *State) leaderEndsUpdate(u *Update) bool {
	mayHideFailure := s.Format >= unplacedFormat && !u.IsRollingBack() && len(u.Skipped) > 0 && u.Failed > u.Accepted
	return len(u.Unplaced) > 0 || mayHideFailure
}

// givesUpOnSkipped reports whether only skipped instances are left, and those without a host have had
// the time to preempt, and to use the capacity that the last step has freed.
func (p *updatePlanner) givesUpOnSkipped() bool {
	u, r := p.job.Update, p.rollout
	if !p.state.leaderEndsUpdate(u) || u.Next < len(u.Order) || u.InFlight+len(p.step.Watch) > 0 {
		r.lastChance = time.Time{}
		return false
	}
	r.lastChance = cmp.Or(r.lastChance, p.now)
	for _, i := range u.Unplaced {
		if p.awaitsPreemption(p.pendingTask(i), preemptionTime) {
			return false
		}
	}
	return len(u.Unplaced) == 0 || r.hasElapsed(p.now, r.lastChance, p.job.capWait(placementTime))
}

// skipsHideFailure reports whether every instance that has tried the new revision has failed, and the
// update is within max_failures only because it has skipped the others.
func (p *updatePlanner) skipsHideFailure() bool {
	u := p.job.Update
	tried := slices.DeleteFunc(slices.Clone(u.Order), func(i int) bool { return i >= u.To })
	allFailed := u.Failed > u.Accepted && u.Failed >= len(tried)
	if u.IsRollingBack() || !allFailed || p.revisionWorks() {
		return false
	}
	return u.tooManyFailed(p.job.updateConfig().MaxFailures - len(u.Skipped))
}

// revisionWorks reports whether a task of the new revision has been ready for watch. It may have
// started before the update, or have recovered since its instance failed.
func (p *updatePlanner) revisionWorks() bool {
	target := p.job.Configs[p.job.Update.Revision]
	watch := time.Duration(p.job.updateConfig().Watch)
	for i := range p.job.Update.To {
		t := p.state.ServingTask(p.slot(i))
		if !p.state.meetsWatchCondition(t) || !SameTasks(p.state.Config(t), target) {
			continue
		}
		if p.now.Sub(t.Since()) >= watch {
			return true
		}
	}
	return false
}

// onlyPreviousFits reports whether the new revision is what keeps an instance from being placed.
func (p *updatePlanner) onlyPreviousFits(instance int) bool {
	fits := func(revision int) bool {
		need := storageNeed(p.job.Key, p.job.Configs[revision])
		need.Avoid = p.excludedAgents(p.job.Key)
		need.Lost = p.agents.isLost
		return p.pool.MayFit(p.now, need)
	}
	previous := p.job.Update.previousRevision(instance)
	if previous <= 0 || !fits(previous) || fits(p.job.Update.Revision) {
		return false
	}
	p.rollout.wakeAt(p.now.Add(placementTime)) // offers change without an event
	return true
}

// placedSinceSkip returns the skipped instances that have got a host, and must be watched. They do not
// join a full batch of canaries.
func (p *updatePlanner) placedSinceSkip() (placed []int) {
	u, c := p.job.Update, p.job.updateConfig()
	for _, i := range u.Unplaced {
		if !u.IsRollingBack() && c.Canary > 0 && u.Batch == 0 && len(placed) >= u.room(c) {
			break
		}
		if t := p.state.Tasks[p.state.Instances[p.slot(i)].Task]; t.isLive() || (t != nil && t.Status == TaskThrottled) {
			placed = append(placed, i)
		}
	}
	return placed
}

// awaitsSkip reports whether a pending task may be skipped as soon as its paused update continues.
func (s *State) awaitsSkip(t *Task) bool {
	u, inst := s.Jobs[t.Job].Update, s.Instances[t.Slot()]
	return u != nil && u.Status != RollingForward && u.Status != RollingBack && inst != nil && inst.Hostless
}

// hostClaims describes the instances in flight whose new task has no host yet. They come before the
// older pending tasks of their job.
type hostClaims struct {
	waiting  *Task   // the newest of their tasks that are not placed; nil if there is none
	stopping []*Task // their old tasks; Mesos may offer their resources before their exit is recorded
}

// claimsHost reports whether an instance is in flight, and had a host or was added. inst may be nil.
func (inst *Instance) claimsHost() bool {
	return inst != nil && inst.Wanted == Runs && !inst.Updating.IsZero() && !inst.Hostless
}

// hostClaimsOf returns the claims of a job's update, or nil if there are none.
func (s *State) hostClaimsOf(job *Job) *hostClaims {
	if job == nil || job.Update == nil || s.Format < unplacedFormat {
		return nil
	}
	u := job.Update
	var c hostClaims
	for _, i := range u.Order[:u.Next] {
		inst := s.Instances[Slot{job.Key, i}]
		switch t := s.Tasks[inst.Task]; {
		case t == nil || !inst.claimsHost():
		case t.Status == TaskKilling:
			c.stopping = append(c.stopping, t)
		case t.Status != TaskPending && t.Status != TaskThrottled:
		case c.waiting == nil || t.Number > c.waiting.Number:
			c.waiting = t
		}
	}
	if c.waiting == nil && len(c.stopping) == 0 {
		return nil
	}
	return &c
}

// holds reports whether a pending task must not be placed now. c may be nil.
func (c *hostClaims) holds(s *State, t *Task) bool {
	return c != nil && c.waiting != nil && t.Number < c.waiting.Number && !s.Instances[t.Slot()].claimsHost() && !s.isTiedToHost(t)
}

// exclude returns avoid with the agents that are being vacated since a task has existed. c may be nil.
func (c *hostClaims) exclude(s *State, t *Task, avoid map[string]string) map[string]string {
	if c == nil || len(c.stopping) == 0 || s.Instances[t.Slot()].claimsHost() {
		return avoid
	}
	avoid = maps.Clone(avoid)
	initMap(&avoid)
	for _, old := range c.stopping {
		if t.Number < s.Instances[old.Slot()].First {
			avoid[old.Agent] = cmp.Or(avoid[old.Agent], "kept for an instance that is being updated")
		}
	}
	return avoid
}

// explainClaims adds to held the pending tasks that must let an instance in flight go first.
func (s *State) explainClaims(job *Job, held map[string]v1.Cause) {
	claims := s.hostClaimsOf(job)
	if claims == nil {
		return
	}
	for t := range s.ActiveTasks(job.Key) {
		if t.Status == TaskPending && claims.holds(s, t) {
			held[t.ID] = Causef(v1.CauseUpdateFirst, "instance %d is being updated, and gets a host first", claims.waiting.Instance)
		}
	}
}
