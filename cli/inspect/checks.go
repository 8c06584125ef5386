package inspect

import (
	"slices"
	"strings"

	"github.com/dewarhq/dewar/host/taskctl"
	"github.com/dewarhq/dewar/sandbox"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/view/format"
	"github.com/dewarhq/dewar/view/taskview"
)

// checkDetails holds the derived properties of a health check in "dewar inspect --json".
type checkDetails struct {
	Process   string          `json:"process,omitempty"` // empty for a task-level check
	Check     string          `json:"check"`
	Detection task.Detection  `json:"unhealthy_after"` // worst-case time until the check is unhealthy
	Budget    *task.Resources `json:"budget,omitempty"`
}

// describeChecks describes the checks of a task. resized holds the changes of "dewar resize".
func describeChecks(t *task.Task, resized map[string]task.Resources) []checkDetails {
	checks := []checkDetails{}
	for process, c := range t.AllChecks() {
		details := checkDetails{Process: process, Check: c.Name, Detection: c.Detection()}
		if c.Role == task.Startup { // not repeated once it has passed
			details.Detection.Running = 0
		}
		if c.Shell != "" || len(c.Argv) > 0 {
			budget := sandbox.CheckBudget(t, resized, process)
			details.Budget = &budget
		}
		checks = append(checks, details)
	}
	return checks
}

const detectionLegend = `Worst-case time until each check reports unhealthy:
  HANGS  after a healthy target hangs
  START  after the first probe, if the target never becomes healthy or hangs in the grace period
  BUSY   extra delay while the host is too overloaded for a reliable probe
`

// formatDetectionTimes returns a YAML comment that shows how long each check takes to detect a
// hang, or "" if the task has no checks.
func formatDetectionTimes(checks []checkDetails) string {
	if len(checks) == 0 {
		return ""
	}
	table := format.Table{{"CHECK", "HANGS", "START", "BUSY"}}
	for _, c := range checks {
		running := "-"
		if c.Detection.Running != 0 {
			running = c.Detection.Running.String()
		}
		table = append(table, []string{taskctl.QualifiedCheckName(c.Process, c.Check), running, c.Detection.Start.String(), "+" + c.Detection.Starved.String()})
	}
	var comment strings.Builder
	for line := range strings.Lines(detectionLegend + table.String() + formatBudgets(checks)) {
		comment.WriteString("# " + line)
	}
	return comment.String()
}

// formatBudgets returns lines that show the limits of the check commands, or "" if there are none.
func formatBudgets(checks []checkDetails) string {
	const heading = "Check commands do not count against the task's limits"
	var budgets []string
	var list strings.Builder
	for _, c := range checks {
		if c.Budget == nil {
			continue
		}
		budget := taskview.FormatLimits(*c.Budget)
		budgets = append(budgets, budget)
		list.WriteString("  " + taskctl.QualifiedCheckName(c.Process, c.Check) + " gets " + budget + "\n")
	}
	switch len(slices.Compact(budgets)) {
	case 0:
		return ""
	case 1:
		return heading + "; each gets " + budgets[0] + ".\n"
	}
	return heading + ":\n" + list.String()
}
