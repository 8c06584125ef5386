package jobs

import (
	"fmt"
	"slices"
	"strings"

	"github.com/dewarhq/dewar/internal/text"
	"github.com/dewarhq/dewar/scheduler/api/v1"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/view/format"
)

// Quotas returns a line for each role with the usage and limits, and its reservations if any role has some.
func Quotas(list []v1.Quota) string { return QuotasWith(list, formatQuotaSize) }

// QuotasWith is Quotas with a given format for sizes.
func QuotasWith(list []v1.Quota, formatSize func(bytes int64) string) string {
	rows := format.Table{{"ROLE", "CPUS", "MEMORY", "DISK", "GPUS"}}
	for _, q := range list {
		rows = append(rows, []string{
			text.Printable(q.Role),
			formatUsage(q.Taken.CPU, q.Limits.CPU, func(n float64) string { return fmt.Sprint(n) }),
			formatUsage(q.Taken.RAM, q.Limits.RAM, formatSize),
			formatUsage(q.Taken.Disk, q.Limits.Disk, formatSize),
			formatUsage(q.Taken.GPU, q.Limits.GPU, func(n int) string { return fmt.Sprint(n) }),
		})
	}
	addColumn := func(title string, value func(v1.Quota) v1.Capacity) {
		if !slices.ContainsFunc(list, func(q v1.Quota) bool { return value(q) != v1.Capacity{} }) {
			return
		}
		rows[0] = append(rows[0], title)
		for i, q := range list {
			rows[i+1] = append(rows[i+1], formatResources(value(q), formatSize))
		}
	}
	addColumn("RESERVED", func(q v1.Quota) v1.Capacity { return q.Reserved })
	addColumn("UNCOUNTED", func(q v1.Quota) v1.Capacity { return q.Uncounted })
	return rows.String()
}

// formatResources formats a capacity as one word, such as "cpu=0.5,ram=1GB,disk=0B".
func formatResources(c v1.Capacity, formatSize func(bytes int64) string) string {
	if c == (v1.Capacity{}) {
		return "-"
	}
	word := fmt.Sprintf("cpu=%v,ram=%s,disk=%s", c.CPU, formatSize(c.RAM), formatSize(c.Disk))
	if c.GPU > 0 {
		word += fmt.Sprint(",gpu=", c.GPU)
	}
	return word
}

// formatQuotaSize formats a size exactly if that takes at most four digits, and rounds it otherwise.
func formatQuotaSize(bytes int64) string {
	if exact := task.Size(bytes).String(); len(strings.TrimRight(exact, "KMGTB")) <= 4 {
		return exact
	}
	return strings.ReplaceAll(format.Size(bytes), " ", "")
}

func formatUsage[T any](used, limit *T, format func(T) string) string {
	switch {
	case used == nil && limit == nil:
		return "-"
	case used == nil:
		return format(*limit)
	case limit == nil:
		return format(*used)
	}
	return format(*used) + " of " + format(*limit)
}
