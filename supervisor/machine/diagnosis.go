package machine

import (
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/task/health"
)

// FailureRule identifies the rule that failed a task. It is derived from the state and never
// stored, so it is also known for journals written by older versions.
type FailureRule int

const (
	NotFailed           FailureRule = iota // the task has not failed
	FailedByEnvironment                    // its sandbox could not be set up; see State.Reason
	FailedByHealthCheck                    // see State.Unhealthy
	FailedByDiskLimit                      // see State.Disk
	FailedByOOM                            // a run was OOM-killed, and the task has "oom: task"
	FailedByMaxFailures                    // the task's max_failures was reached
	FailedByDeadlock                       // no process was running, and none could start
	FailedByStorage                        // the link to a volume was replaced; see State.Detached
	FailedByFinal                          // a final process has failed or has not finished
)

// FailureRule returns the rule by which the task has failed or is about to. It tests the
// conditions in the order of planResult, but on the current state.
func (m *Machine) FailureRule() FailureRule {
	switch {
	case m.Result != Failed:
		return NotFailed
	case m.FinalFailed:
		return FailedByFinal
	case m.Denied != "":
		return FailedByEnvironment
	case m.FailedWhileDetached, m.Detached.Fatal && health.IsDetachedReason(m.Reason, m.Detached.Reason):
		return FailedByStorage
	case m.Unhealthy != nil:
		return FailedByHealthCheck
	case m.Disk != nil && m.task.DiskAction != task.DiskWarn:
		return FailedByDiskLimit
	case m.task.OOM == task.OOMTask && m.OOMRun != nil && !m.procs[m.index[m.OOMRun.Process]].def.Final:
		return FailedByOOM
	case m.task.MaxFailures > 0 && m.plans[ordinary].failed >= m.task.MaxFailures:
		return FailedByMaxFailures
	}
	return FailedByDeadlock
}

// UnmetDependency is a condition that keeps a process from starting.
type UnmetDependency struct {
	Process string
	When    task.When
}

// UnmetDependencies returns the conditions that a process is still waiting for.
func (m *Machine) UnmetDependencies(process string) []UnmetDependency {
	p, _ := m.find(task.RunID{Process: process})
	if p == nil || p.retired != "" || p.live() != nil {
		return nil
	}
	var unmet []UnmetDependency
	for _, e := range p.in {
		if from := &m.procs[e.from]; !from.met.satisfies(e.when) {
			unmet = append(unmet, UnmetDependency{from.def.Name, e.when})
		}
	}
	return unmet
}

// ReadyDeadline returns the boot time at which the ready_timeout of a process's live run
// expires, or 0 if none applies.
func (m *Machine) ReadyDeadline(process string) int64 {
	p, _ := m.find(task.RunID{Process: process})
	if p == nil || p.live() == nil || !m.readyTimeoutActive(p, p.live()) {
		return 0
	}
	return p.readyDeadline(p.live())
}

// StopProgress describes the remaining time, the lifecycle calls and the live runs of a task that
// is CLEANING or FINALIZING. It returns nil for any other task. A zero now stands for the time of
// the last record.
func (m *Machine) StopProgress(now Instant) []string {
	if m.TaskState == "" || m.TaskState == Active || m.terminal() {
		return nil
	}
	if now == (Instant{}) {
		now = m.at
	}
	x := explainer{m: m, now: now.Boot}
	x.explainStopDeadline()
	x.explainUnkillable()
	x.explainCalls()
	x.explainLiveRuns()
	return x.lines
}
