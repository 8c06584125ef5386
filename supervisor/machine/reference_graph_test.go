package machine

import (
	"slices"

	"github.com/dewarhq/dewar/task"
)

func (r *reference) satisfied(e task.Edge) bool {
	a := r.procs[e.Process]
	last := a.last()
	switch e.When {
	case task.WhenStarted:
		return slices.ContainsFunc(a.runs, (*refRun).begun)
	case task.WhenReady:
		if a.live() != nil {
			return last.ready && last.preStopDeadline == nil && last.stop == nil && !last.killed
		}
		return a.retired == "finished" && last.ready
	case task.WhenHealthy:
		return a.live() != nil && last.preStopDeadline == nil && last.stop == nil && !last.killed && !last.unhealthy && a.allHealthy()
	case task.WhenExit:
		return a.retired != ""
	}
	return a.retired == "finished" && last.end.State == RunSuccess
}

func (r *reference) gated(p *refProcess) bool {
	return slices.ContainsFunc(p.edges, func(e task.Edge) bool { return !r.satisfied(e) })
}

// each calls f for the processes of a plan in file order.
func (r *reference) each(final bool, f func(*refProcess)) {
	for _, def := range r.task.Processes {
		if def.Final == final {
			f(r.procs[def.Name])
		}
	}
}

// awaited reports whether the plan of p lasts until p is retired.
func (r *reference) awaited(p *refProcess) bool {
	onlyEphemeralFinals := true
	r.each(true, func(other *refProcess) { onlyEphemeralFinals = onlyEphemeralFinals && other.def.Ephemeral })
	return !p.def.Ephemeral || (p.def.Final && onlyEphemeralFinals && r.task.Has(task.RequireFinal))
}

// finalResult returns the state in which the task would finish now.
func (r *reference) finalResult() TaskState {
	finalsSucceeded := true
	r.each(true, func(p *refProcess) { finalsSucceeded = finalsSucceeded && (p.def.Ephemeral || p.retired == "finished") })
	if r.result == Success && r.task.Has(task.RequireFinal) && !finalsSucceeded {
		return Failed
	}
	return r.result
}

func (r *reference) complete(final bool) bool {
	complete := true
	r.each(final, func(p *refProcess) { complete = complete && (!r.awaited(p) || p.retired != "") })
	return complete
}

func (r *reference) stuck(final bool) bool {
	canProgress := false
	r.each(final, func(p *refProcess) {
		canProgress = canProgress || r.awaited(p) && r.canProgress(p)
	})
	return !canProgress && !r.complete(final)
}

func (r *reference) canProgress(p *refProcess) bool {
	awaitsEphemeral := slices.ContainsFunc(p.edges, func(e task.Edge) bool {
		from := r.procs[e.Process]
		return from.def.Ephemeral && !r.satisfied(e) && r.canProgress(from)
	})
	return p.retired == "" && (p.live() != nil || p.held || !r.gated(p) || awaitsEphemeral)
}

func (r *reference) failed() int {
	n := 0
	r.each(false, func(p *refProcess) {
		if p.retired == "failed" {
			n++
		}
	})
	return n
}

func (p *refProcess) alive() bool {
	return p.live() != nil || slices.ContainsFunc(p.runs, func(run *refRun) bool { return run.orphans > 0 })
}

// hasLiveSuccessor reports whether a direct or indirect successor of p is live.
func (r *reference) hasLiveSuccessor(p *refProcess, seen map[*refProcess]bool) bool {
	for _, q := range r.procs {
		after := slices.ContainsFunc(q.edges, func(e task.Edge) bool { return e.Process == p.def.Name })
		if after && !seen[q] {
			seen[q] = true
			if q.alive() || r.hasLiveSuccessor(q, seen) {
				return true
			}
		}
	}
	return false
}

// floor returns the earliest time at which the next run may start.
func (p *refProcess) floor() moment {
	last := p.last()
	if last == nil || p.waived {
		return moment{-1, 0}
	}
	d := int64(p.def.MinDuration)
	if p.def.Backoff != nil {
		for range p.doubled {
			d = max(int64(p.def.MinDuration), min(int64(p.def.Backoff.Max), 2*d))
		}
	}
	return moment{last.ended.epoch, last.ended.boot + d}
}
