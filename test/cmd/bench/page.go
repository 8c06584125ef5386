package main

import (
	"fmt"
	"math"
	"os"
	"slices"
	"strconv"
	"strings"
)

// updateDocument replaces the generated tables of a Markdown file.
func (r *Report) updateDocument(file string) error {
	content, err := os.ReadFile(file)
	if err != nil {
		return err
	}
	page, err := r.fillTables(string(content))
	if err != nil {
		return fmt.Errorf("update %s: %w", file, err)
	}
	return os.WriteFile(file, []byte(page), 0o644)
}

// fillTables replaces what page has between the markers of each table.
func (r *Report) fillTables(page string) (string, error) {
	const end = "<!-- end -->\n"
	tables := map[string][][]string{
		"cluster": r.clusterTable(),
		"floor":   r.floorTable(),
		"growth":  r.growthTable(),
		"old":     r.oldTasksTable(),
		"tasks":   r.tasksTable(),
		"traffic": r.trafficTable(),
	}
	for name, lines := range tables {
		start := "<!-- make bench: " + name + " -->\n"
		before, rest, _ := strings.Cut(page, start)
		_, after, found := strings.Cut(rest, end)
		if !found {
			return "", fmt.Errorf("missing marker %q or %q", start, end)
		}
		table := ""
		for i, cells := range lines {
			table += "| " + strings.Join(cells, " | ") + " |\n"
			if i == 0 {
				table += strings.Repeat("|---", len(cells)) + "|\n"
			}
		}
		if name == "cluster" {
			table += r.mesosCaption()
		}
		page = before + start + "\n" + table + "\n" + end + after
	}
	return page, nil
}

// cell returns a row's median with its unit, or "" if it was not measured.
func (r *Report) cell(work, by string) string {
	i := slices.IndexFunc(r.Rows, func(row Row) bool { return row.Work == work && row.By == by })
	if i < 0 {
		return ""
	}
	if r.Rows[i].Unit == "%" {
		return formatMedian(r.Rows[i].Values) + "%"
	}
	return formatMedian(r.Rows[i].Values) + " " + r.Rows[i].Unit
}

// formatMedian formats the median of samples with two significant digits, or with one if their
// interquartile range reaches that digit. A single sample is a count, and keeps its digits.
func formatMedian(samples []float64) string {
	median := quantile(samples, 0.5)
	if median <= 0 || len(samples) == 1 {
		return formatNumber(median)
	}
	exponent := int(math.Floor(math.Log10(median)))
	if spread := quantile(samples, 0.75) - quantile(samples, 0.25); spread < math.Pow10(exponent) {
		exponent--
	}
	step := math.Pow10(exponent)
	return strconv.FormatFloat(math.Round(median/step)*step, 'f', max(0, -exponent), 64)
}

// version returns the version of Dewar in the first row of a measurement whose name starts with by.
func (r *Report) version(work, by string) string {
	for _, row := range r.rowsOf(work) {
		if strings.HasPrefix(row.By, by) {
			return row.Version
		}
	}
	return ""
}

// clusterTable has a column for each system that was measured.
func (r *Report) clusterTable() [][]string {
	version := func(column string) string { return r.version(clusters, clusterMetrics[0].of(column)) }
	metrics := slices.DeleteFunc(slices.Clone(clusterMetrics[:]), func(m clusterMetric) bool {
		return m.mesosOnly && r.cell(clusters, m.of(mesosColumn)) == ""
	})
	lines := [][]string{{""}}
	for _, m := range metrics {
		lines = append(lines, []string{m.name})
	}
	for _, column := range []struct{ name, title string }{
		{nomadColumn, nomadColumn},
		{mesosColumn, "Dewar " + version(mesosColumn) + " on Mesos"},
		{localColumn, "`" + localColumn + "` " + version(localColumn)},
	} {
		if r.cell(clusters, clusterMetrics[0].of(column.name)) == "" {
			continue
		}
		lines[0] = append(lines[0], column.title)
		for i, m := range metrics {
			lines[i+1] = append(lines[i+1], r.cell(clusters, m.of(column.name)))
		}
	}
	return lines
}

// mesosCaption returns a paragraph that names the build of Mesos, or "" if none was measured.
func (r *Report) mesosCaption() string {
	for _, row := range r.rowsOf(clusters) {
		if row.Mesos != "" {
			return "\nBuild of Mesos: " + row.Mesos + ".\n"
		}
	}
	return ""
}

func (r *Report) floorTable() [][]string {
	lines := [][]string{{"", "Dewar " + r.version(firstExec, cgroupRow), "Floor", "Program"}}
	for _, l := range []struct{ title, work, dewar, floor string }{
		{"Start a task's first process", firstExec, cgroupRow, "bash"},
		{"The same, until the task has finished", firstExec, cgroupRow + untilExit, "bash" + untilExit},
		{"Run `true` in a container", runContainer, cgroupRow, runcRow},
		{"100 processes in sequence", inSequence, cgroupRow, "bash"},
		{"50 processes in parallel", inParallel, cgroupRow, "bash"},
		{"1,000 HTTP checks per second, of a core", thousandChecks, dewarRow, bareCalls},
		{"Print 2 million log lines", printLogs, dewarRow, catRow},
		{"Search them", searchLogs, dewarRow, grepRow},
	} {
		program := strings.TrimSuffix(l.floor, untilExit)
		lines = append(lines, []string{l.title, r.cell(l.work, l.dewar), r.cell(l.work, l.floor), program})
	}
	return lines
}

func (r *Report) tasksTable() [][]string {
	return [][]string{
		{"With 1,000 tasks", "Dewar " + r.version(listTasks, dewarRow)},
		{"`dewar status` of finished tasks", r.cell(listTasks, dewarRow)},
		{"The same with an empty cache", r.cell(listTasks, firstListRow)},
		{"CPU time to scrape the metrics of active tasks", r.cell(scrapeTasks, dewarRow)},
	}
}

func (r *Report) oldTasksTable() [][]string {
	return [][]string{
		{"CPU time of `dewar status` for 100 services", "Dewar " + r.version(listOldTasks, dewarRow)},
		{"Journals just compacted", r.cell(listOldTasks, compactedRow)},
		{"Journals spread evenly between two compactions", r.cell(listOldTasks, dewarRow)},
	}
}

func (r *Report) growthTable() [][]string {
	lines := [][]string{{"Memory to supervise", "1 process", "10", "50"}}
	programs := []string{dewarRow}
	for _, p := range allPeers {
		programs = append(programs, p.name)
	}
	for _, by := range programs {
		name := by
		if by == dewarRow {
			name = "Dewar " + r.version(memoryOf1, by)
		}
		lines = append(lines, []string{name, r.cell(memoryOf1, by), r.cell(memoryOf10, by), r.cell(memoryOf50, by)})
	}
	return lines
}
