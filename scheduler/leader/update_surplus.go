package leader

import (
	"github.com/dewarhq/dewar/internal/makemap"
	"github.com/dewarhq/dewar/scheduler/fsm"
)

// countUnneeded returns HostsCounted.Unneeded, given the eligible hosts. That is the number of pending
// instances beyond the hosts that lack a task, as after a change from a fixed count or the loss of a host.
// It is 0 unless an instance on an eligible host awaits its turn, which could try the revision instead.
func countUnneeded(s *fsm.State, job *fsm.Job, eligible map[string]bool) int {
	u := job.Update
	if u == nil || u.IsRollingBack() {
		return 0
	}
	awaitsTurn := makemap.Set(u.Waiting())
	occupied := map[string]bool{}
	pending := 0
	mayTryElsewhere := false
	for i := range job.Size {
		inst := s.Instances[fsm.Slot{Job: job.Key, Instance: i}]
		switch t := s.Tasks[inst.Task]; {
		case inst.Wanted != fsm.Runs:
		case t.IsKept() && eligible[t.Host]:
			occupied[t.Host] = true
			mayTryElsewhere = mayTryElsewhere || awaitsTurn[i]
		case t.IsPending() && !awaitsTurn[i]:
			pending++
		}
	}
	if !mayTryElsewhere {
		return 0
	}
	vacant := len(eligible) - len(occupied)
	return max(0, pending-vacant)
}
