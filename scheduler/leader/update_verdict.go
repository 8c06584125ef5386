package leader

import (
	"cmp"
	"slices"
	"time"

	"github.com/dewarhq/dewar/internal/text"
	v1 "github.com/dewarhq/dewar/scheduler/api/v1"
	"github.com/dewarhq/dewar/scheduler/fsm"
	"github.com/dewarhq/dewar/scheduler/timing"
	"github.com/dewarhq/dewar/scheduler/wording"
)

// max_failures may be as high as the number of instances that get the revision. Counting failures
// would then let an update succeed although the revision runs nowhere, and remove the healthy
// instances on its way. So once an instance has failed, the revision is in doubt until one of its
// tasks serves. Meanwhile, the update does not remove an instance that serves, and does not end unless
// an instance that it leaves alone serves. If nothing else is left to do, it waits for start_timeout,
// because a task that has crashed once may yet run well, and then fails.
//
// For example, an update with max_failures: 1 shrinks a service from three instances to one, and its revision
// always crashes:
//
//	 0:00  the update starts on instance 0
//	 0:05  the new task crashes; max_failures allows that, but the revision is in doubt (trackDoubt)
//	 0:05  instances 1 and 2 are due for removal, but serve, so they stay (deferRemoval)
//	10:05  no retry has served within start_timeout, so the update fails (planVerdict)
//
// Had a retry served for minServingTime, the update would have removed them and succeeded.
//
// This protects only a service that served when its update began (Update.Served). Otherwise there is
// nothing to lose, and a high max_failures is the way to force a release.
//
// A revision that lacks capacity even without the surplus instances is in doubt too, before any has failed; see
// update_room.go. That alone defers removals, but not the end of the update.

// minServingTime is how long a task of an instance that has not passed must serve, or the watch if
// that is shorter, to remove the doubt. A process that crashes soon after each start is briefly ready too.
const minServingTime = 10 * time.Second

// verdict is the leader's knowledge of an update whose revision is in doubt.
type verdict struct {
	servingSince time.Time // since when some task of the revision serves; zero if none does
	waitingSince time.Time // since when the update has nothing else to do; zero if it has
	deadline     time.Time // when it then fails; only for views
}

// trackDoubt records since when a task of the revision serves. The revision is in doubt if instances have
// failed or it lacks capacity, until one of its tasks has passed or has served for minServingTime.
func (p *updatePlanner) trackDoubt() (inDoubt bool) {
	u, v := p.job.Update, &p.rollout.verdict
	awaitsHost := p.unplaceable && u.Accepted == 0 && u.GivesRevisionToAny()
	if !u.NeedsVerdict() && !awaitsHost {
		return false
	}
	c := p.job.UpdateConfig()
	serves := false
	for i := range u.To {
		if !p.serves[i] || !p.state.ServesRevision(p.job, i) {
			continue
		}
		serves = true
		if inst := p.instance(i); !inst.IsInFlight() && !p.job.HasFailed(inst) {
			return false
		}
	}
	if !serves {
		v.servingSince = time.Time{}
		return true
	}
	v.servingSince = cmp.Or(v.servingSince, p.now)
	return !p.rollout.hasElapsed(p.now, v.servingSince, min(minServingTime, time.Duration(c.Watch)))
}

// deferRemoval postpones the removal of a serving instance while the revision is in doubt, and notes that for
// planVerdict. The exception is a revision that only lacks capacity, which the removal helps to free.
func (p *updatePlanner) deferRemoval(instance int) (deferred bool) {
	if !p.inDoubt || !p.job.Update.Removes(instance) || !p.serves[instance] {
		return false
	}
	if !p.unplaceable && p.removalMakesRoom() {
		return false
	}
	p.hasDeferredRemoval = true
	return true
}

// removalMakesRoom reports whether no task of the revision has ever been placed, one is pending, and it
// would fit on the agent of an instance that awaits its removal if all such instances there were gone, and
// the old tasks of the held ones.
func (p *updatePlanner) removalMakesRoom() bool {
	u := p.job.Update
	isPending := false
	for _, t := range p.state.TasksOf(p.job.Key) {
		if t.Revision == u.Revision && t.Agent != "" {
			return false
		}
		isPending = isPending || (t.Revision == u.Revision && t.IsPending())
	}
	if !isPending {
		return false
	}
	held := p.state.HeldInstances(p.job)
	exits := func(t *fsm.Task) bool {
		return t.Job == p.job.Key && (u.Removes(t.Instance) || slices.Contains(held, t.Instance))
	}
	need := needOf("", p.job.LatestConfig()) // without a group, the job's own tasks reach no limit
	for i := u.To; i < p.job.Size; i++ {
		agent := p.servingTask(i).ActiveAgent()
		if agent != "" && p.pool.IsEligible(need, agent) && p.freeWithout(agent, exits).Covers(need.Resources) {
			return true
		}
	}
	return false
}

// planVerdict keeps the step from ending an update that would leave nothing serving. If the update then
// waits only for its revision to serve, planVerdict fails it once the tasks have had start_timeout.
func (p *updatePlanner) planVerdict() {
	u, v := p.job.Update, &p.rollout.verdict
	defersEnd := p.step.End && p.step.Failure == "" && p.inDoubt && u.NeedsVerdict() && !p.othersServe()
	if defersEnd {
		p.step.End = false
	}
	isIdle := u.InFlight == 0 && !makesProgress(&p.step) && p.step.Failure == ""
	if !isIdle || (!defersEnd && !p.hasDeferredRemoval) {
		v.waitingSince = time.Time{}
		return
	}
	if v.waitingSince.IsZero() {
		v.waitingSince = p.now
		p.retryAfterYield(p.job.Key)
	}

	// A task that has just begun to serve gets its minServingTime; trackDoubt has set the timer.
	timeout := p.job.UpdateConfig().StartTimeout
	start := timing.Earlier(v.waitingSince, timing.Later(p.lastChange(), p.subscribedAt))
	v.deadline = start.Add(time.Duration(timeout))
	if v.servingSince.IsZero() && p.rollout.hasElapsed(p.now, start, time.Duration(timeout)) {
		p.step.Failure = wording.CodeNoneServes.With(text.Count(u.Failed, "instance"), timeout)
	}
}

// othersServe reports whether an instance would serve after the update's success with a task of another
// revision: one that was not selected or was skipped, or the old task of an overlap.
func (p *updatePlanner) othersServe() bool {
	for i, serves := range p.serves {
		if serves && !p.instance(i).Held && !p.state.ServesRevision(p.job, i) {
			return true
		}
	}
	return false
}

// lastChange returns when the newest task of a started instance last changed. A task that has been
// pending or unready ever since has had its start_timeout, and one that has crashed gets another.
func (p *updatePlanner) lastChange() (last time.Time) {
	u := p.job.Update
	for _, i := range u.Started() {
		if t := p.newestTask(i); t != nil {
			last = timing.Later(last, t.Since())
		}
	}
	return last
}

// awaitsVerdict reports whether a job's update has nothing to do but to wait for its revision to serve.
func (l *Leader) awaitsVerdict(job fsm.Key) bool {
	r := l.rollouts[job]
	return r != nil && !r.verdict.waitingSince.IsZero()
}

// explainVerdict adds to causes the tasks of the revision of an update that awaitsVerdict.
func (l *Leader) explainVerdict(job *fsm.Job, causes map[string]v1.Cause) {
	if job.Update == nil || !l.awaitsVerdict(job.Key) {
		return
	}
	deadline := l.rollouts[job.Key].verdict.deadline
	for t := range l.state.ActiveTasks(job.Key) {
		if t.Revision == job.Update.Revision && causes[t.ID].Code == "" {
			causes[t.ID] = Causef(v1.CauseUnproven, "the update is waiting for a task of revision %d to become ready and stay up, and otherwise fails at %s",
				t.Revision, deadline.UTC().Format(time.DateTime+" UTC"))
		}
	}
}
