package leader

import (
	"slices"
	"time"

	"github.com/dewarhq/dewar/internal/makemap"
	"github.com/dewarhq/dewar/scheduler/fsm"
	"github.com/dewarhq/dewar/scheduler/wording"
)

// A revision can pass its watch and stop serving later, without an exit. An instance can also have the revision
// without a watch: it was skipped, or an earlier update has left it so. Counting only the instances in flight
// would then let an update replace every instance that serves.
//
// The floor prevents that. An instance is down if it runs the revision, is not in flight, and does not serve.
// max_failures tolerates that many. Each further one takes a place in the batch, and keeps the update from
// succeeding. An update that can only wait for them fails after start_timeout (trackBlockage).
//
// For example, a service has four instances and the default settings:
//
//	 0:45  instance 0 has passed, and the update starts on 1
//	 0:50  instance 0 is no longer ready
//	 1:30  instance 1 has passed, but 0 fills the batch, so 2 keeps its task
//	11:30  instance 0 is still not ready, so the update is rolled back
//
// Two kinds of instances may be down for unrelated reasons, and only keep the last serving instance from
// stopping: skipped ones, whose host may be broken, and unchanged ones of the job's current revision, as in a
// change of size or a revert.

// floor has the instances of a forward update that are down.
type floor struct {
	// excess is the number of down instances that take a place in the batch, and first is one of them.
	excess int
	first  int

	// keepsLastFor has the down instances because of which the last serving one must stay.
	keepsLastFor []int

	// listed is the number of down instances that are in service discovery; see isUnproven.
	listed int
}

// comparison caches the last result of fsm.SameTasks, which can cost more than the rest of an examination.
type comparison struct {
	a, b   *fsm.Config
	isSame bool
}

func (c *comparison) sameTasks(a, b *fsm.Config) bool {
	if a != c.a || b != c.b {
		*c = comparison{a: a, b: b, isSame: fsm.SameTasks(a, b)}
	}
	return c.isSame
}

// findFloor sets p.floor. A rollback has none.
func (p *updatePlanner) findFloor() {
	u := p.job.Update
	if u.IsRollingBack() {
		return
	}
	started := makemap.Set(u.Started())
	isCurrent := p.rollout.comparison.sameTasks(p.job.Configs[p.job.Revision], p.job.LatestConfig())
	var counted, skipped, current []int
	for i := range u.To {
		needsProof := !started[i] && !isCurrent
		isDown := (!p.serves[i] && p.state.FailsToServe(p.job, i)) || (needsProof && p.isUnproven(i))
		if !isDown {
			continue
		}
		if host, _ := p.unusableVolumeHost(p.now, p.slot(i), p.job.LatestConfig()); host != "" {
			continue
		}
		if p.serves[i] {
			p.floor.listed++
		}
		switch {
		case slices.Contains(u.Skipped, i):
			skipped = append(skipped, i)
		case isCurrent && !started[i]:
			current = append(current, i)
		default:
			counted = append(counted, i)
		}
	}
	tolerated := p.job.UpdateConfig().MaxFailures + u.Accepted
	if len(counted) > tolerated {
		p.floor.excess = len(counted) - tolerated
		p.floor.first = counted[0]
	}
	p.floor.keepsLastFor = skipped
	if len(counted)+len(current) > tolerated {
		p.floor.keepsLastFor = append(skipped, current...)
	}
}

// isUnproven reports whether an instance that the update does not watch serves with the revision, but has
// only just begun to, or is in a crash loop. A process that crashes soon after each start is briefly ready too.
func (p *updatePlanner) isUnproven(instance int) bool {
	t := p.servingTask(instance)
	if !p.serves[instance] || p.instance(instance).IsInFlight() {
		return false
	}
	period := min(minServingTime, time.Duration(p.job.UpdateConfig().Watch))
	isYoung := p.now.Sub(t.Since()) < period
	if (!isYoung && !t.CrashLooping()) || !p.state.ServesRevision(p.job, instance) {
		return false
	}
	return t.CrashLooping() || !p.rollout.hasElapsed(p.now, t.Since(), period)
}

// admitAboveFloor reports whether the floor lets the update start on an instance, or release it. If not, it
// records the objection.
func (p *updatePlanner) admitAboveFloor(instance int, overlaps bool) (admitted bool) {
	if !p.serves[instance] {
		return true
	}
	f := &p.floor
	isLast := p.stops.countsOf(p.job.Key).listed-f.listed <= 1
	switch t := p.servingTask(instance); {
	case f.excess > 0 && f.excess >= p.freePlaces(instance):
		p.recordWait(t, wording.CodeUpdatedDown.With(f.first))
	case len(f.keepsLastFor) > 0 && isLast && !overlaps:
		p.recordWait(t, wording.CodeLastStays.With(instance, f.keepsLastFor[0]))
	default:
		return true
	}
	return false
}

// freePlaces returns the size of the batch, less the other instances that are being replaced. Held instances
// still have their old task, so they do not count against each other's release.
func (p *updatePlanner) freePlaces(instance int) int {
	u := p.job.Update
	size, _ := new(p.job.UpdateConfig()).Batch(u.Batch)
	taken := u.InFlight + len(p.step.Start) + len(p.step.Release)
	if p.instance(instance).Held {
		for _, i := range p.state.HeldInstances(p.job) {
			if p.instance(i).IsInFlight() {
				taken--
			}
		}
	}
	return size - taken
}

// planFloor keeps the step from ending an update with more down instances than max_failures allows, and fails
// the update if they stay down. One that has only removed instances has nothing to prove.
func (p *updatePlanner) planFloor() {
	if !p.step.End || p.step.Failure != "" || p.floor.excess == 0 || !p.job.Update.GivesRevisionToAny() {
		return
	}
	p.step.End = false
	p.recordWait(p.newestTask(p.floor.first), wording.CodeUpdatedDown.With(p.floor.first))
	if p.rollout.trackBlockage(p.now, p.job, p.objection) != "" {
		p.step.Failure = wording.CodeStayedDown.With(p.job.UpdateConfig().StartTimeout, p.objection)
	}
}
