package top

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/charmbracelet/x/ansi"

	"github.com/dewarhq/dewar/internal/sorting"
	"github.com/dewarhq/dewar/internal/text"
	"github.com/dewarhq/dewar/taskdir/usage"
	"github.com/dewarhq/dewar/view/format"
)

// Task is one task and its resource usage.
type Task struct {
	ID   string
	Note string      // shown after the numbers
	Rows []usage.Row // the task's total first; empty if usage is unknown
	Disk *usage.Disk
}

// SortKey is the column by which lines are sorted, the largest value first.
type SortKey string

const (
	ByCPU    SortKey = "cpu"
	ByMemory SortKey = "memory"
	ByPids   SortKey = "pids"
	ByIO     SortKey = "io"
)

// SortKeys lists all columns by which lines can be sorted.
var SortKeys = []SortKey{ByCPU, ByMemory, ByPids, ByIO}

func (k SortKey) value(f usage.Stats) float64 {
	switch k {
	case ByMemory:
		return float64(f.Memory)
	case ByPids:
		return float64(f.Pids)
	case ByIO:
		return f.Read + f.Write
	}
	return f.CPU
}

// Sort returns a copy of tasks with the tasks, and the processes within each, stably sorted.
func Sort(tasks []Task, by SortKey) []Task {
	tasks = slices.Clone(tasks)
	total := func(t Task) float64 {
		if len(t.Rows) == 0 {
			return -2
		}
		return by.value(t.Rows[0].Stats)
	}
	sorting.Stable(tasks, func(a, b Task) int { return cmp.Compare(total(b), total(a)) })
	for i := range tasks {
		if len(tasks[i].Rows) > 1 {
			tasks[i].Rows = slices.Clone(tasks[i].Rows)
			sorting.Stable(tasks[i].Rows[1:], func(a, b usage.Row) int { return cmp.Compare(by.value(b.Stats), by.value(a.Stats)) })
		}
	}
	return tasks
}

// header names the columns. HELD% is the throttling by cpu_hard. MEM and IO are pressures, like PSI-CPU.
// NOCACHE is the memory without reclaimable cache. FILES is for the PID that is closest to its limit.
var header = []string{"TASK", "CPU%", "HELD%", "MEMORY", "LIMIT", "PEAK", "PIDS", "READ/s", "WRITE/s", "PSI-CPU", "MEM", "IO", "NOCACHE", "FILES", ""}

// buildTable returns the tasks as rows of cells, starting with the header.
func buildTable(tasks []Task, now time.Time) [][]string {
	rows := [][]string{header}
	for _, t := range tasks {
		if len(t.Rows) == 0 {
			rows = append(rows, append(append([]string{displayName(t.ID)}, make([]string, len(header)-2)...), t.Note))
		}
		for i, r := range t.Rows {
			title, note := "  "+displayName(r.Process), formatGrowth(r.Stats)
			if i == 0 {
				title, note = displayName(t.ID), t.formatNote(now)
			}
			rows = append(rows, rowCells(title, r.Stats, note))
		}
	}
	return rows
}

func rowCells(title string, f usage.Stats, note string) []string {
	return []string{
		title, formatPercent(f.CPU), formatPercent(f.Throttled), formatSize(f.Memory), formatSize(f.MemoryLimit), formatSize(f.MemoryPeak),
		formatPids(f), formatRate(f.Read), formatRate(f.Write), formatPercent(f.PressureCPU), formatPercent(f.PressureMemory), formatPercent(f.PressureIO),
		formatSize(f.Unreclaimable), formatFiles(f), note,
	}
}

// formatNote returns the text shown after a task's numbers.
func (t Task) formatNote(now time.Time) string {
	var parts []string
	if t.Note != "" {
		parts = append(parts, text.Printable(t.Note))
	}
	if growth := formatGrowth(t.Rows[0].Stats); growth != "" {
		parts = append(parts, growth)
	}
	if d := t.Disk; d != nil {
		text := "disk " + formatSize(d.Used)
		if d.Limit > 0 {
			text += "/" + formatSize(d.Limit)
		}
		parts = append(parts, text+", "+format.Duration(now.Sub(d.At))+" old")
	}
	return strings.Join(parts, "; ")
}

// formatGrowth describes growing memory, and when it would reach its limit if that is within a day.
func formatGrowth(s usage.Stats) string {
	if s.Growth <= 0 {
		return ""
	}
	note := "memory +" + formatSize(int64(60*s.Growth)) + "/min"
	if seconds := float64(s.MemoryLimit-s.Unreclaimable) / s.Growth; seconds > 0 && seconds < (24*time.Hour).Seconds() {
		note += ", full in " + format.Duration(time.Duration(seconds)*time.Second) + " at this rate"
	}
	return note
}

const maxNameWidth = 32 // columns

func displayName(s string) string { return ansi.Truncate(text.Printable(s), maxNameWidth, "…") }

// optionalColumns are the columns that are dropped, in this order, when the window is too
// narrow.
var optionalColumns = []string{"IO", "MEM", "PSI-CPU", "HELD%", "PEAK", "FILES", "NOCACHE", "LIMIT", "WRITE/s", "READ/s"}

// minNoteWidth is the width reserved for the last column.
const minNoteWidth = 8

// fitColumns drops optionalColumns until the rows fit in width, starting with columns that have
// no known values. It never drops the sort column.
func fitColumns(rows [][]string, width int, by SortKey) [][]string {
	for _, dropKnown := range []bool{false, true} {
		for _, title := range optionalColumns {
			if minTableWidth(rows) <= width {
				return rows
			}
			i := slices.Index(rows[0], title)
			hasValue := func(row []string) bool { return row[i] != unknown && row[i] != "" }
			if i < 0 || by == ByIO && strings.HasSuffix(title, "/s") || !dropKnown && slices.ContainsFunc(rows[1:], hasValue) {
				continue
			}
			for k, row := range rows {
				rows[k] = slices.Delete(slices.Clone(row), i, i+1)
			}
		}
	}
	return rows
}

// minTableWidth returns the table's width with notes truncated to minNoteWidth.
func minTableWidth(rows [][]string) int {
	total := 0
	widths := columnWidths(rows)
	for i, w := range widths {
		if i == len(widths)-1 {
			w = min(w, minNoteWidth)
		}
		total += w + 2
	}
	return total - 2
}

func columnWidths(rows [][]string) []int {
	widths := make([]int, len(rows[0]))
	for _, row := range rows {
		for i, cell := range row {
			widths[i] = max(widths[i], ansi.StringWidth(cell))
		}
	}
	return widths
}

// alignRows formats rows as lines. The first and last columns are left-aligned, the others
// right-aligned.
func alignRows(rows [][]string) []string {
	widths := columnWidths(rows)
	lines := make([]string, 0, len(rows))
	for _, row := range rows {
		var b strings.Builder
		for i, cell := range row {
			padding := strings.Repeat(" ", widths[i]-ansi.StringWidth(cell))
			switch i {
			case 0:
				b.WriteString(cell + padding)
			case len(row) - 1:
				b.WriteString("  " + cell)
			default:
				b.WriteString("  " + padding + cell)
			}
		}
		lines = append(lines, strings.TrimRight(b.String(), " "))
	}
	return lines
}

// Text returns the tasks as plain text.
func Text(tasks []Task, by SortKey, now time.Time) string {
	return strings.Join(alignRows(buildTable(Sort(tasks, by), now)), "\n") + "\n"
}
