package machine

import (
	"iter"

	"github.com/dewarhq/dewar/task"
)

// This file has the cheap views of a task, for callers that look after every record.

// CheckOf is a check with its state in the last run of its process. It points into the
// machine: the caller must neither change nor keep it.
type CheckOf struct {
	Process string // "": the task's own
	*task.Check
	State   *CheckState // nil: there is no answer yet
	Over    bool        // the process will not run again by itself
	Leaving bool        // the process has a live run that is being stopped
}

// CheckStates returns all checks with their states, the task's own first and then in the order
// of the file.
func (m *Machine) CheckStates() iter.Seq[CheckOf] {
	return func(yield func(CheckOf) bool) {
		for i := range m.checks {
			def := &m.checks[i].def
			if !yield(CheckOf{Check: def, State: stateOf(m.Checks, def.Name)}) {
				return
			}
		}
		for _, at := range m.watched {
			p := &m.procs[at]
			var states []CheckState
			leaving := false
			if last := p.latest(); last != nil {
				states, leaving = last.Checks, last.Live() && last.beingStopped()
			}
			for i := range p.checks {
				def := &p.checks[i].def
				if !yield(CheckOf{Process: p.def.Name, Check: def, State: stateOf(states, def.Name), Over: p.over != "", Leaving: leaving}) {
					return
				}
			}
		}
	}
}

// Rule says which kind of rule ended the ordinary plan of a task. It has only the kinds for
// which other systems, such as Mesos, have a reason of their own.
type Rule string

const (
	RuleOther  Rule = ""
	RuleDenied Rule = "denied" // the sandbox that it asked for could not be made
	RuleHealth Rule = "health" // one of its checks was unhealthy
	RuleDisk   Rule = "disk"   // it exceeded its disk limit
	RuleOOM    Rule = "memory" // one of its processes ran out of memory
)

// Rule returns the rule for a task that has FAILED or is about to; otherwise RuleOther.
func (m *Machine) Rule() Rule {
	switch {
	case m.Result != Failed:
	case m.Denied != "" && m.Reason == m.Denied:
		return RuleDenied
	case m.Sick != nil && m.Reason == m.Sick.Reason:
		return RuleHealth
	case m.Disk != nil && m.Reason == m.overDisk():
		return RuleDisk
	case m.Starved != nil && m.Reason == m.oomOfTask():
		return RuleOOM
	default:
		if _, run := m.Culprit(); run != nil && run.OOM != nil && run.OOM.Kills > 0 {
			return RuleOOM
		}
	}
	return RuleOther
}

// Culprit returns the first process that has failed for good, with its last run, which
// points into the machine. The run is nil if there is none.
func (m *Machine) Culprit() (string, *Run) {
	for i := range m.procs {
		if p := &m.procs[i]; p.over == OverFailed && !p.def.Final {
			return p.def.Name, p.latest()
		}
	}
	return "", nil
}
