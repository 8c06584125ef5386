package machine

import (
	"slices"
	"time"

	"github.com/dewarhq/dewar/healthcheck/judge"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/task/health"
)

// A release is accepted once its steps have succeeded, and it has stayed ready for the watch. A job's update
// learns both from the health summary, because a task with task.AwaitSteps is not ready before its steps are
// done. A deployment on a host reads the task's directory, and gets the same facts as a Watch.

// minSideJobPeriod is the min_duration from which a process without checks is a side job.
const minSideJobPeriod = task.Duration(30 * time.Second)

// Watch is what a deployment on a host observes about a task that has been ready.
type Watch struct {
	// ReadyAt is the boot time from which the task is ready, if the processes that are down on purpose count
	// as up; see isExcused.
	ReadyAt int64

	// Failures is health.Summary.Failures without the failures of SideJobs. It also counts the retained runs in which
	// a server that must stay up has exited with status 0, because some give up that way.
	Failures int

	// SideJobs names the processes that run too rarely for a watch to await their retry.
	SideJobs []string

	// Steps lists the processes that may be steps, and are running or due to run.
	Steps []PendingStep
}

// PendingStep is a process that a deployment may have to wait for. Its Kind is never task.NotStep.
type PendingStep struct {
	Name string
	Kind task.StepKind
}

// AwaitedStep returns a step that has yet to succeed, or "". succeeded names the processes that have
// succeeded in the previous task.
func (w *Watch) AwaitedStep(succeeded []string) string {
	for _, step := range w.Steps {
		if step.Kind == task.DeclaredStep || slices.Contains(succeeded, step.Name) {
			return step.Name
		}
	}
	return ""
}

// watch returns the task's Watch.
func (m *Machine) watch() Watch {
	w := Watch{ReadyAt: never}
	if m.TaskState != Active || m.ending() {
		return w
	}
	hasMainProcess := slices.ContainsFunc(m.procs, func(p process) bool { return p.required() && p.retired == "" && !p.runsRarely() })
	isSideJob := func(p *process) bool { return hasMainProcess && p.runsRarely() }
	for i := range m.procs {
		p := &m.procs[i]
		if kind := m.awaitedAs(p); kind != task.NotStep {
			w.Steps = append(w.Steps, PendingStep{Name: p.def.Name, Kind: kind})
		}
		switch {
		case !p.required():
		case isSideJob(p):
			w.SideJobs = append(w.SideJobs, p.def.Name)
		default:
			w.Failures += p.countedFailures() + p.unintendedExits()
		}
	}
	if m.Pause == nil {
		ready, _ := m.readiness(func(p *process) upCondition {
			if p.isExcused() || (isSideJob(p) && p.lastRunFailed()) {
				return upCondition{}
			}
			return m.processUp(p)
		})
		w.ReadyAt = ready.at
	}
	return w
}

// awaitedAs returns the kind of step that a process is, if it is running or due to run. One that still waits
// for another process is not awaited itself, because it may be a cleanup that follows the server.
func (m *Machine) awaitedAs(p *process) task.StepKind {
	isDue := p.live() != nil || p.unmet == 0
	if !isDue || p.retired != "" || p.heldBy != "" {
		return task.NotStep
	}
	return p.role.step
}

// stepsDone returns the condition that no declared step is awaited.
func (m *Machine) stepsDone() upCondition {
	for i := range m.procs {
		if p := &m.procs[i]; m.awaitedAs(p) == task.DeclaredStep {
			return upCondition{at: blocked, problem: p.problem(health.StepUnfinished)}
		}
	}
	return upCondition{}
}

func (p *process) runsRarely() bool {
	return len(p.checks) == 0 && p.def.MinDuration >= minSideJobPeriod
}

// isExcused reports whether a process may be down in a watch, because an operator has stopped it, the task's
// max_failures allows its failure, or its file says that it exits and is restarted.
func (p *process) isExcused() bool {
	switch {
	case p.heldBy != "":
		return true
	case p.retired == RetiredFailed:
		return len(p.checks) == 0
	case !p.def.Daemon || p.def.StayUp:
		return false
	}
	previous := p.lastEnded()
	if previous == nil || previous.State != RunSuccess {
		return false
	}
	isUnhealthy := func(s CheckState) bool { return s.Judged.Verdict == judge.Unhealthy }
	return !slices.ContainsFunc(p.latest().Checks, isUnhealthy)
}

// unintendedExits returns how many retained runs of a server that must stay up have exited with status 0.
func (p *process) unintendedExits() (count int) {
	if !p.def.StayUp || !p.role.serves {
		return 0
	}
	for _, run := range p.history {
		if run.State == RunSuccess {
			count++
		}
	}
	return count
}
