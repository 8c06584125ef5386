package machine

import (
	"slices"
	"time"

	"github.com/dewarhq/dewar/task"
)

// A step is an ordinary process that has succeeded, such as a migration. It runs again whenever its
// task starts over, because it may guard or prepare something. In two cases its failure then says
// little about the task, and would keep a service down that nobody has changed:
//
//   - At boot, what the step needs may not be up yet. The step is retried for StepRetryTime.
//   - After an undo, the step finds what the newer version has left, such as a database schema
//     that it does not know. Its first failure counts as its completion.
//
// Either rule applies to the step until it succeeds again.

// StepRule is the rule for the failures of a step that runs again. If it is empty, max_failures applies.
type StepRule string

const (
	RetryStep    StepRule = "retry"
	TolerateStep StepRule = "tolerate"
)

// StepRetryTime is how long RetryStep repeats a step, counted from its first failure in a boot.
const StepRetryTime = task.Duration(10 * 60 * time.Second)

// minStepRetryDelay applies if the step's min_duration is shorter.
const minStepRetryDelay = task.Duration(time.Second)

// hasSucceeded reports whether the process is a step, in this start of the task or an earlier one.
func (p *process) hasSucceeded() bool {
	succeeded := p.retired == RetiredFinished && p.latest() != nil && p.latest().State == RunSuccess
	return !p.def.Final && (succeeded || p.stepRule != "")
}

// tolerated reports whether TolerateStep has finished the process.
func (p *process) tolerated() bool {
	return p.stepRule == TolerateStep && p.retired == RetiredFinished && p.lastRunFailed()
}

// HasRestartPolicy reports whether a process is restarted after every exit, or after every failure.
func HasRestartPolicy(p task.Process) bool { return !p.Final && (p.Daemon || p.MaxFailures <= 0) }

// continuesAfterFailure reports whether the task is written to go on when a process fails. Retries
// would only delay the successor that waits for any exit.
func (m *Machine) continuesAfterFailure(p *process) bool {
	survives := p.def.Ephemeral || m.task.MaxFailures != 1
	return survives && slices.ContainsFunc(p.out, func(e outEdge) bool { return e.when == task.WhenExit })
}

// applyStepRule handles a run that has ended, and reports whether it is a failure that does not count
// toward max_failures.
func (p *process) applyStepRule(run *Run) bool {
	if run.State == RunSuccess {
		p.stepRule = ""
		p.retryUntil = 0
	}
	if run.State != RunFailed || p.stepRule == "" {
		return false
	}
	if p.stepRule == TolerateStep {
		p.retire(RetiredFinished)
		return true
	}
	if p.oldBoot { // the time of its end is void
		return true
	}
	if p.retryUntil == 0 {
		p.retryUntil = addDuration(run.Ended.Boot, StepRetryTime)
	}
	if run.Ended.Boot >= p.retryUntil {
		p.stepRule = ""
		p.retryUntil = 0
		return false
	}
	p.delay = max(p.delay, minStepRetryDelay)
	p.notBefore = addDuration(run.Ended.Boot, p.delay)
	return true
}
