package machine

import (
	"iter"

	"github.com/dewarhq/dewar/task"
)

// This file has the inexpensive views of a task, for callers that poll after every record.

// CheckView is a check with its state in the last run of its process. It points into the
// machine: the caller must neither change nor keep it.
type CheckView struct {
	Process string // "": the task-level check
	*task.Check
	State   *CheckState // nil: there is no result yet
	Retired bool        // the process will not run again by itself
}

// CheckStates returns all checks with their states: the task-level check, and then the others in
// file order.
func (m *Machine) CheckStates() iter.Seq[CheckView] {
	return func(yield func(CheckView) bool) {
		for i := range m.checks {
			def := &m.checks[i].def
			if !yield(CheckView{Check: def, State: findCheckState(m.Checks, def.Name)}) {
				return
			}
		}
		for _, procIndex := range m.checkedProcs {
			p := &m.procs[procIndex]
			var states []CheckState
			if last := p.latest(); last != nil {
				states = last.Checks
			}
			for i := range p.checks {
				def := &p.checks[i].def
				if !yield(CheckView{Process: p.def.Name, Check: def, State: findCheckState(states, def.Name), Retired: p.retired != ""}) {
					return
				}
			}
		}
	}
}

// Rule is a coarser FailureRule, with only the causes for which Mesos has a reason code of its
// own.
type Rule string

const (
	RuleOther  Rule = ""
	RuleDenied Rule = "denied" // its sandbox could not be created
	RuleHealth Rule = "health" // one of its checks was unhealthy
	RuleDisk   Rule = "disk"   // it exceeded its disk limit
	RuleOOM    Rule = "memory" // one of its processes ran out of memory
)

// Rule returns the rule for a task that has FAILED or is about to, and otherwise RuleOther. Unlike
// FailureRule, it also blames memory if the first failed process ended with an OOM kill.
func (m *Machine) Rule() Rule {
	switch m.FailureRule() {
	case NotFailed, FailedByStorage:
	case FailedByEnvironment:
		return RuleDenied
	case FailedByHealthCheck:
		return RuleHealth
	case FailedByDiskLimit:
		return RuleDisk
	case FailedByOOM:
		return RuleOOM
	default:
		if _, run := m.FirstFailedProcess(); run != nil && run.OOM != nil {
			return RuleOOM
		}
	}
	return RuleOther
}

// FirstFailedProcess returns the first process that has failed permanently, with its last run, which
// points into the machine. The run is nil if there is none. Final processes count only if they have
// failed the task, and then no others do.
func (m *Machine) FirstFailedProcess() (string, *Run) {
	for i := range m.procs {
		if p := &m.procs[i]; p.retired == RetiredFailed && p.def.Final == m.FinalFailed {
			return p.def.Name, p.latest()
		}
	}
	return "", nil
}
