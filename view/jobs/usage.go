package jobs

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"

	"github.com/dewarhq/dewar/internal/sorting"
	"github.com/dewarhq/dewar/internal/text"
	v1 "github.com/dewarhq/dewar/scheduler/api/v1"
	"github.com/dewarhq/dewar/view/format"
)

// UsageHeader names the cells of UsageCells.
var UsageHeader = []string{"CPU", "MEMORY", "DISK"}

// UsageCells formats the usage of CPU, memory and disk against their limits.
func UsageCells(u *v1.TaskUsage) []string {
	return []string{
		againstLimit(u.Used.CPU, u.Limits.CPU, func(cores float64) string { return fmt.Sprintf("%.2f", cores) }),
		againstLimit(u.Used.RAM, u.Limits.RAM, format.Size),
		againstLimit(u.Used.Disk, u.Limits.Disk, format.Size),
	}
}

func againstLimit[T int64 | float64](used, limit *T, formatAmount func(T) string) string {
	switch {
	case used == nil:
		return "-"
	case limit == nil || *limit <= 0:
		return formatAmount(*used)
	}
	return fmt.Sprintf("%s / %s (%.0f%%)", formatAmount(*used), formatAmount(*limit), 100*float64(*used)/float64(*limit))
}

// UsageSortKeys are the columns by which SortUsage can sort.
var UsageSortKeys = []string{"cpu", "memory", "disk", "restarts", "name"}

// SortUsage sorts tasks by a column, the largest value first. Equal ones keep their order, which
// the scheduler has sorted by name.
func SortUsage(tasks []v1.TaskUsage, column string) {
	sorting.Stable(tasks, func(a, b v1.TaskUsage) int {
		switch column {
		case "cpu":
			return compareKnown(b.Used.CPU, a.Used.CPU)
		case "memory":
			return compareKnown(b.Used.RAM, a.Used.RAM)
		case "disk":
			return compareKnown(b.Used.Disk, a.Used.Disk)
		case "restarts":
			return compareKnown(b.Restarts, a.Restarts)
		}
		return 0
	})
}

// compareKnown compares amounts, of which an unknown one is the smallest.
func compareKnown[T int | int64 | float64](a, b *T) int {
	unknown := T(-1)
	return cmp.Compare(*cmp.Or(a, &unknown), *cmp.Or(b, &unknown))
}

// InstanceUsage returns a table with a row for each task, sorted by a column.
func InstanceUsage(tasks []v1.TaskUsage, sortBy string) string {
	tasks = slices.Clone(tasks)
	SortUsage(tasks, sortBy)
	table := format.Table{slices.Concat([]string{"INSTANCE", "HOST"}, UsageHeader, []string{"RESTARTS", ""})}
	for _, u := range tasks {
		table = append(table, slices.Concat([]string{fmt.Sprint(u.Job, "/", u.Instance), u.Host}, UsageCells(&u), []string{formatRestarts(u.Restarts), u.Error}))
	}
	return withVolumes(table, tasks).String()
}

// withVolumes adds a column with the volumes of tasks before the last one, unless they have none.
func withVolumes(table format.Table, tasks []v1.TaskUsage) format.Table {
	if !slices.ContainsFunc(tasks, func(u v1.TaskUsage) bool { return u.Volumes != nil }) {
		return table
	}
	column := len(table[0]) - 1
	table[0] = slices.Insert(table[0], column, "VOLUMES")
	for i, u := range tasks {
		var parts []string
		for _, v := range *cmp.Or(u.Volumes, &[]v1.Volume{}) {
			part := v.Name + " " + againstLimit(v.Used, &v.Size, format.Size)
			if v.Free != nil {
				part += ", " + format.Size(*v.Free) + " free"
			}
			parts = append(parts, part)
		}
		table[i+1] = slices.Insert(table[i+1], column, orDash(strings.Join(parts, "; ")))
	}
	return table
}

// fullestVolumes returns, for each storage entry, the volume of either list with the least free space.
func fullestVolumes(a, b *[]v1.Volume) *[]v1.Volume {
	if a == nil || b == nil {
		return cmp.Or(a, b)
	}
	all, unknown := slices.Concat(*a, *b), new(int64(math.MaxInt64))
	sorting.Stable(all, func(a, b v1.Volume) int {
		return cmp.Or(cmp.Compare(a.Name, b.Name), cmp.Compare(*cmp.Or(a.Free, unknown), *cmp.Or(b.Free, unknown)))
	})
	return new(slices.CompactFunc(all, func(a, b v1.Volume) bool { return a.Name == b.Name }))
}

// JobUsage returns a table with the totals of each job, sorted by a column. tasks must be sorted by
// job. A task that was not measured counts toward neither the usage nor the limits. Of its volumes, the
// fullest are shown.
func JobUsage(tasks []v1.TaskUsage, sortBy string) string {
	var totals []v1.TaskUsage
	running, unmeasured := map[string]int{}, map[string]int{}
	for _, u := range tasks {
		if running[u.Job] == 0 {
			totals = append(totals, v1.TaskUsage{Job: u.Job})
		}
		running[u.Job]++
		if u.Used == (v1.Resources{}) {
			unmeasured[u.Job]++
		}
		total := &totals[len(totals)-1]
		addMeasured(&total.Used.CPU, &total.Limits.CPU, u.Used.CPU, u.Limits.CPU)
		addMeasured(&total.Used.RAM, &total.Limits.RAM, u.Used.RAM, u.Limits.RAM)
		addMeasured(&total.Used.Disk, &total.Limits.Disk, u.Used.Disk, u.Limits.Disk)
		addKnown(&total.Restarts, u.Restarts)
		total.Volumes = fullestVolumes(total.Volumes, u.Volumes)
	}
	SortUsage(totals, sortBy)
	table := format.Table{slices.Concat([]string{"JOB", "TASKS"}, UsageHeader, []string{"RESTARTS", ""})}
	for _, u := range totals {
		note := ""
		if n := unmeasured[u.Job]; n > 0 {
			note = text.Count(n, "task") + " not measured"
		}
		table = append(table, slices.Concat([]string{u.Job, strconv.Itoa(running[u.Job])}, UsageCells(&u), []string{formatRestarts(u.Restarts), note}))
	}
	return withVolumes(table, totals).String()
}

func addMeasured[T int64 | float64](totalUsed, totalLimit **T, used, limit *T) {
	if used != nil {
		addKnown(totalUsed, used)
		addKnown(totalLimit, limit)
	}
}

func addKnown[T int | int64 | float64](total **T, amount *T) {
	if amount != nil {
		*total = new(*cmp.Or(*total, new(T)) + *amount)
	}
}

func formatRestarts(n *int) string {
	if n == nil {
		return "-"
	}
	return strconv.Itoa(*n)
}

// UsageProblems returns a line for each of the first hosts whose tasks or volumes were not measured.
func UsageProblems(what string, problems []v1.UsageProblem) (lines []string) {
	const maxHosts = 5
	for _, p := range problems[:min(len(problems), maxHosts)] {
		lines = append(lines, fmt.Sprintf("cannot measure the %s on %s: %s", what, p.Host, p.Error))
	}
	if more := len(problems) - maxHosts; more > 0 {
		lines = append(lines, "and on "+text.Count(more, "more host"))
	}
	return lines
}
