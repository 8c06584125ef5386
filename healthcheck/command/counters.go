package command

import (
	"time"

	"github.com/dewarhq/dewar/sandbox/cgroup"
)

// counters has the kernel's counters for a command's group at one moment.
type counters struct {
	at         time.Time
	oom        cgroup.OOMCounts
	contention cgroup.Contention
	unreadable error // error, if contention is unknown
}

func (x *execSlot) readCounters() counters {
	s := counters{at: time.Now()}
	if x.r.tree != nil {
		s.oom, _ = x.group.OOM() // without a memory controller there are no OOM kills in the group
		s.contention, s.unreadable = x.group.Contention()
	}
	return s
}

// noteStarvation records in a result what the command lacked since an earlier moment: memory, or else time
// to run.
func (s counters) noteStarvation(r *Result, was counters) {
	if s.oom.Kills > was.oom.Kills {
		r.Memory = max(s.oom.Limit, 1)
		return
	}
	if s.unreadable != nil || was.unreadable != nil {
		return
	}
	r.Starved = s.contention.Since(was.contention).Starvation(s.at.Sub(was.at))
}
