package leader

import (
	"slices"
	"time"

	v1 "github.com/dewarhq/dewar/scheduler/api/v1"
	"github.com/dewarhq/dewar/scheduler/fsm"
	"github.com/dewarhq/dewar/scheduler/place"
)

// bindingOn returns the place.Need.Earmarked for a task of the given instance and configuration.
//
// A task that fits into an earmark of its own is entitled on that agent. Without that rule, two
// owners would block each other when the resources of only one had been offered so far. A gathered
// or hold earmark entitles no task, because its resources were never the owner's.
func (l *Leader) bindingOn(now time.Time, slot fsm.Slot, config *fsm.Config) func(agent string) []*place.Need {
	es := &l.earmarks
	if len(es.byAgent) == 0 {
		return nil
	}
	isKeptForNewTask := func(e *earmark) bool {
		return e.slot == slot && (isKeptForNewTask(l.state, e, config) || l.isKeptForRelease(e, config))
	}
	suffices := func(e *earmark) bool {
		wasOwned := e.kind != gatheredEarmark && e.kind != holdEarmark
		return e.isOwnedBy(slot) && wasOwned && !e.used && e.need.Covers(resourcesOf(config)) && !isKeptForNewTask(e)
	}
	// A search on a full cluster calls this for every agent, so the calls share one slice.
	var needs []*place.Need
	return func(agent string) []*place.Need {
		needs = needs[:0]
		onAgent := es.byAgent[agent]
		entitled := slices.ContainsFunc(onAgent, suffices)
		for _, e := range onAgent {
			if isKeptForNewTask(e) || (e.binds(slot, config, entitled) && !l.yields(now, e, slot, config)) {
				needs = append(needs, &e.need)
			}
		}
		return needs
	}
}

func (e *earmark) isOwnedBy(slot fsm.Slot) bool {
	return e.slot == slot || (e.kind == preemptionEarmark && e.slot.Job == slot.Job)
}

// binds reports whether a task of the given instance and configuration must leave the earmark's
// resources free. See bindingOn for entitled.
func (e *earmark) binds(slot fsm.Slot, config *fsm.Config, entitled bool) bool {
	switch {
	case e.isOwnedBy(slot):
		return false
	// Victims have been stopped for it, so even a job that could preempt the owner must respect it.
	case e.kind == preemptionEarmark:
		return true
	case entitled || fsm.CanPreempt(&config.Job, &e.config.Job):
		return false
	// Any task of the new revision may use it, but not a sibling that the update has yet to replace or remove.
	case e.kind == holdEarmark:
		return config != e.config
	// No particular task needs the earmarks of the next two cases yet, so the whole job may use them.
	case e.kind == retryEarmark, e.kind == rollbackEarmark, e.kind == vacatedEarmark, e.isReplaced:
		return e.slot.Job != slot.Job
	// Jobs with instances: all share a new host, or two of them could keep each other off a small one.
	case e.kind == everyHostEarmark:
		bothEverywhere := e.config.Job.Everywhere && config.Job.Everywhere
		return e.slot.Job != slot.Job && !bothEverywhere
	case e.kind == gatheredEarmark:
		return !ignoresGathering(&config.Job)
	}
	return true
}

// mayYield reports whether an earmark yields to any task of another job with the given configuration, as things
// stand. While an update awaitsVerdict, all of its instances are done, so their retry earmarks only serve a
// rollback.
func (l *Leader) mayYield(e *earmark, config *fsm.Config) bool {
	switch e.kind {
	case rollbackEarmark:
		return config.Job.Service
	case retryEarmark:
		return config.Job.Service && l.awaitsVerdict(e.slot.Job)
	}
	return e.kind == holdEarmark
}

// yields reports whether an earmark that binds a task of the given instance and configuration lets it use
// the resources nevertheless.
func (l *Leader) yields(now time.Time, e *earmark, slot fsm.Slot, config *fsm.Config) bool {
	switch {
	case e.isForFallback:
		return e.slot.Job == slot.Job && isAwaitedInOverlap(l.state, slot, config)
	case !l.mayYield(e, config):
		return false
	case e.kind == holdEarmark:
		return l.mayUseHoldEarmark(now, e, slot, config)
	}
	return l.mayUseRollbackEarmark(now, e, slot)
}

// awaitedSibling returns the task that must be placed before the pending task t, or nil. During a
// rollout, that is a newer task in firstInLine. Earmarks do not cover limit constraints: with one
// task per host, an instance that was pending all along could take the host that the rollout has
// just freed, and the replaced instance would fail for lack of one.
func (l *Leader) awaitedSibling(t *fsm.Task) (first *fsm.Task) {
	firstInLine, job := l.earmarks.firstInLine[t.Job], l.state.Jobs[t.Job]
	hasRollout := job.Update != nil || job.Rolling != nil
	if !hasRollout || isTiedToHost(l.state, t) {
		return nil
	}
	if released := l.awaitedRelease(t); released != nil {
		return released
	}
	// A skipped instance waits even if it has an earmark, because the update succeeds without it.
	if firstInLine[t.Instance] != nil && !skipsForCapacity(job, t.Instance) {
		return nil
	}
	for _, other := range firstInLine {
		isNewer := other.Number > t.Number && !other.Events[0].At.Before(t.Events[0].At) // see newOldTask
		if isNewer && !l.state.IsHeld(other) && (first == nil || other.Number < first.Number) {
			first = other
		}
	}
	return first
}

// explainEarmarks adds to causes the pending tasks of a job that nextPending skips, because of lost
// hosts, a hold, an awaitedSibling or a Mesos quota. ExplainPending reports the earmarks that bind a task.
func (l *Leader) explainEarmarks(job fsm.Key, causes map[string]v1.Cause) {
	for t := range l.state.ActiveTasks(job) {
		if t.Status != fsm.TaskPending {
			continue
		}
		if endangersHost(l.state, t) {
			causes[t.ID] = Causef(v1.CauseHostsLost, "not placed, because hosts were lost or rebooted soon after starting revision %d", t.Revision)
		} else if l.state.IsHeld(t) {
			causes[t.ID] = l.explainHold(t)
		} else if first := l.awaitedSibling(t); first != nil {
			causes[t.ID] = Causef(v1.CauseUpdateFirst, "instance %d is being replaced, and gets a host first", first.Instance)
		} else if l.mustLeaveQuota(t) || l.yieldsQuota(t) {
			causes[t.ID] = Causef(v1.CauseQuotaHint, "the rest of the Mesos quota is kept for an instance that is being replaced")
		}
	}
}
