package jobs

import (
	"fmt"
	"slices"
	"strings"

	"github.com/dewarhq/dewar/internal/text"
	v1 "github.com/dewarhq/dewar/scheduler/api/v1"
	"github.com/dewarhq/dewar/task"
)

// Diff describes how a job file differs from the deployed job.
func Diff(d *v1.Diff) string {
	switch {
	case d.New:
		return fmt.Sprintf("job %s does not exist yet\n", d.Job)
	case len(d.Lines) == 0:
		return fmt.Sprintf("job %s is unchanged\n", d.Job)
	}
	return fmt.Sprintf("job %s differs\n%s", d.Job, Changes(d))
}

// Changes returns the indented lines of a difference.
func Changes(d *v1.Diff) string {
	if len(d.Lines) == 0 {
		return "  no visible changes\n"
	}
	var b strings.Builder
	for _, line := range d.Lines {
		field, script := ScriptLines(d.Scripts, line)
		if script == nil {
			fmt.Fprintf(&b, "  %s\n", text.Printable(text.EscapeJSON(ShortenTemplates(line))))
			continue
		}
		fmt.Fprintf(&b, "  %s:\n", text.Printable(field))
		for _, l := range script {
			fmt.Fprintf(&b, "    %s %s\n", l.Mark, text.Printable(ShortenTemplates(l.Text)))
		}
	}
	return b.String()
}

// DiffLine is a line that was removed ("-"), added ("+") or kept (" ").
type DiffLine struct{ Mark, Text string }

// ScriptLines expands a line of task.DiffJobs that is about one of the scripts. It returns nil for
// any other line.
func ScriptLines(scripts []v1.ScriptDiff, summary string) (field string, lines []DiffLine) {
	n := slices.IndexFunc(scripts, func(s v1.ScriptDiff) bool { return task.IsDifferenceIn(summary, s.Field) })
	if n < 0 {
		return "", nil
	}
	add := func(mark string, texts []string) {
		for _, t := range texts {
			lines = append(lines, DiffLine{mark, t})
		}
	}
	before, after := splitScripts(scripts[n].Old, scripts[n].New)
	for len(before)+len(after) > 0 {
		i, j := text.NextCommonLine(before, after, len(before)+len(after))
		add("-", before[:i])
		add("+", after[:j])
		if i == len(before) {
			break
		}
		add(" ", before[i:i+1])
		before, after = before[i+1:], after[j+1:]
	}
	return scripts[n].Field, lines
}

// splitScripts returns the lines of two scripts. A final newline counts only if one of them lacks it.
func splitScripts(a, b string) (linesA, linesB []string) {
	if strings.HasSuffix(a, "\n") && strings.HasSuffix(b, "\n") {
		a, b = a[:len(a)-1], b[:len(b)-1]
	}
	return strings.Split(a, "\n"), strings.Split(b, "\n")
}
