package machine

import (
	"slices"
	"time"

	"github.com/dewarhq/dewar/task"
)

// A step is an ordinary process that has finished successfully, such as a migration. Unlike
// healthRole.oneShot, this is a fact from the task's history and not an inference from its file. A
// step runs again whenever its task starts over, because it may guard or prepare something. In two
// cases its failure then says little about the task, and would keep down a service that nobody has
// changed:
//
//   - At boot, something that the step needs, such as a database, may not be up yet. RetryStep
//     repeats the step for BootRetryTime without counting its failures. After that, max_failures
//     applies again.
//   - After an undo, the step finds what the newer version has left, such as a database schema
//     that it does not know. With TolerateStep, it gets the retries that are due within
//     StepRetryTime, because it may only be waiting for another process. The next failure retires
//     it as finished, and its successors start. No run is cut short.
//
// Either rule ends when the step succeeds. Until then, TolerateStep also applies each time the
// task starts over.
//
// Only an Ended record with MayRetry leads to a retry under TolerateStep. In the journals of 0.8,
// which lack that field, the first failure retires the step.

// StepRule is the rule for the failures of a step that runs again. If it is empty, max_failures applies.
type StepRule string

const (
	RetryStep    StepRule = "retry"
	TolerateStep StepRule = "tolerate"
)

// BootRetryTime is how long RetryStep repeats a step, counted from its first failure in a boot.
const BootRetryTime = task.Duration(10 * 60 * time.Second)

// StepRetryTime is how long after its first failure a step with TolerateStep may begin a retry.
const StepRetryTime = task.Duration(15 * time.Second)

// minStepRetryDelay applies to RetryStep if the step's min_duration is shorter.
const minStepRetryDelay = task.Duration(time.Second)

// hasSucceeded reports whether the process is a step: it has finished successfully since the task
// last started, or it still has a StepRule because it did so earlier.
func (p *process) hasSucceeded() bool {
	succeeded := p.retired == RetiredFinished && p.latest() != nil && p.latest().State == RunSuccess
	return !p.def.Final && (succeeded || p.stepRule != "")
}

// tolerated reports whether the process has failed, and TolerateStep has retired it as finished.
func (p *process) tolerated() bool {
	return p.stepRule == TolerateStep && p.retired == RetiredFinished && p.lastRunFailed()
}

// tolerable reports whether the process has yet to finish, and TolerateStep ensures that it will
// even if it keeps failing.
func (p *process) tolerable() bool { return p.stepRule == TolerateStep && p.retired == "" }

// HasRestartPolicy reports whether a process is ordinary, and is a daemon or has unlimited
// retries. A task with such a process is meant to keep running.
func HasRestartPolicy(p task.Process) bool { return !p.Final && (p.Daemon || p.MaxFailures <= 0) }

// continuesAfterFailure reports whether the task is written to continue if a process fails: that
// failure alone does not fail the task, and a successor waits for any exit. Retries would only
// delay that successor.
func (m *Machine) continuesAfterFailure(p *process) bool {
	survives := p.def.Ephemeral || m.task.MaxFailures != 1
	return survives && slices.ContainsFunc(p.out, func(e outEdge) bool { return e.when == task.WhenExit })
}

// applyStepRule applies the process's StepRule to a run that has ended. It returns true if the run
// has failed and the rule has dealt with that, so that countResult must not.
func (m *Machine) applyStepRule(p *process, run *Run, mayRetry bool) bool {
	if run.State == RunSuccess {
		p.stepRule = ""
		p.retryUntil = 0
	}
	if run.State != RunFailed || p.stepRule == "" {
		return false
	}
	if p.stepRule != TolerateStep {
		return p.retryAfterBoot(run)
	}
	if mayRetry && p.retryAfterUndo(run) {
		p.failures++
		return true
	}
	p.retryUntil = 0
	p.retire(RetiredFinished)
	return true
}

// retryAfterUndo reports whether a step gets a retry after a failure under TolerateStep, and begins
// the retry period. The step gets none if a user has asked to stop or restart it.
func (p *process) retryAfterUndo(run *Run) bool {
	if !p.allowsRetryAfter(p.failures+1) || p.heldBy != "" || p.restartAfterEnd {
		return false
	}
	if p.oldBoot { // as in retryAfterBoot
		return true
	}
	if p.retryUntil == 0 {
		p.retryUntil = addDuration(run.Ended.Boot, StepRetryTime)
	}
	return p.notBefore <= p.retryUntil
}

// retryAfterBoot schedules the next run after a failure under RetryStep. It returns false, and
// removes the rule, once BootRetryTime has passed.
func (p *process) retryAfterBoot(run *Run) bool {
	if p.oldBoot { // the run ended in an earlier boot, so its time cannot start the retry period
		return true
	}
	if p.retryUntil == 0 {
		p.retryUntil = addDuration(run.Ended.Boot, BootRetryTime)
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
