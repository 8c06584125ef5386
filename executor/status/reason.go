package status

import (
	"fmt"
	"slices"
	"strings"

	"github.com/dewarhq/dewar/healthcheck/judge"
	"github.com/dewarhq/dewar/internal/text"
	"github.com/dewarhq/dewar/supervisor/machine"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/task/health"
)

// refineReason makes the reason of a task that has not ended more precise, if possible.
func refineReason(m *machine.Machine, summary *health.Summary) {
	switch {
	case summary.Ready:
	case len(m.Unkillable) > 0:
		summary.SetProblem(health.Problem{Kind: health.Unkillable}, describeUnkillable(m.Unkillable))
		summary.Cause = health.CauseUnkillable
	case summary.Stopping || summary.Restart.Value().Waiting():
	case m.DiskFull():
		probe, result := findProbeProblem(m, m.Health().Problem())
		summary.SetProblem(health.Problem{Kind: health.DiskFull}, "")
		if probe.Kind != "" {
			summary.Reason = health.DescribeFullDisk(probe.Describe(result))
		}
		summary.Cause = health.CauseOther
	case summary.Cause == health.CauseCheck:
		if probe, result := findProbeProblem(m, summary.Problem.Value()); probe.Kind != "" {
			summary.SetProblem(probe, result)
		}
	}
}

// findProbeProblem returns the probe that explains the problem of a check, with its result. It returns
// the zero value if there is none.
func findProbeProblem(m *machine.Machine, cause health.Problem) (probe health.Problem, result string) {
	if cause.Check == "" {
		return health.Problem{}, ""
	}
	for c := range m.CheckStates() {
		kind, description := describeLastProbe(c.State)
		found := health.Problem{Kind: kind, Process: c.Process, Check: c.Name}
		switch {
		case kind == "" || c.Process != cause.Process:
		case c.Name != cause.Check: // the check has no result while it waits for a startup check
			if probe.Kind == "" {
				probe, result = found, description
			}
		case c.Action != task.NoAction && c.State.Judged.Verdict == judge.Unhealthy:
			return health.Problem{}, "" // see Summary.Fails; the status message has the result
		default:
			return found, description
		}
	}
	return probe, result
}

// describeLastProbe returns the latest probe of a check that is not healthy, if it explains that. s may be nil.
func describeLastProbe(s *machine.CheckState) (kind health.ProblemKind, description string) {
	if s == nil || s.Judged.Verdict == judge.Healthy {
		return "", ""
	}
	for _, result := range slices.Backward(s.Results) {
		switch {
		case result.Outcome == judge.Snoozed:
		case result.Reason == "":
			return "", ""
		case result.Outcome == judge.Inconclusive:
			return health.ProbeInconclusive, result.Describe()
		default:
			return health.ProbeFailed, result.Describe()
		}
	}
	return "", ""
}

// describeUnkillable names the first of the processes, without its arguments, which may hold secrets.
func describeUnkillable(processes []machine.UnkillableProcess) string {
	const maxProgramSize = 100 // leaves room for the advice
	first := processes[0]
	program, _, _ := strings.Cut(first.Command, " ")
	description := fmt.Sprintf("process %d (%s) is blocked in the kernel", first.Pid, text.Truncate(program, maxProgramSize))
	if first.Channel != "" {
		description += " in " + first.Channel
	}
	if others := len(processes) - 1; others > 0 {
		description += fmt.Sprintf(" (and %d more)", others)
	}
	return description + "; restore the disk or file server that it is waiting for, or reboot the host"
}
