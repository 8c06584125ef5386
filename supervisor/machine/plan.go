package machine

// plan summarizes the ordinary or the final processes, so that Decide need not visit all of
// them.
type plan struct {
	size        int
	runs        int    // runs that were ever started
	live        int    // live runs
	alive       int    // processes that have a live run or orphans
	unfinished  int    // processes that the plan waits for
	canProgress int    // the subset that is running or may still run
	failed      int    // processes that have failed permanently
	startable   bitSet // processes that may start, as far as max_concurrency allows
	delayed     timers
}

const (
	ordinary = 0
	final    = 1
)

func newPlan(n int) plan { return plan{startable: newBitSet(n), delayed: newTimers(n)} }

// complete reports whether every process that the plan waits for has finished or failed.
func (pl *plan) complete() bool { return pl.unfinished == 0 }

// stuck reports whether only a user can make the plan continue.
func (m *Machine) stuck(pl *plan) bool {
	return pl.unfinished > 0 && pl.canProgress == 0 && !m.awaitsEphemeral(pl)
}

// awaitsEphemeral reports whether a process that the plan needs waits, directly or through other
// ephemeral processes, for an ephemeral process that runs or may still run.
func (m *Machine) awaitsEphemeral(pl *plan) bool {
	var waiting []int
	for i := range m.procs {
		if p := &m.procs[i]; p.indexed.unfinished && m.planOf(p) == pl {
			waiting = append(waiting, i)
		}
	}
	seen := make(map[int]bool)
	for next := 0; next < len(waiting); next++ {
		for _, e := range m.procs[waiting[next]].in {
			from := &m.procs[e.from]
			if !from.def.Ephemeral || from.retired != "" || from.met.satisfies(e.when) || seen[e.from] {
				continue
			}
			if from.canProgress() {
				return true
			}
			seen[e.from] = true
			waiting = append(waiting, e.from)
		}
	}
	return false
}

// canProgress reports whether a process that has not finished or failed runs or may still run.
func (p *process) canProgress() bool { return p.unmet == 0 || p.live() != nil || p.heldBy != "" }

func (m *Machine) planOf(p *process) *plan {
	if p.def.Final {
		return &m.plans[final]
	}
	return &m.plans[ordinary]
}

// inCurrentPlan reports whether the process belongs to the plan that is running.
func (m *Machine) inCurrentPlan(p *process) bool {
	if p.def.Final {
		return m.TaskState == StateFinalizing
	}
	return m.TaskState == Active
}
