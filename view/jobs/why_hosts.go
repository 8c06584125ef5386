package jobs

import (
	"fmt"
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
		for _, line := range withoutRepeats(i, above) {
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

// withoutRepeats returns the lines of a host's report, without what the text above has already.
func withoutRepeats(inspection v1.Inspection, above string) (kept []string) {
	for n, line := range strings.Split(strings.TrimSuffix(inspection.Explanation, "\n"), "\n") {
		i := slices.IndexFunc(inspection.Repeats, func(r v1.Repeat) bool { return r.Line == n && isRepeated(r, above) })
		switch {
		case i < 0:
			kept = append(kept, line)
		case inspection.Repeats[i].Rest != "":
			kept = append(kept, inspection.Repeats[i].Rest)
		}
	}
	return kept
}

// isRepeated reports whether the text above has all the facts of r.
func isRepeated(r v1.Repeat, above string) bool {
	for _, phrase := range r.Phrases {
		if !strings.Contains(above, phrase) {
			return false
		}
	}
	return r.Output == "" || QuotesOutput(above, r.Output)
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
