package leader

import (
	"cmp"
	"slices"
	"time"

	"github.com/dewarhq/dewar/internal/makemap"
	"github.com/dewarhq/dewar/scheduler/fsm"
)

// An update skips an instance that no revision could run, for one of two reasons (skipReason): the host of its
// volumes cannot be used, or it has no capacity.
//
// A job may have more instances than its hosts can hold, for example while a host is down. If those
// instances failed at start_timeout, the job could not be updated at all. So an update gives an
// instance without a host (Instance.Skippable) the target revision, waits briefly, and skips it
// if it is still pending.
//
// For example, a service has three instances, and its hosts can hold only two:
//
//	0:00  the update starts on instance 2, which is pending already; the others wait
//	0:07  placementTime has passed, so 2 is skipped (findNoCapacity), and the update starts on 0
//	2:00  0 and 1 have passed; 2 may fit into what they have freed, so the update waits (awaitSkipped)
//	2:07  2 is still pending, and the update succeeds; 2 runs the new revision when it gets a host
//
// A skipped instance may still find a host, but is placed after the instances in flight. If its task
// is on a draining host, that keeps running, unless a rollback replaces it.
//
// That must not hide a revision that is too large or broken. An instance is therefore not skipped
// if the update itself took its host away. Nor does a forward update skip one in flight that would
// fit with the previous revision but not with the new one (onlyPreviousFits). A skipped instance
// that is placed later is watched like any other, and the leader decides whether the update may end
// without the rest.

const (
	// placementTime is how long a task may be pending although it fits on a host.
	placementTime = minReviveInterval + 2*offerTimeout

	// preemptionTime is how long a task may be pending although it can preempt others.
	preemptionTime = preemptionDelay + idleSearchInterval + placementTime
)

// skipReason is why an instance cannot run. At least one field is set.
type skipReason struct {
	volumeHost string // the host of its volumes, if that cannot be used; see unusableVolumeHost
	noCapacity bool   // it fits on no host
}

// cannotRun reports whether an instance has a skipReason.
func (p *updatePlanner) cannotRun(instance int) bool { return p.skips[instance] != skipReason{} }

// markNoCapacity records that an instance fits on no host.
func (p *updatePlanner) markNoCapacity(instance int) {
	reason := p.skips[instance]
	reason.noCapacity = true
	makemap.IfNil(&p.skips)
	p.skips[instance] = reason
}

// anyLacksCapacity reports whether some instance fits on no host.
func (p *updatePlanner) anyLacksCapacity() bool {
	for _, reason := range p.skips {
		if reason.noCapacity {
			return true
		}
	}
	return false
}

// findUnusableVolumes enters the instances in p.skips whose volumes are on a host that cannot be used.
func (p *updatePlanner) findUnusableVolumes() {
	if len(p.state.Volumes) == 0 {
		return
	}
	for i := range p.job.Size {
		host, recheck := p.unusableVolumeHost(p.now, p.slot(i), p.job.Configs[p.job.Update.TargetRevision(i)])
		p.rollout.wakeAt(p.now, recheck)
		if host != "" {
			makemap.IfNil(&p.skips)
			p.skips[i] = skipReason{volumeHost: host}
		}
	}
}

// skipsForCapacity reports whether the job has an update that has skipped an instance for lack of capacity.
func skipsForCapacity(j *fsm.Job, instance int) bool {
	return j.Update != nil && slices.Contains(j.Update.NoCapacity, instance)
}

// isTiedToHost reports whether a task has a volume, which determines its host.
func isTiedToHost(s *fsm.State, t *fsm.Task) bool {
	return fsm.StorageOf(s, t.Slot()).VolumeSet(s.Config(t)).Home != nil
}

// pendingTask returns the newest task of an instance if that is pending and no other is live, or nil.
func (p *updatePlanner) pendingTask(instance int) *fsm.Task {
	t := p.newestTask(instance)
	if !t.IsPending() || p.state.HasLiveTask(p.slot(instance)) {
		return nil
	}
	return t
}

// findNoCapacity enters the instances in p.skips that fit on no host, and sets p.placing if a Skippable
// instance in flight is pending. A pending instance that awaits its turn is entered without being started
// if it fitsNowhere, and either awaitsOldTask or another instance has no capacity already. It keeps the old
// revision until it is skipped at the end, so a host that returns meanwhile cannot run the new one ahead
// of the canaries.
func (p *updatePlanner) findNoCapacity() {
	u := p.job.Update
	counts := p.state.Counts(p.job.Key)
	// A rollback that skipped instances now could succeed with nothing running.
	if u.IsRollingBack() && counts[fsm.TaskStarting]+counts[fsm.TaskRunning] == 0 {
		return
	}
	for _, i := range u.NoCapacity {
		p.markNoCapacity(i)
	}
	for _, i := range u.Started() {
		inst := p.instance(i)
		if !inst.Skippable || !inst.IsInFlight() || p.pendingTask(i) == nil {
			continue
		}
		p.placing = true
		if p.fitsNowhere(i) && (u.IsRollingBack() || !p.onlyPreviousFits(i)) {
			p.markNoCapacity(i)
		}
	}
	tried := p.anyLacksCapacity()
	for _, i := range u.Waiting() {
		maySkipUnstarted := u.TargetRevision(i) > 0 && (tried || p.awaitsOldTask(i))
		if maySkipUnstarted && p.fitsNowhere(i) {
			p.markNoCapacity(i)
		}
	}
}

// awaitsOldTask reports whether a forward update should not start on an instance whose
// replacement is pending, because its old task may come back. Others must be able to try the
// revision instead: the instances that serve and those in flight must add up to two.
//
// An instance that serves and is in flight counts twice. That only postpones the decision until it has
// passed or failed, because a waiting instance is never skipped while another is in flight
// (planForward). Counting it once would give up the old task before the revision has passed anywhere,
// and would let start_timeout run during the watch.
func (p *updatePlanner) awaitsOldTask(instance int) bool {
	u := p.job.Update
	t := p.pendingTask(instance)
	if t == nil || u.IsRollingBack() || isTiedToHost(p.state, t) {
		return false
	}
	return p.mayReturn[instance] && p.known+u.InFlight > 1
}

// fitsNowhere reports whether an instance that is not tied to a host staysPending.
func (p *updatePlanner) fitsNowhere(instance int) bool {
	t := p.pendingTask(instance)
	return t != nil && !isTiedToHost(p.state, t) && p.staysPending(instance)
}

// staysPending reports whether an instance has had the time to be placed, and is still pending. It judges
// only by that time, and does not look at offers.
func (p *updatePlanner) staysPending(instance int) bool {
	t := p.pendingTask(instance)
	if t == nil {
		return false
	}
	return p.hasWaited(t, capWait(p.job, placementTime)) && !p.awaitsPreemption(t, capWait(p.job, preemptionTime))
}

// capWait limits a wait to half of start_timeout, so that the leader acts before an instance in
// flight fails.
func capWait(j *fsm.Job, wait time.Duration) time.Duration {
	return min(wait, time.Duration(j.UpdateConfig().StartTimeout)/2)
}

// awaitsPreemption reports whether a pending task, which may be nil, has the new revision, may get a host
// by preemption, and has waited less than limit. A rollback does not wait for that.
func (p *updatePlanner) awaitsPreemption(t *fsm.Task, limit time.Duration) bool {
	u := p.job.Update
	if t == nil || t.Revision != u.Revision || u.IsRollingBack() {
		return false
	}
	if !p.hasRankedJobs || p.hasWaited(t, limit) {
		return false
	}
	if p.mayPreempt == nil {
		p.mayPreempt = new(p.hasVictims(p.now, t))
	}
	return *p.mayPreempt || hasPreempted(t)
}

// awaitSkipped times the last wait of an update that Apply has not ended. The wait begins when all but the
// skipped instances are done. It is over once those without capacity have had time to preempt, and to use the
// capacity that the last step has freed.
func (p *updatePlanner) awaitSkipped() (isOver bool) {
	u, r := p.job.Update, p.rollout
	if u.HasWaiting() || u.InFlight+len(p.step.Watch) > 0 {
		r.lastChance = time.Time{}
		return false
	}
	r.lastChance = cmp.Or(r.lastChance, p.now)
	for _, i := range u.NoCapacity {
		if p.awaitsPreemption(p.pendingTask(i), preemptionTime) {
			return false
		}
	}
	return len(u.NoCapacity) == 0 || r.hasElapsed(p.now, r.lastChance, capWait(p.job, placementTime))
}

// skipsHideFailure reports whether every instance that has tried the new revision has failed, and the
// update is within max_failures only because it has skipped the others.
func (p *updatePlanner) skipsHideFailure() bool {
	u := p.job.Update
	tried := slices.DeleteFunc(slices.Clone(u.Order), u.Removes)
	allFailed := u.HasUnexcusedFailures() && u.Failed >= len(tried)
	if u.IsRollingBack() || !allFailed || p.revisionWorks() {
		return false
	}
	return u.TooManyFailed(p.job.UpdateConfig().MaxFailures - len(u.Skipped))
}

// revisionWorks reports whether a task of the new revision has been ready for watch. It may have
// started before the update, or have recovered since its instance failed.
func (p *updatePlanner) revisionWorks() bool {
	target := p.job.Configs[p.job.Update.Revision]
	watch := time.Duration(p.job.UpdateConfig().Watch)
	for i := range p.job.Update.To {
		t := p.servingTask(i)
		if !p.serves[i] || !p.state.MeetsWatchCondition(t) || !fsm.SameTasks(p.state.Config(t), target) {
			continue
		}
		if p.now.Sub(t.Since()) >= watch {
			return true
		}
	}
	return false
}

// onlyPreviousFits reports whether an instance would fit with its previous revision, but not with
// the new one. Its failure to be placed is then the revision's fault. It judges by what the agents
// have offered in the last 10 minutes, including declined offers, so it is false on a cluster that
// is too full for either revision. Resources that are earmarked for others do not count as free.
func (p *updatePlanner) onlyPreviousFits(instance int) bool {
	fits := func(revision int) bool {
		need := storageNeed(p.job.Key, p.job.Configs[revision])
		need.Avoid = p.excludedAgents()
		need.Lost = p.agents.isLost
		need.Earmarked = p.bindingOn(p.now, p.slot(instance), p.job.Configs[revision])
		return p.pool.MayFit(p.now, need)
	}
	previous := p.job.Update.PreviousRevision(instance)
	if previous <= 0 || !fits(previous) || fits(p.job.Update.Revision) {
		return false
	}
	p.rollout.wakeAt(p.now, p.now.Add(placementTime)) // offers change without an event
	return true
}

// placedSinceSkip returns the instances of Update.NoCapacity that have since got a host, and must be put back
// in flight. A THROTTLED task counts, because its ancestor has run and failed. The result never
// overfills the batch of canaries.
func (p *updatePlanner) placedSinceSkip() (placed []int) {
	u, c := p.job.Update, p.job.UpdateConfig()
	inCanaries := !u.IsRollingBack() && c.Canary > 0 && u.Batch == 0
	for _, i := range u.NoCapacity {
		if inCanaries && len(placed) >= batchRoom(u, c) {
			break
		}
		if t := p.newestTask(i); t.IsLive() || (t != nil && t.Status == fsm.TaskThrottled) {
			placed = append(placed, i)
		}
	}
	return placed
}

// awaitsSkip reports whether a pending task's update is paused or awaits a pulse, and the task must
// not fail at start_timeout meanwhile: its instance is Skippable, so that a running update might
// skip it, or the revision LosesHosts.
func awaitsSkip(s *fsm.State, t *fsm.Task) bool {
	u, inst := s.Jobs[t.Job].Update, s.Instances[t.Slot()]
	if u == nil || u.IsRolling() || inst == nil {
		return false
	}
	return inst.Skippable || u.LosesHosts()
}
