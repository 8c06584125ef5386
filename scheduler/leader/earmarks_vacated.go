package leader

import (
	"slices"
	"time"

	"github.com/dewarhq/dewar/internal/makemap"
	"github.com/dewarhq/dewar/scheduler/fsm"
)

// An instance of a job with instances: all is not tied to its host. If a host joins during an update, a
// replacement may start there, and leave its old host without a task. The job gets an instance for that host
// only after the update, by when other jobs would have filled it. So what the old task has freed stays
// earmarked until the job has a task there again, as far as that task needs it.
//
// Making the replacement wait for its old host would be simpler, but would fail updates that succeed on the new one.

// trackVacancy enters a task that has left its agent during an update of its job. Its exit may have ended that.
func (l *Leader) trackVacancy(t *fsm.Task) {
	job := l.state.Jobs[t.Job]
	isEverywhere := l.state.Config(t).Job.Everywhere
	isDuringUpdate := lastUpdateEnd(job).Equal(t.Since())
	if job.Update != nil {
		isDuringUpdate = !t.Since().Before(job.Update.Steps[0].At)
	}
	if isEverywhere && t.Agent != "" && isDuringUpdate {
		makemap.IfNil(&l.earmarks.vacated)
		l.earmarks.vacated[t.ID] = true
	}
}

// earmarkVacated adds the earmark on the resources of old, which may be nil, and reports whether a later
// Decision may need one. It must follow the earmarks of instances, which take its place while they last.
func (l *Leader) earmarkVacated(now time.Time, old *fsm.Task, d *Decision) bool {
	if old == nil || !l.keepsFreed(old) || !l.awaitsReturn(old) {
		return false
	}
	if job := l.state.Jobs[old.Job]; job.Update == nil {
		until := lastUpdateEnd(job).Add(freedOfferTimeout)
		if !now.Before(until) {
			return false
		}
		d.wakeAt(until)
	}
	hasMoved := l.state.Tasks[l.state.Instances[old.Slot()].Task].ActiveAgent() != ""
	isKept := func(e *earmark) bool { return e.slot.Job == old.Job && e.kind != rollbackEarmark }
	if hasMoved && !slices.ContainsFunc(l.earmarks.byAgent[old.Agent], isKept) {
		e := &earmark{agent: old.Agent, slot: old.Slot(), config: l.state.Config(old), kind: vacatedEarmark}
		l.earmarks.addUncached(e)
		// Only a rollback would need more than the next task there, and earmarkForRollback keeps that.
		unneeded := excessOver(e.need.Resources, resourcesOf(l.state.Jobs[old.Job].PolicyConfig()))
		e.need.Resources = excessOver(e.need.Resources, unneeded)
	}
	return true
}

// awaitsReturn reports whether the job of old must run on that task's agent, and has no task there.
func (l *Leader) awaitsReturn(old *fsm.Task) bool {
	config := l.state.Jobs[old.Job].PolicyConfig()
	return config.Job.Everywhere && l.pool.IsEligible(needOf(old.Job, config), old.Agent) // includes its limit of one
}

// lastUpdateEnd returns when the job's last finished update has ended, or zero if it has none.
func lastUpdateEnd(j *fsm.Job) time.Time {
	if len(j.RecentUpdates) == 0 {
		return time.Time{}
	}
	steps := j.RecentUpdates[len(j.RecentUpdates)-1].Steps
	return steps[len(steps)-1].At
}
