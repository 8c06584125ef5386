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

// Explanation is one paragraph of Why. Its texts may contain control characters.
type Explanation struct {
	Subject string // such as "job KEY" or "instances KEY/0-2"; may be empty
	Cause   string
	Lines   []string
}

// Why explains why instances are not ready. Instances with the same causes are explained together,
// and each explanation starts with the most immediate cause. Notes about the job and the findings
// of hosts come last.
func Why(w *v1.Why) string {
	var b strings.Builder
	for _, e := range Explain(w) {
		if e.Subject != "" {
			b.WriteString(e.Subject + ": ")
		}
		b.WriteString(text.Printable(e.Cause) + "\n")
		for _, line := range e.Lines {
			b.WriteString("  " + text.Printable(line) + "\n")
		}
	}
	return b.String() + formatInspections(w, b.String())
}

// Explain returns the paragraphs of Why, without the findings of hosts. A restart budget in use comes
// first, unless the status is stale.
func Explain(w *v1.Why) []Explanation {
	return ExplainWith(w, func(v v1.Veto) string { return fmt.Sprintf("%6d  %s", v.Agents, v.Reason) })
}

// ExplainWith is like Explain, but formats each reason why agents do not fit with formatVeto, instead of
// as a row of a table.
func ExplainWith(w *v1.Why, formatVeto func(v1.Veto) string) (all []Explanation) {
	add := func(cause string, lines ...string) {
		all = append(all, Explanation{Subject: "job " + w.Job, Cause: cause, Lines: lines})
	}
	if w.Stale != nil {
		add("this status is " + w.Stale.String())
	}
	if BudgetInUse(w.RestartBudget) {
		lines := describeBudget(w, time.Now())
		add(lines[0], lines[1:]...)
	}
	update := slices.IndexFunc(w.Details, func(c v1.Cause) bool { return c.Code == v1.CauseUpdatePaused || c.Code == v1.CauseUpdateFailed })
	var progress []string
	if w.Rolling != "" && update < 0 {
		progress = []string{w.Rolling}
	}
	failing := slices.IndexFunc(w.Details, func(c v1.Cause) bool { return c.Code == v1.CauseCronFailing })
	switch {
	case failing >= 0:
		add(w.Details[failing].Message)
	case w.Missing != "":
		add(w.Missing)
	case len(w.Instances) > 0 || BudgetInUse(w.RestartBudget):
	case w.Health != nil && w.Size == 0:
		add(fmt.Sprintf(`no instances; run "dewar job scale %s COUNT"`, w.Job), progress...)
	case w.Health != nil && w.Health.Ready < w.Size: // the caller has omitted the others
		add(HealthSummary(w.Health, w.Size), progress...)
	case w.Stale != nil:
		add("all instances were ready when they last reported", progress...)
	case len(w.Inspections) > 0:
		add(summarizeInspections(w), progress...)
	default:
		add("all instances are ready", progress...)
	}
	if i := slices.IndexFunc(w.Details, func(c v1.Cause) bool { return c.Code == v1.CauseRollingBack }); i >= 0 {
		add(w.Details[i].Message)
	}
	if update >= 0 {
		add(w.Details[update].Message)
	}
	if f := w.RestartFailure; f != nil {
		add("the last restart failed: " + RestartFailure(f))
	}
	all = append(all, explainInstances(w, formatVeto)...)
	if slices.ContainsFunc(w.Instances, shouldBeReady) && w.Health != nil {
		add(HealthSummary(w.Health, w.Size), progress...)
	}
	for _, cause := range w.Details {
		switch cause.Code {
		case v1.CauseRecentFailure, v1.CauseNotApplied, v1.CauseOneHost, v1.CauseLoopOnOneHost, v1.CauseOutdatedSecret, v1.CauseSecretsUnchecked:
			add(cause.Message)
		}
	}
	return all
}

// shouldBeReady reports whether an instance has neither succeeded nor is waiting for its next cron run.
func shouldBeReady(i v1.WhyInstance) bool {
	isIdle := slices.ContainsFunc(i.Details, func(c v1.Cause) bool { return c.Code == v1.CauseCronSchedule })
	hasNeverRun := strings.EqualFold(i.Status, v1.InstanceScheduled)
	return i.Status != v1.TaskFinished && !isIdle && !hasNeverRun
}

// explainInstances explains the listed instances in groups with the same causes.
func explainInstances(w *v1.Why, formatVeto func(v1.Veto) string) (all []Explanation) {
	var groups instanceGroups
	exact := map[int]string{}
	for _, i := range w.Instances {
		exact[i.Instance] = formatCauses(&i, formatVeto)
		groups.add(sandboxPath.ReplaceAllLiteralString(exact[i.Instance], "SANDBOX"), i.Instance)
	}
	shown := min(maxWhyCauses, len(groups.causes))
	for _, cause := range groups.causes[:shown] {
		members := groups.instances[cause]
		if len(members) == 1 {
			cause = exact[members[0]]
		}
		lines := strings.Split(cause, "\n")
		subject := fmt.Sprintf("%s %s/%s", instanceNoun(members), w.Job, FormatRanges(members))
		all = append(all, Explanation{Subject: subject, Cause: lines[0], Lines: lines[1:]})
	}
	var others []int
	for _, cause := range groups.causes[shown:] {
		others = append(others, groups.instances[cause]...)
	}
	if len(others) > 0 {
		cause := fmt.Sprintf(`%s with other causes; for example, run "dewar job why %s/%d"`, text.Count(len(others), "more instance"), w.Job, slices.Min(others))
		all = append(all, Explanation{Cause: cause})
	}
	return all
}

// formatCauses returns the causes for one instance, one per line. What keeps a pending task
// from being placed comes before its history.
func formatCauses(i *v1.WhyInstance, formatVeto func(v1.Veto) string) string {
	lines := i.Causes
	switch v := i.Vetoes; {
	case i.Unplaceable != "":
		lines = slices.Concat(formatUnplaceable(i), lines)
	case v == nil:
	case v.Agents > 0 && v.Fit == 0 && !i.CrashLoop && !v.PreemptionSuspended:
		lines = slices.Concat(formatVetoes(v, formatVeto), lines)
	default:
		lines = slices.Concat(lines, formatVetoes(v, formatVeto))
	}
	var b strings.Builder
	for n, line := range lines {
		if n > 0 {
			b.WriteString("\n")
		}
		b.WriteString(text.Printable(line))
	}
	return b.String()
}

// formatUnplaceable replaces formatVetoes for a held instance, whose vetoes may blame its own old task.
func formatUnplaceable(i *v1.WhyInstance) []string {
	lines := []string{Cause(i)}
	if i.Vetoes != nil && i.Vetoes.Nearest != nil {
		lines = append(lines, "as the hosts are used now, "+formatNearest(i.Vetoes.Nearest))
	}
	return lines
}

func formatNearest(n *v1.Nearest) string {
	return fmt.Sprintf("the closest fit is %s: %s", n.Host, strings.Join(n.Lacks, ", "))
}

func formatVetoes(v *v1.Vetoes, formatVeto func(v1.Veto) string) []string {
	if v.Agents == 0 {
		return []string{"no agent has made an offer in the last 10 minutes"}
	}
	lines := []string{fmt.Sprintf("no agent fits (%s made offers in the last 10 minutes)", text.Count(v.Agents, "agent"))}
	if v.Fit > 0 {
		lines[0] = fmt.Sprintf("about to be placed: the task now fits on %d of %s", v.Fit, text.Count(v.Agents, "agent"))
	}
	for _, r := range v.Reasons {
		lines = append(lines, formatVeto(r))
	}
	if n := v.Nearest; n != nil {
		lines = append(lines, formatNearest(n))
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
