package leader

import (
	"time"

	"github.com/dewarhq/dewar/scheduler/fsm"
	"github.com/dewarhq/dewar/task"
)

// HasHostData reports whether the tasks of a job write to directories of their host. Nothing ties
// an instance to that data, but it prefers the host of its previous task. A job with
// instances: all needs no preference, and one with storage does not move.
func HasHostData(j *task.Job) bool {
	return !j.Everywhere && len(j.Task.Storage) == 0 && j.PinnedBy() != ""
}

// previousAgent returns the agent that a pending task prefers, because it has host volumes or
// returnsToItsHost, or else "". The task waits for an offer of that agent until the returned time,
// because the resources of its ancestor take a moment to be offered again.
func previousAgent(l *Leader, now time.Time, t *fsm.Task) (agent string, until time.Time) {
	s := l.state
	if !HasHostData(&s.Config(t).Job) && !l.returnsToItsHost(now, t) {
		return "", time.Time{}
	}
	ancestor := s.PlacedAncestor(t)
	if ancestor == nil || s.Drains[ancestor.Host] != nil {
		return "", time.Time{}
	}
	until = l.placeableSince(now, t).Add(previousHostWait)
	if known, found := l.agents[ancestor.Agent]; found && known.Lost.IsZero() {
		return ancestor.Agent, until
	}
	for id, known := range l.agents { // the host may have returned under a new agent ID
		if known.Offer.Agent.Host == ancestor.Host && known.Lost.IsZero() && id > agent {
			agent = id
		}
	}
	if agent == "" && !l.agents.isLost(ancestor.Agent) { // it has made no offer in this session yet
		agent = ancestor.Agent
	}
	return agent, until
}

// previousHostWait is long enough for declined offers to be revived and repeated.
const previousHostWait = minReviveInterval + offerSettleTime
