package machine

// A plan must end when its work is done, but also when it can never be done, for example because a
// process waits for the success of another that has failed. Otherwise the task would stay ACTIVE
// forever with nothing to do. This file defines both cases, complete and stuck. planResult has the
// other ways in which the ordinary plan can end.

// plan summarizes the ordinary or the final processes, so that Decide need not visit them all.
// reindex maintains every field but size and runs.
type plan struct {
	size  int // processes in the plan
	runs  int // runs that they have ever had
	live  int // live runs
	alive int // processes that have a live run or orphans

	// unfinished counts the processes that the plan waits for (isAwaited), and that are
	// not retired. canProgress counts the unfinished ones for which process.canProgress is true.
	unfinished  int
	canProgress int

	// failed counts the processes that are retired as failed. The task's max_failures limits it.
	failed int

	// startable and delayed hold the processes that are eligible to start; see
	// indexEntry.eligible. Each is in exactly one of them: in delayed, with its notBefore, if that
	// is later than the last record, and otherwise in startable.
	startable bitSet
	delayed   timers
}

// Indexes of Machine.plans.
const (
	ordinary = 0
	final    = 1
)

func newPlan(n int) plan { return plan{startable: newBitSet(n), delayed: newTimers(n)} }

// complete reports whether all processes that the plan waits for are retired. Some may have failed.
func (pl *plan) complete() bool { return pl.unfinished == 0 }

// stuck reports whether the plan is incomplete and cannot continue: every unfinished process waits
// for an edge, and no ephemeral process can satisfy one. An ephemeral process that nothing waits
// for does not keep the plan going.
func (m *Machine) stuck(pl *plan) bool {
	return pl.unfinished > 0 && pl.canProgress == 0 && !m.awaitsEphemeral(pl)
}

// awaitsEphemeral reports whether an unfinished process of the plan waits for an ephemeral process
// that can progress, either directly or through other ephemeral processes that are waiting
// themselves. It searches breadth first along the unsatisfied edges.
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
			awaited := from.retired == "" && !from.met.satisfies(e.when)
			if !from.def.Ephemeral || !awaited || seen[e.from] {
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

// canProgress reports whether a process that is not retired is running, or needs no other process
// in order to run. It may still wait for its delay, a free slot or its orphans. A held process
// counts too, because a user's stop must not fail the task.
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
