package schedutil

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
func (runs TaskRuns) findRun(l v1.LogLine) taskview.RunOverview {
	i := slices.IndexFunc(runs[l.Process], func(r taskview.RunOverview) bool { return r.Run == l.Run })
	if i < 0 {
		return taskview.RunOverview{}
	}
	return runs[l.Process][i]
}

// filterStreams returns the lines that a function selects from each group with the same key, in their original
// order.
func filterStreams[K comparable](lines []v1.LogLine, keyOf func(v1.LogLine) K, selectFrom func([]v1.LogLine) (indexes []int)) (selected []v1.LogLine) {
	streams := make(map[K][]v1.LogLine)
	positions := make(map[K][]int) // in lines, of those in streams
	for i, l := range lines {
		key := keyOf(l)
		streams[key] = append(streams[key], l)
		positions[key] = append(positions[key], i)
	}
	isSelected := make([]bool, len(lines))
	for key, stream := range streams {
		for _, i := range selectFrom(stream) {
			isSelected[positions[key][i]] = true
		}
	}
	for i, l := range lines {
		if isSelected[i] {
			selected = append(selected, l)
		}
	}
	return selected
}

// withoutShutdown returns the lines that logscan.BeforeShutdown keeps in each log.
func (runs TaskRuns) withoutShutdown(lines []v1.LogLine) []v1.LogLine {
	type logID struct {
		process, stream string
		run             int
	}
	logOf := func(l v1.LogLine) logID { return logID{process: l.Process, stream: l.Stream, run: l.Run} }
	return filterStreams(lines, logOf, func(log []v1.LogLine) (indexes []int) {
		stop := runs.findRun(log[0]).StopSignal
		isAfterStop := func(i int) bool { return !stop.IsZero() && log[i].Time.After(stop) }
		for i := range logscan.BeforeShutdown(textsOf(log), isAfterStop) {
			indexes = append(indexes, i)
		}
		return indexes
	})
}

// selectOwnLines returns the lines that explain the failure of one process: those of its last failed run,
// or else of its last run.
func (runs TaskRuns) selectOwnLines(lines []v1.LogLine) []v1.LogLine {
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

	streamOf := func(l v1.LogLine) string { return l.Stream }
	n := failureLogLines
	if slices.ContainsFunc(lines, func(l v1.LogLine) bool { return l.Stream != lines[0].Stream }) {
		n /= 2
	}
	return foldRepeats(filterStreams(lines, streamOf, func(stream []v1.LogLine) []int {
		return selectFromStream(stream, n, hasExitedByItself)
	}))
}

// selectFromStream returns the indexes of the logscan.Excerpt of about n lines, and of the errors that it may
// lack: the one before the shutdown of a run that has exited by itself, and otherwise the first and the last.
func selectFromStream(lines []v1.LogLine, n int, hasExitedByItself bool) (indexes []int) {
	texts := textsOf(lines)
	end := lines[len(lines)-1].Time
	isFinal := func(i int) bool { return end.Sub(lines[i].Time) <= logscan.FinalOutputWindow }
	if hasExitedByItself {
		if e, ok := logscan.FindFinalError(texts, isFinal); ok && e.First < len(lines)-n {
			indexes = []int{e.First, e.Last}
			n = linesAfterError
		}
	} else if found := logscan.FindErrors(texts); len(found) > 0 {
		indexes = slices.Concat(found[0], found[len(found)-1])
		n = linesAfterError
	}
	for _, i := range logscan.Excerpt(texts, n, isFinal) {
		if i >= 0 && strings.TrimSpace(texts[i]) != "" {
			indexes = append(indexes, i)
		}
	}
	return indexes
}

// selectLastLines returns the last lines of a task, each message once.
func (runs TaskRuns) selectLastLines(lines []v1.LogLine) []v1.LogLine {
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
		texts = append(texts, logscan.LastUpdate(text.StripEscapes(l.Line)))
	}
	return texts
}
