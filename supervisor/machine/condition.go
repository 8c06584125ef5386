package machine

import (
	"slices"

	"github.com/dewarhq/dewar/healthcheck/judge"
	"github.com/dewarhq/dewar/task"
)

// Users want one notification when a task gets into trouble and one when it has recovered, not one
// for each crash and restart. The Condition of a task therefore has hysteresis: it takes repeated
// failures to become failing, and a demonstrated recovery to become OK again. In between, the task
// keeps its previous condition.

// Condition is the state of a task as notifications report it. Each change triggers one.
type Condition string

const (
	ConditionOK      Condition = "well"    // working, or ended as SUCCESS or KILLED
	ConditionFailing Condition = "failing" // still ACTIVE, but in trouble
	ConditionFailed  Condition = "failed"  // ended as FAILED or LOST
)

// crashLoopThreshold is used by two rules. It is the length of a Streak that makes a task failing,
// and the number of consecutive early failures that Health reports as a crash loop.
const crashLoopThreshold = 3

// Condition returns the condition of the task, given last, the previous one. If the task is
// failing, until is the boot time at which it may recover without a new record. Otherwise, or if
// there is no such time, until is 0.
//
// An ACTIVE task is failing if a check other than a readiness check is unhealthy. It also is if
// one of its processes is failing (see Failing), and that process has failed crashLoopThreshold
// times in a row, has no retries left, or was last stopped by a check. The task is OK if no
// process is failing at all, and every run that follows a failure has passed its checks. Otherwise
// it keeps the previous condition, as it also does while it is paused or ending, and after a
// shutdown of its host.
func (m *Machine) Condition(now Instant, last Condition) (current Condition, until int64) {
	switch {
	case m.TaskState == Failed || m.TaskState == Lost:
		return ConditionFailed, 0
	case m.terminal() && !m.Kill.forShutdown():
		return ConditionOK, 0
	case m.TaskState != Active || m.Pause != nil:
		return last, 0
	}
	current = ConditionOK
	if anyUnhealthy(m.checks, m.Checks) {
		current = ConditionFailing
	}
	for i := range m.procs {
		p := &m.procs[i]
		run := p.live()
		if run != nil && anyUnhealthy(p.checks, run.Checks) {
			current = ConditionFailing
		}
		// Uptime alone does not show recovery, because the new run may be hung too.
		unproven := run != nil && p.streak.Count > 0 && !p.provedAlive(run)
		if unproven && current == ConditionOK {
			current = last
		}
		f, recoveredAt := p.failingNow(now)
		switch {
		case f == nil:
			continue
		case f.Repeated() || p.retired == RetiredFailed || f.Last.Unhealthy != nil:
			current = ConditionFailing
		case current == ConditionOK:
			current = last
		}
		until = max(until, recoveredAt)
	}
	if current != ConditionFailing {
		return current, 0
	}
	return current, until
}

func (k *KillRequest) forShutdown() bool { return k != nil && k.Shutdown }

// provedAlive reports whether a run has passed all its checks at some time, or currently passes
// all but its readiness checks. Those are not required, because a standby never passes them.
func (p *process) provedAlive(run *Run) bool {
	isOpen := func(c check) bool { return c.def.Role != task.Readiness && run.verdict(c.def.Name) != judge.Healthy }
	return p.everPassedChecks(run) || !slices.ContainsFunc(p.checks, isOpen)
}

// anyUnhealthy reports whether one of the checks is unhealthy. Readiness checks are ignored,
// because they may flap.
func anyUnhealthy(checks []check, states []CheckState) bool {
	for i := range checks {
		def := &checks[i].def
		if s := findCheckState(states, def.Name); s != nil && s.Judged.Verdict == judge.Unhealthy && def.Role != task.Readiness {
			return true
		}
	}
	return false
}
