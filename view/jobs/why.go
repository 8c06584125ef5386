package jobs

import (
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/dewarhq/dewar/internal/text"
	v1 "github.com/dewarhq/dewar/scheduler/api/v1"
)

// maxWhyCauses is the number of distinct causes that Why explains in full.
const maxWhyCauses = 5

// sandboxPath matches the sandbox of a task under Mesos, which differs between instances with the same
// failure. The middle of a long message may have been cut, at any point of the path.
var sandboxPath = regexp.MustCompile(`/[^\s"']*/slaves/[^\s"'…]*(…([^\s"']*/sandbox\b)?|/runs/[^\s"'/]+(/sandbox\b)?)`)

// Why explains why instances are not ready. Instances with the same causes are explained together,
// and each explanation starts with the most immediate cause.
// Settings that are not applied and the findings of hosts come last.
func Why(w *v1.Why) string {
	explanation := explainReadiness(w)
	for _, cause := range w.Details {
		if cause.Code == v1.CauseNotApplied {
			explanation += fmt.Sprintf("job %s: %s\n", w.Job, text.Printable(cause.Message))
		}
	}
	return explanation + formatInspections(w)
}

// formatInspections shows the first explanation by a host, because the others often repeat it. If
// a host could not be inspected, it names the command to run there.
func formatInspections(w *v1.Why) string {
	var b strings.Builder
	var others []int
	for _, i := range w.Inspections {
		switch {
		case i.Error != "":
		case b.Len() > 0:
			others = append(others, i.Instance)
		default:
			fmt.Fprintf(&b, "on %s, \"dewar why\" reports for instance %d:\n", text.Printable(i.Host), i.Instance)
			for line := range strings.Lines(i.Explanation) {
				fmt.Fprintf(&b, "  %s\n", text.Printable(strings.TrimSuffix(line, "\n")))
			}
		}
	}
	if len(others) > 0 {
		slices.Sort(others)
		fmt.Fprintf(&b, "for more reports from hosts, run \"dewar job why %s/%s\"\n", w.Job, FormatRanges(others))
	}
	for _, i := range w.Inspections {
		if i.Error != "" {
			advice := fmt.Sprintf(`the host may know more: run "dewar why %s" on %s (%s)`, i.Task, i.Host, i.Error)
			return b.String() + text.Printable(advice) + "\n"
		}
	}
	return b.String()
}

func explainReadiness(w *v1.Why) string {
	var b strings.Builder
	if w.Stale != nil {
		fmt.Fprintf(&b, "job %s: this status is %s\n", w.Job, text.Printable(w.Stale.String()))
	}
	writeBudgetCause(&b, w, time.Now())
	update := slices.IndexFunc(w.Details, func(c v1.Cause) bool { return c.Code == v1.CauseUpdatePaused || c.Code == v1.CauseUpdateFailed })
	progress := ""
	if w.Rolling != "" && update < 0 {
		progress = "  " + text.Printable(w.Rolling) + "\n"
	}
	failing := slices.IndexFunc(w.Details, func(c v1.Cause) bool { return c.Code == v1.CauseCronFailing })
	switch {
	case failing >= 0:
		fmt.Fprintf(&b, "job %s: %s\n", w.Job, text.Printable(w.Details[failing].Message))
	case w.Missing != "":
		fmt.Fprintf(&b, "job %s: %s\n", w.Job, text.Printable(w.Missing))
	case len(w.Instances) == 0 && !BudgetInUse(w.RestartBudget):
		summary := "all instances are ready"
		if w.Stale != nil || len(w.Inspections) > 0 {
			summary = "all instances were ready when they last reported"
		}
		if w.Health != nil && w.Health.Ready < w.Size { // the caller has omitted the others
			summary = HealthSummary(w.Health, w.Size)
		}
		fmt.Fprintf(&b, "job %s: %s\n%s", w.Job, summary, progress)
	}
	if update >= 0 {
		fmt.Fprintf(&b, "job %s: %s\n", w.Job, text.Printable(w.Details[update].Message))
	}
	if f := w.RestartFailure; f != nil {
		fmt.Fprintf(&b, "job %s: the last restart failed: %s\n", w.Job, RestartFailure(f))
	}
	if len(w.Instances) == 0 {
		return b.String()
	}
	var groups instanceGroups
	exact := map[int]string{}
	for _, i := range w.Instances {
		exact[i.Instance] = formatCauses(&i)
		groups.add(sandboxPath.ReplaceAllLiteralString(exact[i.Instance], "SANDBOX"), i.Instance)
	}
	shown := min(maxWhyCauses, len(groups.causes))
	for _, cause := range groups.causes[:shown] {
		members := groups.instances[cause]
		if len(members) == 1 {
			cause = exact[members[0]]
		}
		fmt.Fprintf(&b, "%s %s/%s: %s\n", instanceNoun(members), w.Job, FormatRanges(members), cause)
	}
	var others []int
	for _, cause := range groups.causes[shown:] {
		others = append(others, groups.instances[cause]...)
	}
	if len(others) > 0 {
		fmt.Fprintf(&b, "%s with other causes; for example, run \"dewar job why %s/%d\"\n", text.Count(len(others), "more instance"), w.Job, slices.Min(others))
	}
	if w.Health != nil {
		fmt.Fprintf(&b, "job %s: %s\n%s", w.Job, HealthSummary(w.Health, w.Size), progress)
	}
	return b.String()
}

// formatCauses returns the causes for one instance, one per line. All lines but the first are
// indented. What keeps a pending task from being placed comes before its history.
func formatCauses(i *v1.WhyInstance) string {
	lines := i.Causes
	switch v := i.Vetoes; {
	case v == nil:
	case v.Agents > 0 && v.Fit == 0 && !i.CrashLoop && !v.PreemptionSuspended:
		lines = slices.Concat(formatVetoes(v), lines)
	default:
		lines = slices.Concat(lines, formatVetoes(v))
	}
	var b strings.Builder
	for n, line := range lines {
		if n > 0 {
			b.WriteString("\n  ")
		}
		b.WriteString(text.Printable(line))
	}
	return b.String()
}

func formatVetoes(v *v1.Vetoes) []string {
	if v.Agents == 0 {
		return []string{"no agent has made an offer in the last 10 minutes"}
	}
	lines := []string{fmt.Sprintf("no agent fits (%s made offers in the last 10 minutes)", text.Count(v.Agents, "agent"))}
	if v.Fit > 0 {
		lines[0] = fmt.Sprintf("about to be placed: the task now fits on %d of %s", v.Fit, text.Count(v.Agents, "agent"))
	}
	for _, r := range v.Reasons {
		lines = append(lines, fmt.Sprintf("%6d  %s", r.Agents, r.Reason))
	}
	if n := v.Nearest; n != nil {
		lines = append(lines, fmt.Sprintf("the closest fit is %s: %s", n.Host, strings.Join(n.Lacks, ", ")))
	}
	if v.Yield+v.Spared > 0 {
		line := text.Count(v.Yield, "task") + " may be preempted once this task has been pending for a minute"
		if v.Spared > 0 {
			line += fmt.Sprintf("; %d more cannot, because of sla_policy or a preemption in the last 10 minutes", v.Spared)
		}
		lines = append(lines, line)
	}
	return lines
}

// instanceGroups groups instance numbers by cause.
type instanceGroups struct {
	causes    []string // in order of first occurrence
	instances map[string][]int
}

func (g *instanceGroups) add(cause string, instance int) {
	if g.instances == nil {
		g.instances = map[string][]int{}
	}
	if g.instances[cause] == nil {
		g.causes = append(g.causes, cause)
	}
	g.instances[cause] = append(g.instances[cause], instance)
}

func instanceNoun(instances []int) string {
	if len(instances) == 1 {
		return "instance"
	}
	return "instances"
}

// FormatRanges formats ascending numbers in job key syntax: 0,3-5.
func FormatRanges(numbers []int) string {
	var parts []string
	for len(numbers) > 0 {
		n := 1
		for n < len(numbers) && numbers[n] == numbers[0]+n {
			n++
		}
		part := strconv.Itoa(numbers[0])
		if n > 1 {
			part += "-" + strconv.Itoa(numbers[n-1])
		}
		parts = append(parts, part)
		numbers = numbers[n:]
	}
	return strings.Join(parts, ",")
}
