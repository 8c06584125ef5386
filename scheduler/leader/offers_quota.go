package leader

import (
	"slices"
	"time"

	"github.com/dewarhq/dewar/scheduler/fsm"
	"github.com/dewarhq/dewar/scheduler/place"
)

// When the framework's role is at its Mesos quota, a task that exits frees a part of the quota rather than of its
// agent, and the master offers that part on a random agent. The task's replacement then has two problems:
//
//   - Its earmark is on the old agent, so other pending tasks could use the freed quota elsewhere. They wait instead;
//     see mustLeaveQuota.
//   - The quota may arrive on an agent that does not suit it, or in pieces on several agents, because an executor
//     exits after its task. Held offers count toward the quota, so no better one follows. The leader returns the
//     pieces together, and requests offers again; see regroupQuota.
//
// Both rules apply only if the master has reported a quota. Without one, returning an offer would only give another
// framework the chance to take it.

const (
	// noQuotaInterval is how long an inventory without a quota, or the failure to get one, is relied on.
	noQuotaInterval = time.Minute

	// The interval between two attempts of regroupQuota is a fraction of the time that the task has been pending. An
	// attempt finds the only suitable agent with low probability, but a task that fits nowhere must not flood the master.
	minRegroupInterval = 50 * time.Millisecond
	regroupBackoff     = 20 // the inverse of that fraction

	// regroupReviveDelay puts the revive into a later Decision than the declines, which it must follow.
	regroupReviveDelay = time.Millisecond
)

// mesosQuota is the state of both rules.
type mesosQuota struct {
	// quotas come from the last inventory, less what has been assigned since. Exits are not added, because it is
	// safe to underestimate what is left.
	quotas []place.Quota

	// keptFor has the replacement earmarks of this Decision, if they compete with other tasks for a quota. freed is
	// the sum of those whose old task has exited, which an inventory may show as left.
	keptFor []*earmark
	freed   place.Resources

	nextRegroup time.Time
}

// deductQuota records that a task uses a part of the quotas that the last inventory shows as left.
func (l *Leader) deductQuota(t *fsm.Task) {
	for i, quota := range l.quota.quotas {
		l.quota.quotas[i].Left = quota.Left.Minus(l.quotaUseOf(t))
	}
}

func (l *Leader) quotaUseOf(t *fsm.Task) place.Resources {
	return l.pool.WithOverhead(resourcesOf(l.state.Config(t)))
}

// mayHaveQuota reports whether the framework's roles have quotas, or it is time to ask the master again.
func (l *Leader) mayHaveQuota(now time.Time) bool {
	if len(l.identity.Roles) == 0 || slices.Contains(l.identity.Roles, "*") { // the default role cannot have one
		return false
	}
	age := now.Sub(l.inventory.received)
	return len(l.quota.quotas) > 0 || age < 0 || age >= noQuotaInterval
}

// keepQuotaForReplacements prepares mustLeaveQuota for this Decision. It asks for the quotas while the old task is
// still stopping, because the first offer of what that frees may already go to another task.
func (l *Leader) keepQuotaForReplacements(now time.Time) {
	l.quota.keptFor = nil
	l.quota.freed = place.Resources{}
	if !l.mayHaveQuota(now) || !l.hasJobOutOfLine() {
		return
	}
	for _, cached := range l.earmarks.replaced {
		for _, e := range cached.list {
			if e.kind != replacementEarmark {
				continue
			}
			l.quota.keptFor = append(l.quota.keptFor, e)
			if !e.precedesExit {
				l.quota.freed = l.quota.freed.Plus(l.pool.WithOverhead(e.need.Resources))
			}
		}
	}
	if len(l.quota.keptFor) > 0 {
		l.RequestInventory(now)
	}
}

// hasJobOutOfLine reports whether a job has more pending tasks than it has in firstInLine.
func (l *Leader) hasJobOutOfLine() bool {
	for job := range l.queues {
		if l.state.Counts(job)[fsm.TaskPending] > len(l.earmarks.firstInLine[job]) {
			return true
		}
	}
	return false
}

// mustLeaveQuota reports whether a pending task must wait, because it could use quota that a replacement needs.
func (l *Leader) mustLeaveQuota(t *fsm.Task) bool {
	if len(l.quota.quotas) == 0 || l.earmarks.firstInLine[t.Job][t.Instance] != nil {
		return false
	}
	const entitled = false
	binds := func(e *earmark) bool { return e.binds(t.Slot(), l.state.Config(t), entitled) }
	suffices := func(q place.Quota) bool { return q.Allows(l.quota.freed.Plus(l.quotaUseOf(t))) }
	return !slices.ContainsFunc(l.quota.quotas, suffices) && slices.ContainsFunc(l.quota.keptFor, binds)
}

// regroupQuota returns the pieces of a quota, and requests offers again, if a replacement fits on no agent.
func (l *Leader) regroupQuota(now time.Time, d *Decision) {
	hasNextDecision := len(d.Launches) > 0
	if hasNextDecision || len(l.earmarks.firstInLine) == 0 || !l.mayHaveQuota(now) {
		return
	}
	if wait := l.quota.nextRegroup.Sub(now); wait > 0 && wait <= minReviveInterval { // otherwise the clock was set back
		d.wakeAt(l.quota.nextRegroup)
		return
	}
	t := l.findUnplacedReplacement(now)
	if t == nil {
		return
	}
	if isAwaited := l.RequestInventory(now); isAwaited || len(l.quota.quotas) == 0 {
		return
	}
	for _, quota := range l.quota.quotas {
		d.Declines = append(d.Declines, l.pool.ReturnQuotaPieces(quota, l.quotaUseOf(t))...)
	}
	l.offerRequests.declined = l.offerRequests.declined || len(d.Declines) > 0
	if !l.offerRequests.declined { // otherwise a filter may hold back a piece, even if none was returned now
		return
	}
	interval := now.Sub(t.Since()) / regroupBackoff
	l.quota.nextRegroup = now.Add(min(max(interval, minRegroupInterval), minReviveInterval))
	l.offerRequests.regroups = true
	l.needOffers()
	d.wakeAt(now.Add(regroupReviveDelay))
}

// findUnplacedReplacement returns the newest task in firstInLine that fits on no agent, or nil. It returns nil if one
// of those tasks fits, and only awaits a better host.
func (l *Leader) findUnplacedReplacement(now time.Time) (newest *fsm.Task) {
	for _, tasks := range l.earmarks.firstInLine {
		for _, t := range tasks {
			config := l.state.Config(t)
			if !t.IsPending() || !mayPlace(l.state, t) || config.HasStorage() {
				continue
			}
			need := needOf(t.Job, config)
			need.Avoid = l.excludedFor(now, t)
			need.Earmarked = l.bindingOn(now, t.Slot(), config)
			if l.pool.Fits(now, need) {
				return nil
			}
			if newest == nil || t.Since().After(newest.Since()) {
				newest = t
			}
		}
	}
	return newest
}
