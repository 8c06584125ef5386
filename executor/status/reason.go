package status

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/dewarhq/dewar/healthcheck/judge"
	"github.com/dewarhq/dewar/internal/health"
	"github.com/dewarhq/dewar/internal/text"
	"github.com/dewarhq/dewar/supervisor/machine"
	"github.com/dewarhq/dewar/task"
)

// refineReason makes the reason of a task that has not ended more precise, if possible.
func refineReason(m *machine.Machine, summary *health.Summary) {
	switch {
	case summary.Ready:
	case len(m.Unkillable) > 0:
		summary.Reason = describeUnkillable(m.Unkillable)
		summary.Cause = health.CauseUnkillable
	case summary.Stopping || summary.Restart.Request().Waiting():
	case m.DiskFull():
		summary.Reason = describeFullDisk(m)
		summary.Cause = health.CauseOther
	case summary.Cause == health.CauseCheck:
		summary.Reason = cmp.Or(describeCheck(m, m.Health().Check()), summary.Reason)
	}
}

// describeFullDisk returns a Reason for a task on a full disk. It also names a check that keeps the
// task from being ready, because that may fail for another cause.
func describeFullDisk(m *machine.Machine) string {
	if cause := m.Health().Check(); cause.Check != "" {
		if check := describeCheck(m, cause); check != "" {
			return "the disk is full, and " + check
		}
	}
	return "the disk is full, so no process can start; free up space on the host"
}

// describeCheck returns a Reason with the result of the check that is the cause, or "" if there is none.
func describeCheck(m *machine.Machine, cause machine.CheckID) string {
	// The check has no result while it waits for a startup check.
	sibling := ""
	for c := range m.CheckStates() {
		name := "check " + machine.CheckID{Process: c.Process, Check: c.Name}.String() + " "
		switch problem := describeLastProbe(c.State); {
		case problem == "" || c.Process != cause.Process:
		case c.Name != cause.Check:
			sibling = cmp.Or(sibling, name+problem)
		case c.Action != task.NoAction && c.State.Judged.Verdict == judge.Unhealthy:
			return "" // see Summary.Fails; the status message has the result
		default:
			return name + problem
		}
	}
	return sibling
}

// describeLastProbe completes a sentence about a check that is not healthy, if its latest probe
// explains that. s may be nil.
func describeLastProbe(s *machine.CheckState) string {
	if s == nil || s.Judged.Verdict == judge.Healthy {
		return ""
	}
	for _, result := range slices.Backward(s.Results) {
		switch {
		case result.Outcome == judge.Snoozed:
		case result.Reason == "":
			return ""
		case result.Outcome == judge.Inconclusive:
			return "is inconclusive: " + result.Describe()
		default:
			return "is failing: " + result.Describe()
		}
	}
	return ""
}

// describeUnkillable names the first of the processes, without its arguments, which may hold secrets.
func describeUnkillable(processes []machine.UnkillableProcess) string {
	const maxProgramSize = 100 // leaves room for the advice
	first := processes[0]
	program, _, _ := strings.Cut(first.Command, " ")
	description := fmt.Sprintf("%s: process %d (%s) is blocked in the kernel", health.ReasonUnkillable, first.Pid, text.Truncate(program, maxProgramSize))
	if first.Channel != "" {
		description += " in " + first.Channel
	}
	if others := len(processes) - 1; others > 0 {
		description += fmt.Sprintf(" (and %d more)", others)
	}
	return description + "; restore the disk or file server that it is waiting for, or reboot the host"
}
