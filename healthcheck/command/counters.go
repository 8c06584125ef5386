package command

import (
	"time"

	"github.com/dewarhq/dewar/sandbox/cgroup"
)

// counters is a snapshot of the kernel's counters for a command's cgroup.
type counters struct {
	at            time.Time
	oom           cgroup.OOMCounts
	contention    cgroup.Contention
	contentionErr error // set if contention is unknown
}

func (s *execSlot) readCounters() counters {
	c := counters{at: time.Now()}
	if s.runner.tree != nil {
		c.oom, _ = s.group.OOM() // without a memory controller there are no OOM kills in the cgroup
		c.contention, c.contentionErr = s.group.Contention()
	} else if leaf := s.runner.mesosLeaf; leaf != nil {
		c.contention, c.contentionErr = leaf.Contention()
	}
	return c
}

// recordStarvation records in r whether the command ran out of memory, or else was starved of run
// time, since an earlier snapshot. fit is the limit that it shared with the other commands.
func (c counters) recordStarvation(r *Result, before counters, fit cgroup.Fit) {
	if c.oom.Kills > before.oom.Kills {
		r.OOMLimit = c.oom.Limit
		if fit.Limit > 0 && fit.Limit < c.oom.Limit {
			r.OOMLimit = fit.Limit
			r.OOMCeiling = fit.Ceiling
		}
		return
	}
	if c.contentionErr != nil || before.contentionErr != nil {
		return
	}
	r.Starved = c.contention.Since(before.contention).Starvation(c.at.Sub(before.at))
}
