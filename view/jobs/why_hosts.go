package jobs

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/dewarhq/dewar/internal/text"
	v1 "github.com/dewarhq/dewar/scheduler/api/v1"
)

// summarizeInspections is the first line for a job whose problems only its hosts know. A host also reports
// a failure from which a process has just recovered.
func summarizeInspections(w *v1.Why) string {
	var instances []int
	for _, i := range w.Inspections {
		instances = append(instances, i.Instance)
	}
	slices.Sort(instances)
	return "the scheduler sees all instances as ready, but \"dewar why\" finds a current or recent problem in " + FormatInstances(instances)
}

// formatInspections shows what the hosts report. If one could not be inspected, it names the command
// to run there. above is the text that precedes the result.
func formatInspections(w *v1.Why, above string) string {
	var b strings.Builder
	shown, others := selectReports(w)
	for _, i := range shown {
		fmt.Fprintf(&b, "on %s, \"dewar why\" reports for instance %d:\n", text.Printable(i.Host), i.Instance)
		for _, line := range withoutRepeats(i.Explanation, above) {
			fmt.Fprintf(&b, "  %s\n", text.Printable(line))
		}
	}
	if len(others) > 0 {
		slices.Sort(others)
		fmt.Fprintf(&b, "for more reports from hosts, run \"dewar job why %s/%s\"\n", w.Job, FormatRanges(others))
	}
	all := slices.Concat(w.Inspections, w.OtherInspections)
	if w.HostsAsked > 0 && w.Size > 0 {
		fmt.Fprintf(&b, "asked %s about %d of %s\n", text.Count(w.HostsAsked, "host"), len(all), text.Count(w.Size, "instance"))
	}
	failed := slices.DeleteFunc(all, func(i v1.Inspection) bool { return i.Error == "" })
	if len(failed) == 0 {
		return b.String()
	}
	advice := fmt.Sprintf(`the host may know more: run "dewar why %s" on %s (%s)`, failed[0].Task, failed[0].Host, failed[0].Error)
	if len(failed) > 1 && w.HostsAsked > 0 {
		advice += "; no report for " + text.Count(len(failed)-1, "more instance")
	}
	return b.String() + text.Printable(advice) + "\n"
}

var (
	// checkStopHeadingRE matches the first line of a host's report on a run that a check has stopped. It
	// captures the task, the check, its error without the phase of the probe, and the stop.
	checkStopHeadingRE = regexp.MustCompile(`^(\S+ \S+: )(check \S+ is unhealthy): (?:\w+: )?(.*); (\S+ was stopped.*)$`)

	// outputRowRE matches the first line that a host's report quotes from a stream, and captures it without
	// its notes.
	outputRowRE = regexp.MustCompile(`^  std(?:err|out): +(.*?)(?:  \[[^]]*\])*$`)
)

// withoutRepeats returns the lines of a host's report, without the failure of a check and the single line of
// output that the text above has already. Hosts of any release send only text, so what is not recognized stays.
func withoutRepeats(report, above string) (kept []string) {
	lines := strings.Split(strings.TrimSuffix(report, "\n"), "\n")
	for i, line := range lines {
		if m := checkStopHeadingRE.FindStringSubmatch(line); m != nil && strings.Contains(above, m[2]) && strings.Contains(above, m[3]) {
			line = m[1] + m[4]
		}
		isContinued := i+1 < len(lines) && strings.HasPrefix(lines[i+1], "   ")
		if m := outputRowRE.FindStringSubmatch(line); m != nil && !isContinued && QuotesOutput(above, m[1]) {
			continue
		}
		kept = append(kept, line)
	}
	return kept
}

// selectReports returns the first problem of a listed instance and of a ready one, and the other
// instances with problems, which are often the same. Without a problem, it returns the longest
// report that has details.
func selectReports(w *v1.Why) (shown []v1.Inspection, others []int) {
	seen := map[bool]bool{} // by whether the instance is listed
	for _, i := range w.Inspections {
		listed := slices.ContainsFunc(w.Instances, func(l v1.WhyInstance) bool { return l.Instance == i.Instance })
		switch {
		case i.Error != "":
		case seen[listed]:
			others = append(others, i.Instance)
		default:
			seen[listed] = true
			shown = append(shown, i)
		}
	}
	if len(shown) > 0 {
		return shown, others
	}
	longest := 1
	for _, i := range w.OtherInspections {
		if lines := strings.Count(i.Explanation, "\n"); lines > longest {
			longest = lines
			shown = []v1.Inspection{i}
		}
	}
	return shown, nil
}
