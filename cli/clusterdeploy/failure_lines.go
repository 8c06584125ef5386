package clusterdeploy

import (
	"slices"
	"strings"

	"github.com/dewarhq/dewar/internal/logscan"
	"github.com/dewarhq/dewar/internal/text"
	v1 "github.com/dewarhq/dewar/scheduler/api/v1"
	"github.com/dewarhq/dewar/supervisor/machine"
	"github.com/dewarhq/dewar/view/taskview"
)

// This file selects the lines that a failed deployment quotes, as "dewar why" does on a host. It performs no
// I/O. Without the task's runs, it cannot recognize a shutdown, but still finds the errors before one.

const (
	failureLogLines = 10 // quoted from a task, and from each of its suspects
	linesAfterError = 5  // instead of failureLogLines, if an error is quoted too
)

// findRun returns the run that has written a line, or the zero value.
func (runs taskRuns) findRun(l v1.LogLine) taskview.RunOverview {
	i := slices.IndexFunc(runs[l.Process], func(r taskview.RunOverview) bool { return r.Run == l.Run })
	if i < 0 {
		return taskview.RunOverview{}
	}
	return runs[l.Process][i]
}

// withoutShutdown omits what runs have written after their stop signal. It keeps the lines of a log that
// has no others, because a program may flush its buffered output only when it exits.
func (runs taskRuns) withoutShutdown(lines []v1.LogLine) (kept []v1.LogLine) {
	type log struct {
		process, stream string
		run             int
	}
	beginsBeforeStop := make(map[log]bool)
	for _, l := range lines {
		id := log{process: l.Process, stream: l.Stream, run: l.Run}
		stop := runs.findRun(l).StopSignal
		if stop.IsZero() || !l.Time.After(stop) {
			beginsBeforeStop[id] = true
		} else if beginsBeforeStop[id] {
			continue
		}
		kept = append(kept, l)
	}
	return kept
}

// selectOwnLines returns the lines that explain the failure of one process: those of its last failed run,
// or else of its last run.
func (runs taskRuns) selectOwnLines(lines []v1.LogLine) []v1.LogLine {
	last := lines[len(lines)-1]
	for _, l := range lines {
		if runs.findRun(l).State == machine.RunFailed {
			last = l
		}
	}
	run := runs.findRun(last)
	if run.State != "" { // otherwise an earlier run may be the one that has failed
		lines = slices.DeleteFunc(slices.Clone(lines), func(l v1.LogLine) bool { return l.Run != run.Run })
	}
	hasExitedByItself := run.State == machine.RunFailed && run.StopSignal.IsZero()
	lines = runs.withoutShutdown(lines)

	streams := make(map[string][]v1.LogLine)
	positions := make(map[string][]int) // in lines, of those in streams
	for i, l := range lines {
		streams[l.Stream] = append(streams[l.Stream], l)
		positions[l.Stream] = append(positions[l.Stream], i)
	}
	isSelected := make(map[int]bool)
	for name, stream := range streams {
		for _, i := range selectFromStream(stream, failureLogLines/len(streams), hasExitedByItself) {
			isSelected[positions[name][i]] = true
		}
	}
	var selected []v1.LogLine
	for i, l := range lines {
		if isSelected[i] {
			selected = append(selected, l)
		}
	}
	return foldRepeats(selected)
}

// selectFromStream returns the indexes of the logscan.Excerpt of about n lines. The last lines do not
// explain a run that has not exited by itself, so for that, it adds the first and the last error.
func selectFromStream(lines []v1.LogLine, n int, hasExitedByItself bool) (indexes []int) {
	texts := textsOf(lines)
	if found := logscan.FindErrors(texts); len(found) > 0 && !hasExitedByItself {
		indexes = slices.Concat(found[0], found[len(found)-1])
		n = linesAfterError
	}
	end := lines[len(lines)-1].Time
	isFinal := func(i int) bool { return end.Sub(lines[i].Time) <= logscan.FinalOutputWindow }
	for _, i := range logscan.Excerpt(texts, n, isFinal) {
		if i >= 0 && strings.TrimSpace(texts[i]) != "" {
			indexes = append(indexes, i)
		}
	}
	return indexes
}

// selectLastLines returns the last lines of a task, each message once.
func (runs taskRuns) selectLastLines(lines []v1.LogLine) []v1.LogLine {
	lines = foldRepeats(runs.withoutShutdown(lines))
	return lines[max(0, len(lines)-failureLogLines):]
}

func foldRepeats(lines []v1.LogLine) (folded []v1.LogLine) {
	for _, f := range logscan.FoldRepeats(textsOf(lines), logscan.DecodedKey) {
		folded = append(folded, lines[f.Index])
	}
	return folded
}

func textsOf(lines []v1.LogLine) (texts []string) {
	for _, l := range lines {
		texts = append(texts, text.StripEscapes(l.Line))
	}
	return texts
}
