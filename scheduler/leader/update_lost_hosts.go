package leader

import (
	"github.com/dewarhq/dewar/scheduler/fsm"
	"github.com/dewarhq/dewar/scheduler/wording"
)

// endangersHost reports whether a pending task must not be placed, because its revision LosesHosts.
func endangersHost(s *fsm.State, t *fsm.Task) bool {
	u := s.Jobs[t.Job].Update
	return u.LosesHosts() && t.Revision == u.Revision
}

// failForLostHosts fails an update that LosesHosts. It first waits for LossSpread, because the loss of a
// host that is not suspect would excuse the others.
func (p *updatePlanner) failForLostHosts() {
	lost := p.job.Update.LostHosts
	if p.rollout.hasElapsed(p.now, lost[1].At, fsm.LossSpread) {
		p.step.Failure = wording.CodeHostsLost.With(lost[0].Host, lost[1].Host)
		p.decision.Events = append(p.decision.Events, fsm.Event{At: p.now, UpdateAdvanced: &p.step})
	}
}
