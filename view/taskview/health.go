package taskview

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/dewarhq/dewar/healthcheck/judge"
	"github.com/dewarhq/dewar/supervisor/machine"
	"github.com/dewarhq/dewar/task/health"
	"github.com/dewarhq/dewar/view/format"
)

// Verdict returns a verdict as one word.
func Verdict(v judge.Verdict) string {
	if v == judge.Starting {
		return "starting"
	}
	return string(v)
}

// checksNote summarizes the checks of a live run: "healthy", "starting", or the names of
// the unhealthy ones. It returns "" if there are none.
func checksNote(checks []machine.CheckState) string {
	if len(checks) == 0 {
		return ""
	}
	summary := Verdict(judge.Healthy)
	var unhealthy []string
	for _, c := range checks {
		switch c.Judged.Verdict {
		case judge.Unhealthy:
			unhealthy = append(unhealthy, c.Name)
		case judge.Starting, judge.Unknown:
			summary = "health: " + Verdict(c.Judged.Verdict)
		}
	}
	if len(unhealthy) > 0 {
		return "unhealthy: " + AbbreviateList(unhealthy)
	}
	return summary
}

// AbbreviateList joins names, replacing the tail of a long list with a count.
func AbbreviateList(names []string) string {
	const maxNames = 5
	if len(names) <= maxNames {
		return strings.Join(names, ", ")
	}
	return fmt.Sprintf("%s and %d more", strings.Join(names[:maxNames-1], ", "), len(names)-maxNames+1)
}

// Unhealthy returns the names of the unhealthy checks of the task and its running
// processes: "health", "web/liveness".
func (s Status) Unhealthy() []string {
	var unhealthy []string
	s.eachCheck(func(id machine.CheckID, c *machine.CheckState, live bool) {
		if live && c.Judged.Verdict == judge.Unhealthy {
			unhealthy = append(unhealthy, id.String())
		}
	})
	return unhealthy
}

// HasUnhealthyCheck reports whether a process has a live run with an unhealthy check.
func HasUnhealthyCheck(p *machine.ProcessState) bool {
	isUnhealthy := func(c machine.CheckState) bool { return c.Judged.Verdict == judge.Unhealthy }
	last := p.Last()
	return last != nil && last.Live() && slices.ContainsFunc(p.Checks, isUnhealthy)
}

// eachCheck visits the checks of the task and its running processes. For other processes it
// visits only checks that have a result.
func (s Status) eachCheck(visit func(id machine.CheckID, c *machine.CheckState, live bool)) {
	for i := range s.Checks {
		visit(machine.CheckID{Check: s.Checks[i].Name}, &s.Checks[i], !s.State.IsTerminal())
	}
	for _, p := range s.Processes {
		last := p.Last()
		live := last != nil && last.Live()
		for i := range p.Checks {
			if c := &p.Checks[i]; live || len(c.Results) > 0 {
				visit(machine.CheckID{Process: p.Name, Check: c.Name}, c, live)
			}
		}
	}
}

// CheckTable returns the table of the checks, or nil if there are none.
func (s Status) CheckTable(now machine.Instant) format.Table {
	var rows format.Table
	s.eachCheck(func(id machine.CheckID, c *machine.CheckState, live bool) {
		check := s.describeCheck(id, c, live, now)
		rows = append(rows, []string{check.Name, check.Verdict, check.For, check.Result})
	})
	if len(rows) == 0 {
		return nil
	}
	return append(format.Table{{"CHECK", "VERDICT", "FOR", "LAST ANSWER"}}, rows...)
}

// describeCheck describes a check that eachCheck visits.
func (s Status) describeCheck(id machine.CheckID, c *machine.CheckState, live bool, now machine.Instant) CheckOverview {
	check := CheckOverview{Name: id.String(), Verdict: Verdict(c.Judged.Verdict), Outcome: "none yet"}
	check.Broken = live && c.Judged.Verdict == judge.Unhealthy
	if !live {
		check.Verdict = "was " + check.Verdict
	} else if c.Since.Wall != 0 {
		check.For = format.Duration(time.Duration(now.Wall - c.Since.Wall))
	}
	if n := len(c.Results); n > 0 {
		check.Outcome = string(c.Results[n-1].Outcome)
	}
	// Results that change nothing are recorded in batches, so while probes continue, the age of
	// the last recorded one would suggest that they have stopped.
	probed := live && s.Supervisor != 0 && s.Paused == nil && !c.LastSnoozed()
	result := describeLastResult(c, now, !probed)
	for _, r := range s.Redirects {
		if r.Check == id {
			result.reason = fmt.Sprintf("HTTP status %d (a redirect)", r.Code)
		}
	}
	check.Result = withReason(result.outcome, result.reason) + result.repeats
	check.Brief = result.outcome + result.repeats
	check.Reason = result.reason
	return check
}

// resultParts describes a probe result.
type resultParts struct {
	outcome string // "fail in 1s"
	reason  string // may be empty
	repeats string // " (3 consecutive failures)", or ""
}

// describeLastResult describes the latest probe result and the number of consecutive occurrences.
func describeLastResult(c *machine.CheckState, now machine.Instant, withAge bool) resultParts {
	if len(c.Results) == 0 {
		return resultParts{outcome: "none yet"}
	}
	a := c.Results[len(c.Results)-1]
	parts := resultParts{outcome: string(a.Outcome)}
	if a.Latency > 0 {
		parts.outcome += " in " + format.Duration(time.Duration(a.Latency))
	}
	if withAge && a.At.Wall != 0 {
		parts.outcome += ", " + format.Duration(max(0, time.Duration(now.Wall-a.At.Wall))) + " ago"
	}
	if a.Reason != "" {
		parts.reason = phasePrefix(a) + health.PlainText(a.Describe())
	}
	switch j := c.Judged; {
	case j.Failures > 1:
		parts.repeats = fmt.Sprintf(" (%d consecutive failures)", j.Failures)
	case j.Inconclusive > 1:
		parts.repeats = fmt.Sprintf(" (%d consecutive inconclusive results)", j.Inconclusive)
	}
	return parts
}

// phasePrefix returns the phase that a network probe reached, as a prefix for its reason. It
// returns "" for other probes and if the reason already names the phase.
func phasePrefix(a machine.ProbeResult) string {
	first, _, _ := strings.Cut(strings.TrimPrefix(a.Reason, "response "), " ")
	if a.Phase == "" || a.Phase == "exec" || strings.EqualFold(strings.TrimSuffix(first, ":"), a.Phase) {
		return ""
	}
	return a.Phase + ": "
}

// runCheckID identifies a check of one run.
type runCheckID struct {
	machine.CheckID
	run int
}

// formatVerdictChange returns a line if the check's verdict differs from the previous one.
// Nothing is reported while a process is still starting.
func (f *RecordFormatter) formatVerdictChange(r machine.Probed) (line string, ok bool) {
	key := runCheckID{r.CheckID, r.Run}
	if f.verdicts[key] == r.State.Verdict {
		return "", false
	}
	if f.verdicts == nil {
		f.verdicts = map[runCheckID]judge.Verdict{}
	}
	f.verdicts[key] = r.State.Verdict
	line = fmt.Sprintf("check %s %s", r.CheckID, Verdict(r.State.Verdict))
	if n := len(r.Results); n > 0 && r.State.Verdict == judge.Unhealthy {
		a := r.Results[n-1]
		line = withReason(withReason(line, r.Why), phasePrefix(a)+health.PlainText(a.Describe()))
	}
	return line, true
}

func formatSnoozed(r machine.Snoozed) string {
	return fmt.Sprintf("%s snoozed until %s by %s: %s", SnoozeTarget(r.Process, r.Check), time.Unix(0, r.Until.Wall).Local().Format(time.DateTime), r.By, r.Reason)
}

func formatUnsnoozed(r machine.Unsnoozed) string {
	if r.By == "" {
		return SnoozeTarget(r.Process, r.Check) + " no longer snoozed: the snooze expired"
	}
	return SnoozeTarget(r.Process, r.Check) + " no longer snoozed: canceled by " + r.By
}

// SnoozeTarget names the check or checks to which a snooze applies.
func SnoozeTarget(process, check string) string {
	switch {
	case check != "":
		return "check " + machine.CheckID{Process: process, Check: check}.String()
	case process != "":
		return "all checks of " + process
	}
	return "all checks"
}

// snoozedChecks lists the snoozed checks, or returns "" if there are none.
func (s Status) snoozedChecks() string {
	var names []string
	for _, z := range s.Snoozes {
		names = append(names, strings.TrimPrefix(SnoozeTarget(z.Process, z.Check), "check "))
	}
	byFile := false
	s.eachCheck(func(_ machine.CheckID, c *machine.CheckState, live bool) {
		n := len(c.Results)
		byFile = byFile || live && n > 0 && c.Results[n-1].Outcome == judge.Snoozed && c.Results[n-1].Reason != ""
	})
	if byFile {
		names = append(names, "all checks (snooze file)")
	}
	return AbbreviateList(names)
}

// snoozeRows returns a row for each snooze with its checks, expiry time and reason.
func (s Status) snoozeRows() format.Table {
	var rows format.Table
	for _, z := range s.Snoozes {
		rows = append(rows, []string{"health", formatSnoozed(z.Snoozed)})
	}
	return rows
}
