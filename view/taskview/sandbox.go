package taskview

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/dewarhq/dewar/sandbox"
	"github.com/dewarhq/dewar/supervisor/machine"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/taskdir"
	"github.com/dewarhq/dewar/view/format"
)

// FormatLimits lists the limits that are set, as in "ram=128MB pids=100".
func FormatLimits(r task.Resources) string {
	var parts []string
	add := func(name, value string, set bool) {
		if set {
			parts = append(parts, name+"="+value)
		}
	}
	number := func(n float64) string { return strconv.FormatFloat(n, 'f', -1, 64) }
	add("cpu", number(r.CPU), r.CPU > 0)
	add("cpu_hard", number(r.CPUHard), r.CPUHard > 0)
	add("cpu_hard", "true", r.CPUHard == task.HardAsCPU)
	add("ram", r.RAM.String(), r.RAM > 0)
	add("ram_soft", r.RAMSoft.String(), r.RAMSoft > 0)
	add("swap", r.Swap.String(), r.Swap > 0)
	add("pids", strconv.Itoa(r.Pids), r.Pids > 0)
	if io := r.IO; io != nil {
		add("io.weight", strconv.Itoa(io.Weight), io.Weight > 0)
		add("io.read", io.Read.String(), io.Read > 0)
		add("io.write", io.Write.String(), io.Write > 0)
	}
	add("cpuset", r.CPUSet, r.CPUSet != "")
	add("disk", r.Disk.String(), r.Disk > 0)
	return strings.Join(parts, " ")
}

// describeResized lists the limits that were changed at run time, with one entry for the task
// and one for each affected process.
func describeResized(limits map[string]task.Resources) []string {
	var notes []string
	for _, process := range slices.Sorted(maps.Keys(limits)) {
		subject := "process " + process
		if process == "" {
			subject = "the task"
		}
		notes = append(notes, subject+": "+FormatLimits(limits[process]))
	}
	return notes
}

// describeUnapplied lists the settings that do not take effect, including defaults.
func describeUnapplied(g *sandbox.Cgroups) []string {
	var notes []string
	if g != nil {
		for _, u := range g.Unapplied {
			notes = append(notes, u.String())
		}
	}
	return notes
}

// EnvironmentNotes returns notes on the task's environment that may explain its state, such as
// limits that are not enforced or were changed.
func EnvironmentNotes(v *taskdir.View) []string {
	var notes []string
	if g := v.Cgroups; g != nil && !g.Used() && !v.Finished() {
		notes = append(notes, "no cgroups, so limits are not enforced: "+g.Reason)
	}
	for _, u := range describeUnapplied(v.Cgroups) {
		notes = append(notes, "not applied: "+u)
	}
	for _, r := range describeResized(v.State.Resized) {
		notes = append(notes, "limits were changed for "+r)
	}
	if warning := unlinkedFilesWarning(v.Disk); warning != "" && !v.Finished() {
		notes = append(notes, warning)
	}
	if v.Announced != nil && *v.Announced == "" {
		notes = append(notes, "not announced in ZooKeeper: "+unannouncedReason)
	}
	return notes
}

// sandboxRows returns the rows about the task's environment.
func (s Status) sandboxRows(now machine.Instant) format.Table {
	var rows format.Table
	if p := s.Paused; p != nil {
		rows = append(rows, []string{"paused", fmt.Sprintf("by %s, %s ago", p.By, format.Duration(time.Duration(now.Wall-p.At.Wall)))})
	}
	switch g := s.Cgroups; {
	case g == nil:
	case g.Used():
		path := g.Location.Unified
		if path == "" {
			path = g.Location.V1["memory"]
		}
		rows = append(rows, []string{"cgroups", strings.TrimSuffix(string(g.Location.Mode)+", "+path, ", ")})
	default:
		rows = append(rows, []string{"cgroups", "none, so limits are not enforced: " + g.Reason})
	}
	for _, r := range describeResized(s.Resized) {
		rows = append(rows, []string{"resized", r})
	}
	for _, u := range describeUnapplied(s.Cgroups) {
		rows = append(rows, []string{"not applied", u})
	}
	if d := s.Disk; d != nil {
		rows = append(rows, []string{"disk", describeDiskUsage(d, now)})
	}
	if warning := unlinkedFilesWarning(s.Disk); warning != "" {
		rows = append(rows, []string{"warning", warning})
	}
	return rows
}

// unlinkedFilesWarning returns a warning if only deleted files take the sandbox over its limit,
// and "" otherwise.
func unlinkedFilesWarning(d *sandbox.DiskUsage) string {
	if d == nil || d.Bytes <= d.Limit || d.Exceeds(d.Limit) || d.Unlinked == 0 {
		return ""
	}
	return fmt.Sprintf("deleted files that are still open use %s; with them the task is over its disk limit, which is not enforced for such files", format.Size(d.Unlinked))
}

// describeDiskUsage reports the size of the sandbox, and when and how it was measured.
func describeDiskUsage(d *sandbox.DiskUsage, now machine.Instant) string {
	description := fmt.Sprintf("%s of %s, ", format.Size(d.Bytes), format.Size(d.Limit))
	age := time.Unix(0, now.Wall).Sub(d.Finished)
	if d.Quota == nil {
		return description + "measured " + format.Duration(age) + " ago"
	}
	description += fmt.Sprintf("from project quota %d on %s", d.Quota.ID, d.Quota.Mount)
	if age >= time.Second { // the kernel does not report changes, so the supervisor polls the value
		description += ", " + format.Duration(age) + " ago"
	}
	return description
}

// DescribeOOM describes an OOM kill and the limit that was reached.
func DescribeOOM(o *machine.OOM) string {
	if o == nil {
		return ""
	}
	if o.Kills == 0 {
		return o.DescribeVictim()
	}
	return "out of memory (" + describeOOMLimit(o) + ")"
}

// describeOOMLimit describes the limit that caused an OOM kill: "process limit 32.0 MB, peak
// 32.0 MB".
func describeOOMLimit(o *machine.OOM) string {
	description := string(o.Limit) + " limit"
	if o.Limit == machine.LevelMachine {
		description = "host memory or a parent cgroup's limit"
	}
	if o.Bytes > 0 {
		description += " " + format.Size(o.Bytes)
	}
	if o.Peak > 0 {
		description += ", peak " + format.Size(o.Peak)
	}
	if o.Kills > 1 {
		description += fmt.Sprintf(", %d processes killed", o.Kills)
	}
	return description
}
