package machine

import (
	"fmt"
	"slices"
	"strings"

	"github.com/dewarhq/dewar/internal/text"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/task/health"
)

// maxListedNames is how many processes a message names; the rest are only counted.
const maxListedNames = 8

// planResult reports whether the ordinary plan is over, and returns the record with the task's
// result, its reason and the stop deadline. If several rules apply, the first one wins.
// FailureRule must test the failures in the same order.
//
// A plan that is complete has succeeded even if some processes have failed, provided that they are
// fewer than the task's max_failures, or that max_failures is 0.
func (m *Machine) planResult(now int64) (Cleaning, bool) {
	pl := &m.plans[ordinary]
	maxFailures := m.task.MaxFailures
	deadline := max(past, addDuration(now, m.task.FinalizationWait))
	switch {
	case m.Kill != nil && m.Kill.Lose:
		return Cleaning{Lost, "marked as lost " + m.Kill.Describe(), m.StopDeadline}, true
	case m.Kill != nil:
		return Cleaning{Killed, "killed " + m.Kill.Describe(), m.StopDeadline}, true
	case m.Denied != "":
		return Cleaning{Failed, m.Denied, deadline}, true
	case m.Detached.Fatal:
		return Cleaning{Failed, m.Detached.Reason, deadline}, true
	case m.Unhealthy != nil:
		return Cleaning{Failed, m.Unhealthy.Reason, deadline}, true
	case m.diskFailureReason() != "":
		return Cleaning{Failed, m.diskFailureReason(), deadline}, true
	case m.oomFailureReason() != "":
		return Cleaning{Failed, m.oomFailureReason(), deadline}, true
	case maxFailures > 0 && pl.failed >= maxFailures:
		return Cleaning{Failed, m.failedReason(), deadline}, true
	case pl.complete():
		return Cleaning{Success, m.completeReason(), deadline}, true
	case m.stuck(pl):
		return Cleaning{Failed, "no process can start: " + m.describeStuck(pl), deadline}, true
	}
	return Cleaning{}, false
}

// Describe returns who requested the kill, and why: "by ada: too old".
func (k *KillRequest) Describe() string {
	s := "by " + k.By
	if k.By == "" {
		s = "by an unknown user"
	}
	if k.Reason != "" {
		s += ": " + k.Reason
	}
	return s
}

// failedReason returns "migrate exited with status 3 (run 0, no retries left)". It mentions the
// task's max_failures only if that tolerated an earlier failure.
func (m *Machine) failedReason() string {
	if m.task.MaxFailures == 1 {
		return m.describeFailed()
	}
	return fmt.Sprintf("%s; the task reached max_failures (%d)", m.describeFailed(), m.task.MaxFailures)
}

func (m *Machine) describeFailed() string {
	return m.joinDescriptions(func(p *process) string {
		if p.retired != RetiredFailed || p.def.Final {
			return ""
		}
		return health.QuoteName(p.def.Name) + " " + p.describeFinalFailure()
	})
}

// describeFinalFailure describes the run with which a process failed permanently: "exited with
// status 3 (run 2, no retries left after 3 failures)".
func (p *process) describeFinalFailure() string {
	run := p.latest()
	count := ""
	if p.def.MaxFailures > 1 {
		count = " after " + text.Count(p.failures, "failure")
	}
	return fmt.Sprintf("%s (run %d, no retries left%s)", run.DescribeExit(), run.Run, count)
}

func (m *Machine) completeReason() string {
	pl := &m.plans[ordinary]
	switch {
	case pl.size == 0:
		return "the task has only final processes"
	case !m.waitsForAny():
		return "all processes are ephemeral"
	case pl.failed == 0:
		return "all processes finished"
	case m.task.MaxFailures <= 0:
		return "all processes finished; failures are tolerated (task max_failures: 0): " + m.describeFailed()
	}
	return fmt.Sprintf("all processes finished, with fewer failures than the task's max_failures (%d): %s",
		m.task.MaxFailures, m.describeFailed())
}

func (m *Machine) waitsForAny() bool {
	return slices.ContainsFunc(m.procs, func(p process) bool { return !p.def.Final && !p.def.Ephemeral })
}

// describeStuck describes what each blocked process waits for.
func (m *Machine) describeStuck(pl *plan) string {
	return m.joinDescriptions(func(p *process) string {
		if m.planOf(p) != pl || !p.indexed.unfinished {
			return ""
		}
		return fmt.Sprintf("%s is waiting %s", health.QuoteName(p.def.Name), strings.Join(m.unmetEdges(p), " and "))
	})
}

// joinDescriptions joins the texts that describe returns for each process, and counts those
// beyond maxListedNames.
func (m *Machine) joinDescriptions(describe func(*process) string) string {
	var parts []string
	more := 0
	for i := range m.procs {
		switch s := describe(&m.procs[i]); {
		case s == "":
		case len(parts) < maxListedNames:
			parts = append(parts, s)
		default:
			more++
		}
	}
	if more > 0 {
		parts = append(parts, fmt.Sprintf("and %d more", more))
	}
	return strings.Join(parts, "; ")
}

// unmetEdges describes each edge that is not satisfied: "for migrate to succeed, but migrate
// exited with status 3 (run 0, no retries left)".
func (m *Machine) unmetEdges(p *process) []string {
	var parts []string
	for _, e := range p.in {
		if from := &m.procs[e.from]; !from.met.satisfies(e.when) {
			if len(parts) == maxListedNames {
				return append(parts, "for other processes")
			}
			s := fmt.Sprintf("for %s %s, but %[1]s %[3]s", health.QuoteName(from.def.Name), describeWhen(e.when), from.describeState())
			if run := from.live(); run != nil && e.when == task.WhenHealthy && from.describePendingChecks(run) != "" {
				s += ": " + from.describePendingChecks(run)
			}
			parts = append(parts, s)
		}
	}
	return parts
}

func describeWhen(when task.When) string {
	switch when {
	case task.WhenStarted:
		return "to start"
	case task.WhenReady:
		return "to be ready"
	case task.WhenHealthy:
		return "to be healthy"
	case task.WhenExit:
		return "to exit"
	}
	return "to succeed"
}

// describeState describes the state of a process, to follow its name.
func (p *process) describeState() string {
	run := p.live()
	last := p.latest()
	switch {
	case p.retired == RetiredFailed:
		return p.describeFinalFailure()
	case p.retired == RetiredFinished && last != nil:
		return fmt.Sprintf("has finished (%s)", last.describe())
	case run != nil && run.StoppedFor() != "":
		return fmt.Sprintf("is being stopped (run %d, %s)", run.Run, run.describeStopCause())
	case run != nil:
		return fmt.Sprintf("is still running (run %d)", run.Run)
	case p.heldBy != "":
		return "was stopped by " + p.heldBy
	case last != nil:
		return fmt.Sprintf("is not running (%s)", last.describe())
	}
	return "has not started"
}

// describe describes the state of a run: "run 0 exited with status 3".
func (r *Run) describe() string { return fmt.Sprintf("run %d %s", r.Run, r.DescribeExit()) }

// DescribeExit describes how a run ended, or that it is live: "exited with status 3".
func (r *Run) DescribeExit() string {
	s := r.status()
	switch {
	case r.Live():
		return "is running"
	case r.State == RunLost:
		s = "was lost"
	case r.State == RunFailed && r.Exit == nil && r.Signal == 0:
		if r.StoppedFor().StopRule() != "" {
			return "failed: " + r.Reason
		}
		s = "could not be started"
	case r.State == RunKilled && r.StoppedFor() != "":
		s += " after a stop request (" + r.describeStopCause() + ")"
	}
	if r.Reason != "" {
		s += ": " + r.Reason
	}
	return r.withOOM(s)
}

// withOOM appends the run's OOM kill, if any, to a description of its exit.
func (r *Run) withOOM(description string) string {
	if r.OOM == nil {
		return description
	}
	return description + ": " + r.OOM.describe()
}

// status describes the exit status that the kernel reported.
func (r *Run) status() string {
	switch {
	case r.Signal != 0 && r.Core:
		return "was killed by " + signalName(r.Signal) + " (core dumped)"
	case r.Signal != 0:
		return "was killed by " + signalName(r.Signal)
	case r.Exit != nil:
		return fmt.Sprintf("exited with status %d", *r.Exit)
	}
	return "exited"
}

func signalName(n int) string {
	if s := task.SignalName(n); s != "" {
		return "SIG" + string(s)
	}
	return fmt.Sprintf("signal %d", n)
}
