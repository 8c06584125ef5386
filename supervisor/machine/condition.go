package machine

import (
	"slices"
	"time"

	"github.com/dewarhq/dewar/healthcheck/judge"
	"github.com/dewarhq/dewar/task"
)

// Failing says that the last runs of a process have failed. Only runs that are kept are
// counted.
type Failing struct {
	Times  int     // in a row
	Since  Instant // when the first of these runs was decided on
	Last   *Run    // the latest of them
	WellAt int64   // wall time at which the process is well again if its live run lasts until then; 0: none lives
}

// Failing returns nil if the process does not fail. One that has failed is well again when
// a run has lasted twice as long as each of those that failed, and at least ten seconds.
func (p *ProcessState) Failing(wall int64) *Failing {
	history := make([]*Run, len(p.History))
	for i := range p.History {
		history[i] = &p.History[i]
	}
	return failing(history, p.Over, p.HeldBy, wall)
}

func failing(history []*Run, over Over, heldBy string, wall int64) *Failing {
	f := &Failing{}
	enough, born := int64(10*time.Second), int64(0)
	for _, run := range slices.Backward(history) {
		if run.Live() {
			born = run.Forked.Wall
			continue
		}
		if run.State != RunFailed {
			break
		}
		if f.Times++; f.Times == 1 {
			f.Last = run
		}
		f.Since = run.Forked
		enough = max(enough, 2*(run.Ended.Wall-run.Forked.Wall))
	}
	if born != 0 {
		f.WellAt = born + enough
	}
	if f.Times == 0 || born != 0 && wall >= f.WellAt || over == OverFinished || heldBy != "" {
		return nil
	}
	return f
}

// Condition is what people are notified of when it changes.
type Condition string

const (
	Well         Condition = "well"
	KeepsFailing Condition = "failing"
	HasFailed    Condition = "failed"
)

// failuresInRow is how many runs of a process fail in a row before the task keeps failing.
const failuresInRow = 3

// Condition returns the condition of the task; last is the one that was known before. A
// task keeps failing when a process fails so often in a row or for good, or when a check
// other than of readiness is unhealthy. It is well again when no process of it fails. While
// it is paused or ends, and after the shutdown of the machine, the condition stays as it
// is. until is the boot time at which it may change without a new record; 0: it does not.
func (m *Machine) Condition(now Instant, last Condition) (is Condition, until int64) {
	switch {
	case m.Stage == Failed || m.Stage == Lost:
		return HasFailed, 0
	case m.terminal() && !m.Kill.forShutdown():
		return Well, 0
	case m.Stage != Active || m.Pause != nil:
		return last, 0
	}
	is = Well
	if anyUnhealthy(m.checks, m.Checks) {
		is = KeepsFailing
	}
	wellAt := int64(0)
	for i := range m.procs {
		p := &m.procs[i]
		if run := p.live(); run != nil && !run.beingStopped() && anyUnhealthy(p.checks, run.Checks) {
			is = KeepsFailing
		}
		if p.failed == 0 {
			continue
		}
		f := failing(p.history, p.over, p.heldBy, now.Wall)
		switch {
		case f == nil:
			continue
		case f.Times >= failuresInRow || p.over == OverFailed:
			is = KeepsFailing
		case is == Well:
			is = last
		}
		wellAt = max(wellAt, f.WellAt)
	}
	if is != KeepsFailing || wellAt == 0 {
		return is, 0
	}
	return is, now.Boot + wellAt - now.Wall
}

func (k *AskedKill) forShutdown() bool { return k != nil && k.Shutdown }

// anyUnhealthy says that one of these checks is unhealthy. Those of readiness do not count, because
// they may change back and forth.
func anyUnhealthy(checks []check, states []CheckState) bool {
	for i := range checks {
		def := &checks[i].def
		if s := stateOf(states, def.Name); s != nil && s.Judged.Verdict == judge.Unhealthy && def.Role != task.Readiness {
			return true
		}
	}
	return false
}
