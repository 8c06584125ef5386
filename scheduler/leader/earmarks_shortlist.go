package leader

import (
	"slices"
	"time"

	"github.com/dewarhq/dewar/scheduler/fsm"
	"github.com/dewarhq/dewar/scheduler/place"
)

// A place.Shortlist lets the searches for a queue skip the agents whose free resources are earmarked. It is correct
// only if it is built from earmarks that bind every task that uses it, and if the pool learns of each change of
// those. Which earmarks bind a task depends on its instance and on the time, so this file errs toward listing
// an agent.

// shortlists holds the two shortlists of a queue.
type shortlists struct {
	// awaitingOwnOffer is for tasks before their freedOfferDue, to which no rollback or retry earmark yields.
	// In a large update, those are on most agents.
	awaitingOwnOffer place.Shortlist

	others place.Shortlist
}

// addShortlist gives the Need of a task the shortlist of its queue, if there are any earmarks.
func (l *Leader) addShortlist(now time.Time, need *place.Need, q *queue, t *fsm.Task) {
	if len(l.earmarks.byAgent) == 0 {
		return
	}
	awaitsOwnOffer := now.Before(l.freedOfferDue(t))
	need.Shortlist = &q.shortlists.others
	if awaitsOwnOffer {
		need.Shortlist = &q.shortlists.awaitingOwnOffer
	}
	mayYield := func(e *earmark) bool { return l.mayYield(e, q.config) && (e.kind == holdEarmark || !awaitsOwnOffer) }

	var needs []*place.Need
	need.AlwaysEarmarked = func(agent string) []*place.Need {
		needs = needs[:0]
		for _, e := range l.earmarks.byAgent[agent] {
			if e.slot.Job == q.job { // it may entitle a task of the queue to the whole agent
				return nil
			}
			const entitled = false
			if e.binds(t.Slot(), q.config, entitled) && !mayYield(e) {
				needs = append(needs, &e.need)
			}
		}
		return needs
	}
}

// retryAfterYield makes pending tasks try again, because the earmarks of a job have begun to yield.
func (l *Leader) retryAfterYield(job fsm.Key) {
	for agent, onAgent := range l.earmarks.byAgent {
		if slices.ContainsFunc(onAgent, func(e *earmark) bool { return e.slot.Job == job }) {
			l.pool.EarmarksChanged(agent)
		}
	}
	l.retryPlacement()
}
