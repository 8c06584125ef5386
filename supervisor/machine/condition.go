package machine

import (
	"slices"

	"github.com/dewarhq/dewar/healthcheck/judge"
	"github.com/dewarhq/dewar/task"
)

// Condition is the coarse state of a task. A change of it triggers a notification.
type Condition string

const (
	ConditionOK      Condition = "well"
	ConditionFailing Condition = "failing"
	ConditionFailed  Condition = "failed"
)

// crashLoopThreshold is the number of consecutive failed runs after which the task counts as
// failing, and the number of consecutive early failures that make a crash loop.
const crashLoopThreshold = 3

// Condition returns the condition of the task; last is the previous one. A task is failing when
// a process has failed crashLoopThreshold times in a row or has no retries left, or when a
// check other than a readiness check is unhealthy or has had a run killed. It recovers when none
// of its processes is failing, and those that were restarted have passed their checks. The
// condition does not change while the task is paused or ending, or after a host shutdown. until
// is the boot time at which it may change without a new record, or 0.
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
	recoveredAt := int64(0)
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
		f := p.failing(now.Wall)
		switch {
		case f == nil:
			continue
		case f.Repeated() || p.retired == RetiredFailed || f.Last.Unhealthy != nil:
			current = ConditionFailing
		case current == ConditionOK:
			current = last
		}
		recoveredAt = max(recoveredAt, f.RecoveredAt)
	}
	if current != ConditionFailing || recoveredAt == 0 {
		return current, 0
	}
	return current, now.Boot + recoveredAt - now.Wall
}

func (k *KillRequest) forShutdown() bool { return k != nil && k.Shutdown }

// provedAlive reports whether a run has passed its checks. Readiness checks are not required, because a
// standby never passes them.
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
