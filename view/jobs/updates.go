package jobs

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/dewarhq/dewar/internal/text"
	v1 "github.com/dewarhq/dewar/scheduler/api/v1"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/task/logscan"
	"github.com/dewarhq/dewar/view/format"
)

// UpdateProgress returns the progress of an update.
func UpdateProgress(u *v1.Update) Progress {
	p := Progress{Reached: u.Done, Wanted: u.Touched, Summary: u.Status}
	if u.Failed > 0 {
		p.Summary += fmt.Sprintf(", %d failed", u.Failed)
	}
	if len(u.Skipped) > 0 {
		p.Wanted -= len(u.Skipped)
		p.Summary += fmt.Sprintf(", skipped %s %s", instanceNoun(u.Skipped), FormatRanges(u.Skipped))
	}
	return p
}

// DescribeWatch explains why a healthy update takes its time. It returns "" unless the update is rolling
// forward and watches new tasks.
func DescribeWatch(u *v1.Update) string {
	if u.Status != v1.UpdateRollingForward || u.Watch == 0 || u.Touched <= u.Removed {
		return ""
	}
	watch := time.Duration(u.Watch * float64(time.Second)).Round(time.Millisecond)
	return fmt.Sprintf("each updated instance of %s must stay ready for %s (watch)", u.Job, task.Duration(watch))
}

// Update describes an update with its history. waiting is the CapacityCause of its job, or "".
func Update(u *v1.Update, waiting string) string {
	var b strings.Builder
	fmt.Fprintf(&b, "update of %s to revision %d  %s\n", u.Job, u.Revision, u.Status)
	b.WriteString(describeUpdateCounts(u) + "\n")
	if waiting != "" {
		fmt.Fprintf(&b, "%s\n", text.Printable(waiting))
	}
	if len(u.Skipped) > 0 {
		fmt.Fprintf(&b, "%s\n", Skipped(u))
	}
	if len(u.UnhealthyCanaries) > 0 {
		fmt.Fprintf(&b, "%s\n", UnhealthyCanaries(u))
	}
	var steps format.Table
	for _, s := range u.Steps {
		message := StepMessage(s.By, s.Message)
		if s.By != "" {
			message = strings.TrimSuffix("by "+s.By+": "+message, ": ")
		}
		steps = append(steps, []string{"  " + s.At.Local().Format(time.DateTime), s.Status, message})
	}
	b.WriteString(steps.String())
	for _, f := range u.Failures {
		location := f.Task
		if f.Host != "" {
			location += " on " + f.Host
		}
		fmt.Fprintf(&b, "instance %d failed at %s\n  %s\n  task %s\n", f.Instance, f.At.Local().Format(time.DateTime), Message(f.Message), text.Printable(location))
		if f.Host != "" { // otherwise the task was never placed, or has expired
			fmt.Fprintf(&b, "  for its log, run \"dewar job logs %s\"\n", text.Printable(text.ShellQuote(f.Task)))
		}
		for line := range strings.Lines(f.Stderr) {
			fmt.Fprintf(&b, "  | %s\n", logscan.Quote(strings.TrimSuffix(line, "\n")))
		}
	}
	return b.String()
}

// RollbackConflict explains that a job cannot be deployed during its rollback, which has the given status.
func RollbackConflict(key, status string) string {
	const message = `a rollback of %s is in progress (%s); see "dewar update status %[1]s"; to deploy now, first run "dewar update abort %[1]s", ` +
		"which leaves each instance with the revision that it has, even the failed one"
	return fmt.Sprintf(message, key, status)
}

// Skipped names the instances that an update has skipped.
func Skipped(u *v1.Update) string {
	var parts []string
	describe := func(instances []int, cause string) {
		if len(instances) > 0 {
			parts = append(parts, fmt.Sprintf("skipped %s %s: %s", instanceNoun(instances), FormatRanges(instances), cause))
		}
	}
	stranded := slices.DeleteFunc(slices.Clone(u.Skipped), func(i int) bool { return slices.Contains(u.Unplaced, i) })
	describe(u.Unplaced, "no host fits")
	describe(stranded, "the volume has vanished or its host is drained or away")
	return strings.Join(parts, "; ") + ", so only the next task gets the target revision"
}

// UnhealthyCanaries names the canaries that keep an update from being resumed, and the commands
// that end the wait.
func UnhealthyCanaries(u *v1.Update) string {
	numbers := make([]string, len(u.UnhealthyCanaries))
	for i, instance := range u.UnhealthyCanaries {
		numbers[i] = strconv.Itoa(instance)
	}
	return fmt.Sprintf(`unhealthy canaries: %s; run "dewar job rollback %s" or "dewar job promote --force %[2]s"`, strings.Join(numbers, ", "), u.Job)
}

// describeUpdateCounts reports how many instances an update has changed or rolled back.
func describeUpdateCounts(u *v1.Update) string {
	rolledBack := slices.ContainsFunc(u.Steps, func(s v1.UpdateStep) bool { return s.Status == v1.UpdateRollingBack })
	if u.Status == v1.UpdateRolledBack && u.Failed+len(u.Skipped) == 0 {
		return fmt.Sprintf("all instances were rolled back; the update had reached %d of %d", u.Done, u.Touched)
	}
	doneLabel, activeLabel := "updated", "in progress"
	if rolledBack {
		doneLabel = "rolled back"
	}
	if u.Over {
		activeLabel = "unfinished"
	}
	return fmt.Sprintf("%s: %d %s, %d %s, %d failed", text.Count(u.Touched, "instance"), u.Done, doneLabel, u.Flight, activeLabel, u.Failed)
}

// Updates returns a line for each update. waiting has the CapacityCause of each job, by key.
func Updates(updates []v1.Update, waiting map[string]string, now time.Time) string {
	rows := format.Table{{"JOB", "REVISION", "STATUS", "INSTANCES", "BEGUN", "BY", ""}}
	for _, u := range updates {
		first, last := u.Steps[0], u.Steps[len(u.Steps)-1]
		note := StepMessage(last.By, last.Message)
		if cause := waiting[u.Job]; cause != "" && !u.Over {
			note = strings.TrimSuffix(cause+"; "+note, "; ")
		}
		rows = append(rows, []string{
			u.Job, strconv.Itoa(u.Revision), u.Status, fmt.Sprintf("%d of %d", u.Done, u.Touched),
			format.Duration(now.Sub(first.At)) + " ago", orDash(first.By), note,
		})
	}
	return rows.String()
}
