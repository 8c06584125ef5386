package cluster

import (
	"cmp"
	"maps"
	"reflect"
	"slices"
	"strings"
	"time"

	mesos "github.com/mesos/mesos-go/api/v1/lib"

	v1 "github.com/dewarhq/dewar/scheduler/api/v1"
	"github.com/dewarhq/dewar/task"
)

// deployment is an update in progress, as the commands and the hosts show it.
type deployment struct {
	task.UpdateConfig
	target        *task.Job
	named         []int
	began         time.Time
	before, after intent // if it is rolled back, and if it succeeds
	hidden        bool   // a restore has hidden some of its events

	paused, forced bool // by a user
	resumes        int
	pulsed         time.Time
	promotable     bool // it has paused after its canaries
	rollingBack    bool

	begun    []int             // the instances that it has started on, in order
	replaced map[int]time.Time // those of them that had a task then; in a rollback, a serving one
	skipped  map[int]bool
	unplaced map[int]bool // the instances that were pending before it, because no host fits

	mostUnknown map[int64]bool // by the time of an event, the result of mostAreUnknown
}

func (h *history) newDeployment(key string, in *intent, target *task.Job, named []int, at time.Time) *deployment {
	u := &deployment{
		UpdateConfig: updateConfig(target), target: target, named: named, began: at, before: *in,
		replaced: map[int]time.Time{}, skipped: map[int]bool{}, unplaced: map[int]bool{}, mostUnknown: map[int64]bool{},
	}
	if j := h.jobs[key]; j != nil && len(target.Task.Storage)+len(in.config.Task.Storage) == 0 && h.isSettled() {
		for i := range min(in.minSize, target.Instances) {
			fits := slices.ContainsFunc(h.Hosts, func(host *Host) bool { return h.hasRoom(host, j, i, target, (*Task).isAlive) })
			u.unplaced[i] = !fits && u.selects(i) && h.liveTask(key, i) == nil && hasHappened(h.pendingSince[instanceKey(key, i)], at.Add(-deliveryTime))
		}
	}
	return u
}

func (u *deployment) selects(instance int) bool {
	return len(u.named) == 0 || slices.Contains(u.named, instance)
}

func (u *deployment) isTarget(t *Task) bool { return version(&t.Spec) == version(&u.target.Task) }

func (u *deployment) maxBatchSize() int {
	return slices.Max(append([]int{u.BatchSize, u.Canary}, u.BatchSizes...))
}

func (u *deployment) recordAction(d detail, at time.Time) {
	switch d.Action {
	case "pause":
		u.paused = true
	case "resume":
		u.paused = false
		u.forced = u.forced || d.Force
		u.resumes++
	case "rollback":
		u.paused = false
	case "pulse":
		u.pulsed = at
	}
}

// liveTask returns the oldest task of an instance that the scheduler reaches and does not stop, or nil.
func (h *history) liveTask(key string, instance int) *Task {
	for _, t := range h.launched(key, instance) {
		if status := h.status[t.ID]; status == v1.TaskStarting || status == v1.TaskRunning {
			return t
		}
	}
	return nil
}

// followUpdate records and checks what an event does to an update. j may be nil.
func (h *history) followUpdate(j *job, in *intent, e v1.Event, judge bool) {
	u := in.update
	u.hidden = u.hidden || j == nil || j.update == nil || !j.update.Steps[0].At.Equal(u.began)
	if u.hidden {
		return
	}
	u.mostUnknown[e.At.UnixNano()] = h.mostAreUnknown(j)
	if d := decode[detail](e.Detail); d.jobKey() == j.Key {
		for _, i := range d.Watch { // they must pass their watch, but are in no batch
			delete(u.skipped, i)
			delete(u.replaced, i)
		}
	}
	for _, i := range j.update.Skipped {
		if !u.skipped[i] && judge {
			h.checkSkip(j, i, e.At)
		}
		u.skipped[i] = true
	}
	for _, change := range e.Changes {
		if change.About != v1.AboutUpdate || change.Job != j.Key {
			continue
		}
		if judge {
			h.checkUpdateStatus(j, u, change.Status, e)
		}
		if change.Status == v1.UpdateRollingBack && !u.rollingBack {
			clear(u.unplaced) // the hosts may have changed since
			u.rollingBack = true
			clear(u.replaced)
		}
	}
	for _, t := range e.Tasks { // removed instances do not count as canaries (fsm/update_surplus.go)
		isUnneeded := t.Job == j.Key && t.Message == "the instance is absent" && !u.rollingBack && !h.hasServed(j, u)
		if isUnneeded {
			delete(u.replaced, t.Instance)
		}
	}
	var interrupted []*Task
	for _, t := range e.Tasks {
		stops := isUpdateStop(t) && h.stops[t.ID] == nil && !strings.HasPrefix(t.Message, "updated: replaced")
		starts := t.Revision == j.update.Revision && h.status[t.ID] == ""
		if t.Job != j.Key || (!stops && !starts) {
			continue
		}
		old := h.liveTask(j.Key, t.Instance)
		if judge && stops && old != nil && !u.rollingBack {
			h.checkStopIsUseful(j, u, old, e.At)
			h.checkRoom(j, u, old, e.Tasks, e.At)
			h.checkHostIsKept(j, u)
		}
		switch {
		case u.rollingBack && stops && old != nil && !h.mayOverlap(j) && h.belief(old, e.At).worst > down:
			h.checkRollbackPace(j, u, old, e.At)
			u.replaced[t.Instance] = e.At
		case u.rollingBack || slices.Contains(u.begun, t.Instance) || u.skipped[t.Instance]:
		case old == nil:
			u.begun = append(u.begun, t.Instance)
		default:
			if judge {
				h.checkUpdatePace(j, u, old, e.At)
				h.checkFloor(j, u, old, e.At)
				interrupted = append(interrupted, old)
			}
			u.begun = append(u.begun, t.Instance)
			u.replaced[t.Instance] = e.At
		}
	}
	for _, t := range interrupted {
		h.checkUpdateOrder(j, u, t, e.At)
	}
}

// checkSkip checks that an update skips only an instance that cannot run.
func (h *history) checkSkip(j *job, instance int, at time.Time) {
	stranded := slices.ContainsFunc(h.volumes, func(v v1.Volume) bool {
		disturbed := h.drained[v.Host] || !h.hostChanged[h.Host(v.Host)].IsZero() || h.restored
		return v.Job == j.Key && v.Instance == instance && disturbed
	})
	if t := h.liveTask(j.Key, instance); t != nil && !stranded && h.belief(t, at).worst > down && !h.mayOverlap(j) {
		h.failf("the update has skipped %s, which it could replace", t)
	}
}

// unproven returns those of the instances that have never been ready with the new version for watch.
func (h *history) unproven(j *job, u *deployment, instances []int, at time.Time) []int {
	return slices.DeleteFunc(slices.Clone(instances), func(i int) bool {
		isSurplus := u.target.Everywhere && !slices.Contains(j.wanted(), i) && h.countEligible(j, u.target) > 0
		removed := !u.after.instances[i].mayRun || isSurplus
		return removed || u.skipped[i] || slices.ContainsFunc(h.launched(j.Key, i), func(t *Task) bool {
			return u.isTarget(t) && (t.Launched.After(u.began) || !h.wasStoppedBy(t, u.replaced[i])) && t.wasReadyFor(time.Duration(u.Watch), u.began, at) &&
				(t.Launched.Before(u.began) || t.mayHaveReportedAfter(time.Duration(u.Watch), at))
		})
	})
}

// mayHaveReportedAfter reports whether, by some time, the scheduler can have received a report of a task after
// the end of its watch, or has waited three minutes for one.
func (t *Task) mayHaveReportedAfter(watch time.Duration, at time.Time) bool {
	first := slices.IndexFunc(t.reports, func(r *report) bool { return r.level() == ready })
	if first < 0 {
		return false
	}
	end := t.reports[first].at.Add(watch)
	return at.Sub(end) >= 3*time.Minute || slices.ContainsFunc(t.reports[first:], func(r *report) bool {
		return !r.at.After(at) && (r.acknowledged.IsZero() || !r.acknowledged.Before(end))
	})
}

func (h *history) wasStoppedBy(t *Task, at time.Time) bool {
	return h.stops[t.ID] != nil && !h.stops[t.ID].at.After(at)
}

// wasReadyFor reports whether the scheduler can have seen a task ready for a period that ended between
// since and until. A task that an update keeps is not watched again.
func (t *Task) wasReadyFor(period time.Duration, since, until time.Time) bool {
	if t.Launched.Before(since) {
		period = 0
	}
	var streak time.Time
	for _, r := range t.reports {
		if r.level() == ready {
			streak = cmp.Or(streak, r.at)
			continue
		}
		if !hasHappened(r.acknowledged, until) {
			continue
		}
		if hasHappened(streak, r.acknowledged.Add(-period)) && r.acknowledged.After(since) {
			return true
		}
		streak = time.Time{}
	}
	return hasHappened(streak, until.Add(-period))
}

// toleratedFailures returns the number of instances for which an update need not wait.
func (u *deployment) toleratedFailures(j *job) int {
	failed := j.update.Failed
	if j.rolledBack() { // that has reset the count
		failed = len(j.update.Failures)
	}
	if u.forced { // a user has accepted them
		return failed
	}
	return min(failed, u.MaxFailures)
}

// checkUpdatePace checks that the pauses, the pulses and the batches allow an update to replace a task.
func (h *history) checkUpdatePace(j *job, u *deployment, t *Task, at time.Time) {
	earlier := slices.DeleteFunc(slices.Clone(u.begun), func(i int) bool { return u.replaced[i].IsZero() || u.skipped[i] })
	sizes := u.BatchSizes
	if len(sizes) == 0 {
		sizes = []int{u.BatchSize}
	}
	// Find the batch of t: its first position, its size, and the number of pauses before it.
	first, size, pauses, whole := 0, u.Canary, 0, true
	for batch := 0; first+size <= len(earlier) && whole; batch++ {
		if (batch == 0 && u.Canary > 0 && !u.AutoPromote) || (batch > 0 && u.PauseAfterBatch) {
			pauses++
		}
		first += size
		size = sizes[min(batch, len(sizes)-1)]
		whole = u.WaitForBatch || u.PauseAfterBatch || len(u.BatchSizes) > 0
	}
	for i := range max(u.before.minSize, len(j.Each)) {
		if !slices.Contains(earlier, i) && (slices.Contains(u.begun, i) || h.liveTask(j.Key, i) == nil) { // it may have had a place in a batch
			first = 0
			size = u.maxBatchSize()
		}
	}
	switch awaited := h.unproven(j, u, earlier, at); {
	case u.paused || u.resumes < pauses:
		h.failf("an update replaces %s, although it must be paused", t)
	case u.Pulse > 0 && at.Sub(u.pulsed) > time.Duration(u.Pulse):
		h.failf("an update replaces %s without a pulse", t)
	case len(awaited) >= size+u.toleratedFailures(j), len(h.unproven(j, u, earlier[:first], at)) > u.toleratedFailures(j):
		h.failf("an update replaces %s before the instances %v have been ready for watch", t, awaited)
	case u.isTarget(t) && len(j.revisions) == 2 && u.after.instances[t.Instance].mayRun && reflect.DeepEqual(u.before.config, u.target):
		h.failf("an update replaces %s, which has not changed", t)
	}
}

// checkUpdateOrder checks that an update takes the instances that were already down before a serving task.
func (h *history) checkUpdateOrder(j *job, u *deployment, t *Task, at time.Time) {
	const recovery = 31 * time.Second
	if h.belief(t, at).worst == down || u.target.IsAurora() {
		return
	}
	for _, i := range j.wanted() {
		other := h.liveTask(j.Key, i)
		if other == nil || slices.Contains(u.begun, i) || !u.selects(i) || !u.after.instances[i].mayRun || j.Each[i].Task.ID != other.ID || u.isTarget(other) {
			continue
		}
		if u.target.Everywhere && h.isExcluded(other.Host, j, u.target) && !h.isExcluded(t.Host, j, u.target) { // it comes last
			continue
		}
		_, stranded := h.strandedFor(j.Key, i, u.target)
		if !stranded && !u.skipped[i] && h.isUndisturbed(other) && other.Launched.Before(u.began) && !other.reached(degraded, u.began.Add(-recovery)) {
			h.failf("an update replaces %s before %s, which does not serve", t, other)
		}
	}
}

// checkRollbackPace checks that a rollback stops no more serving tasks at a time than an update.
func (h *history) checkRollbackPace(j *job, u *deployment, t *Task, at time.Time) {
	awaited := slices.DeleteFunc(slices.Sorted(maps.Keys(u.replaced)), func(i int) bool {
		return u.skipped[i] || !u.before.instances[i].mustRun || slices.ContainsFunc(h.launched(j.Key, i), func(next *Task) bool {
			return next.Launched.After(u.replaced[i]) && slices.ContainsFunc(next.reports, func(r *report) bool {
				return r.status.GetState() == mesos.TASK_RUNNING && at.Sub(r.at) >= time.Duration(u.Watch)
			})
		})
	})
	if !u.skipped[t.Instance] && (u.paused || len(awaited) >= u.maxBatchSize()+min(j.update.Failed, u.MaxFailures)) {
		h.failf("a rollback stopped %s while it was paused, or before the instances %v were back", t, awaited)
	}
}

// checkUpdateStatus checks the new status of an update.
func (h *history) checkUpdateStatus(j *job, u *deployment, status string, e v1.Event) {
	switch {
	case blamesRevision(j.update) && !u.rollingBack && !u.forced && status != v1.UpdateRolledForward:
		if !h.mayBlameRevision(j) {
			h.failf("the update of %s does not survive a single fault", j.Key)
		}
	case u.rollingBack:
		if status == v1.UpdateRolledBack || status == v1.UpdateFailed {
			h.checkRestored(j, u, status, e.At)
		}
		if status == v1.UpdateFailed {
			h.checkUpdateFailure(j, u, e.At)
		}
	case status == v1.UpdateRolledForward:
		h.checkRevisionRan(j, u)
		h.checkStillServes(j, u, e.At)
		h.checkUpdateSuccess(j, u, e.At)
		h.checkFloorAtEnd(j, u, e.At)
	case status == v1.UpdateRollingForward && u.promotable && !u.forced && u.resumes == 1:
		u.promotable = false
		for i := range u.replaced {
			if t := h.liveTask(j.Key, i); t != nil && !u.skipped[i] && u.after.instances[i].mustRun && h.bestOf(j, i, e.At, nil) < ready {
				h.failf("the canary %s was promoted without force, although it is not ready", t)
			}
		}
	case status == v1.UpdateForwardPaused && !u.paused && !u.PauseAfterBatch:
		u.promotable = u.resumes == 0
		if u.Canary == 0 || (u.AutoPromote && len(j.update.Failures) == 0) {
			h.failf("the update of %s pauses without a reason", j.Key)
		}
	case status == v1.UpdateFailed, status == v1.UpdateRollingBack && decode[detail](e.Detail).Action != "rollback":
		if (status == v1.UpdateRollingBack) != u.Rollback && len(u.begun) > 0 {
			h.failf("the update of %s is %s against its rollback_on_failure", j.Key, status)
		}
		h.checkUpdateFailure(j, u, e.At)
	}
}

// checkUpdateSuccess checks that the instances have passed their watch, and have not failed since.
func (h *history) checkUpdateSuccess(j *job, u *deployment, at time.Time) {
	failed := h.unproven(j, u, u.begun, at)
	for _, i := range u.begun {
		failures := 0
		for _, t := range h.launched(j.Key, i) {
			if h.assigned[t.ID].Revision == j.update.Revision && h.isUndisturbed(t) && !h.wasStopped(t) && len(h.drainChanged) == 0 {
				failures += u.countFailures(t, at)
			}
		}
		if failures > u.MaxPerInstanceFailures && !slices.Contains(failed, i) && !u.skipped[i] {
			failed = append(failed, i)
		}
	}
	if len(failed) > u.toleratedFailures(j) {
		h.failf("the update of %s succeeded, although the instances %v have failed or were never ready for watch", j.Key, failed)
	}
	replaces := slices.ContainsFunc(u.begun, func(i int) bool { return !u.replaced[i].IsZero() && !u.skipped[i] && u.after.instances[i].mayRun })
	if u.Canary > 0 && !u.AutoPromote && u.resumes == 0 && replaces {
		h.failf("the update of %s succeeded, although its canaries were not promoted", j.Key)
	}
}

// countFailures returns the minimum number of a task's failures that count against an update by some time.
func (u *deployment) countFailures(t *Task, at time.Time) (n int) {
	var first *report // in which it was ready
	for _, r := range t.reports {
		switch {
		case !hasHappened(r.acknowledged, at):
		case r.health.CrashLoop != "":
			return u.MaxPerInstanceFailures + 1
		case isTerminal(r.status.GetState()) && t.hasFailed() && !t.started.IsZero():
			n = 1
		case first == nil && r.level() == ready:
			first = r
		case first != nil && r.health.Failures > first.health.Failures && !r.health.Stopping && r.acknowledged.Sub(first.at) < time.Duration(u.Watch):
			n = 1
		}
	}
	return n
}

// checkUpdateFailure checks that a good version fails only if the hosts or the policy leave no choice.
func (h *history) checkUpdateFailure(j *job, u *deployment, at time.Time) {
	failed, counts := map[int]bool{}, map[int]int{}
	for _, f := range j.update.Failures {
		t := h.find(f.Task)
		timedOut := f.At.Sub(u.began) >= time.Duration(u.StartTimeout)
		isTimeout := strings.Contains(f.Message, "start_timeout")
		if isTimeout && hasHappened(h.outageEnded, f.At) && f.At.Sub(h.outageEnded) < time.Duration(u.StartTimeout) {
			h.failf("the start_timeout of %s has not started over after an outage", f.Task)
		}
		counts[f.Instance]++
		tolerated := t != nil && t.failedRuns() == 1 && counts[f.Instance] <= u.MaxPerInstanceFailures && !isTimeout
		if !tolerated {
			failed[f.Instance] = true
		}
		if t == nil {
			h.checkUnplaced(j, u, f)
			h.checkLostHost(j, u, f)
			continue
		}
		h.checkBlame(j, u, t)
		if t.wasDropped() && !isTimeout {
			h.failf("the update of %s counts %s, although its agent has dropped it", j.Key, t)
		}
		h.failedUpdates[t.ID] = true
		exited := hasHappened(t.ended, f.At) && !t.diedWithHost() // see "What counts as a failure" (deployments.md)
		if t.failedRuns() == 0 && !exited && !(timedOut && t.mayLookUnready(f.At)) && (!timedOut || h.isUndisturbed(t)) {
			h.failf("the update counts %s as failed, although it works: %s", t, f.Message)
		}
	}
	unwell := len(j.wanted()) < len(j.Each) || slices.ContainsFunc(j.wanted(), func(i int) bool {
		t := h.liveTask(j.Key, i)
		return t == nil || !h.isUndisturbed(t) || t.failedRuns() > 0 || !t.flapping.IsZero() || !t.wasReadyFor(time.Minute, time.Time{}, at) || t.mayLookUnready(at)
	})
	obeysPolicy := u.SLAAware || u.target.SLA != nil || u.before.config.SLA != nil
	blocked := (len(u.target.Task.Storage) > 0 || (obeysPolicy && unwell) || h.countsUncoveredHost(j, u) || h.lacksKnownInstances(j)) && at.Sub(u.began) >= time.Duration(u.StartTimeout)
	// "If all others fail, it counts toward max_failures" (deployments.md)
	untried, anyPassed := 0, false
	hasStorage := len(u.target.Task.Storage) > 0 // a skipped instance may keep its task, or get one that finds no volume
	tried := func(t *Task) bool {
		return u.isTarget(t) && t.Launched.After(u.began) && t.Launched.Before(at) && (!hasStorage || hasHappened(t.started, at))
	}
	for i := range j.Each {
		switch {
		case failed[i]:
		case slices.ContainsFunc(h.launched(j.Key, i), tried):
			anyPassed = true
		case h.liveTask(j.Key, i) == nil || hasStorage:
			untried++
		}
	}
	if anyPassed || len(failed) == 0 {
		untried = 0
	}
	if len(failed)+untried <= u.MaxFailures && !blocked && !h.mayFailForOutage(j, u, at) && !h.mayFailForFloor(j, u, at) {
		h.failf("the update of %s has failed, although only %d instances have, and nothing blocks it", j.Key, len(failed))
	}
}

// countsUncoveredHost reports whether the count of an sla_policy blocks an update even if all instances are
// ready, because an eligible host has none. The policy refers to the number of eligible hosts, including
// drained ones, but not to a new or returning host (stopRule.instances in package leader).
func (h *history) countsUncoveredHost(j *job, u *deployment) bool {
	c := u.target
	if u.rollingBack {
		c = h.config(j, j.Revision)
	}
	if !u.SLAAware || !c.Everywhere || c.SLA == nil || c.SLA.Count < len(j.wanted()) {
		return false
	}
	eligible := slices.DeleteFunc(slices.Clone(h.Hosts), func(host *Host) bool {
		departed := !host.isReachable() && !h.drained[host.Name] && time.Since(h.hostChanged[host]) > 10*time.Minute+h.lossTime()
		runsJob := slices.ContainsFunc(h.tasks, func(t *Task) bool { return t.Job == j.Key && t.Host == host && t.isAlive() })
		_, wasDrained := h.drained[host.Name]
		hasJoined := host.isReachable() && !runsJob && !wasDrained
		return departed || hasJoined || h.isExcluded(host, j, c)
	})
	return len(eligible) > len(j.wanted())
}

func (t *Task) mayLookUnready(at time.Time) bool {
	worst, _ := t.actualRange(at, reportDelay)
	return worst < ready || t.isStoppingAt(at)
}

// checkUnplaced checks that an instance that had no host before an update neither fails it, nor takes the
// host of another. checkPending confirms that no host had room.
func (h *history) checkUnplaced(j *job, u *deployment, f v1.UpdateFailure) {
	for i, unplaced := range u.unplaced {
		placed := slices.DeleteFunc(h.launched(j.Key, i), func(t *Task) bool { return t.Launched.Before(u.began) })
		waitingSince := h.pendingSince[instanceKey(j.Key, f.Instance)]
		switch {
		case !unplaced:
		case i == f.Instance && h.sparesLastKnown(j, u):
		case i == f.Instance && len(placed) == 0 && h.liveTask(j.Key, i) == nil && h.othersTry(j, u) && !h.mostAreUnknown(j) && !h.previousFits(j, u, i): // a lost task may have returned
			h.failf("the update of %s fails because of instance %d, which had no host before", j.Key, i)
		case len(placed) > 0 && h.inheritsCapacity(placed[0], u.began):
		case len(placed) > 0 && !h.fitsWithoutUnplaced(j, u, f, placed[0]):
		case len(placed) > 0 && !u.unplaced[f.Instance] && hasHappened(waitingSince, h.assigned[placed[0].ID].Since) && placed[0].Launched.Before(f.At):
			h.failf("%s has taken the host that the update needed for instance %d", placed[0], f.Instance)
		}
	}
}

// fitsWithoutUnplaced reports whether the new task of a failed instance would have fitted on the host of a
// sibling, if the instances that had no host before the update had stayed pending. It is enough if that was
// so when the sibling was launched, or when the instance failed.
func (h *history) fitsWithoutUnplaced(j *job, u *deployment, f v1.UpdateFailure, sibling *Task) bool {
	fitsAt := func(at time.Time) bool {
		occupies := func(t *Task) bool {
			wasUnplaced := t.Job == j.Key && u.unplaced[t.Instance]
			return !wasUnplaced && t.Launched.Before(at) && !hasHappened(t.ended, at)
		}
		return len(h.lacks(sibling.Host, j.Key, f.Instance, u.target, occupies)) == 0
	}
	return !h.isExcluded(sibling.Host, j, u.target) && (fitsAt(sibling.Launched) || fitsAt(f.At))
}

// inheritsCapacity reports whether an older task of the same instance has left the host of t since some time.
// "What the task of a service frees is kept for its replacement" (scheduler/placement.md).
func (h *history) inheritsCapacity(t *Task, since time.Time) bool {
	return slices.ContainsFunc(h.launched(t.Job, t.Instance), func(old *Task) bool {
		return old.Host == t.Host && old.ended.After(since) && hasHappened(old.ended, t.Launched)
	})
}

// previousFits reports whether a host has got room for the old revision of an instance. "If only the old
// revision fits, the instance is not skipped" (deployments.md).
func (h *history) previousFits(j *job, u *deployment, instance int) bool {
	return slices.ContainsFunc(h.Hosts, func(host *Host) bool {
		fits := func(c *task.Job) bool { return h.hasRoom(host, j, instance, c, (*Task).isAlive) }
		return !h.isVacated(host) && fits(u.before.config) && !fits(u.target)
	})
}

// othersTry reports whether an instance that has a host can try the new version.
func (h *history) othersTry(j *job, u *deployment) bool {
	return slices.ContainsFunc(j.wanted(), func(i int) bool {
		t := h.liveTask(j.Key, i)
		return t != nil && u.selects(i) && u.after.instances[i].mustRun && h.isUndisturbed(t)
	})
}

// checkRevert checks that a revert, if revision is not 0, returns to a revision that was rolled out. j may be nil.
func (h *history) checkRevert(j *job, revision int) {
	if j == nil || revision == j.Revision {
		return
	}
	for _, r := range j.revisions {
		if r.Revision == revision && !slices.Contains([]string{"CREATED", "SCHEDULED", v1.UpdateRolledForward}, r.Result) && !strings.Contains(h.command, "--to") {
			h.failf("%s was reverted to revision %d, which is %s", j.Key, revision, r.Result)
		}
	}
}
