package aurora

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/dewarhq/dewar/internal/text"
	"github.com/dewarhq/dewar/scheduler/api/v1"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/view/format"
	"github.com/dewarhq/dewar/view/jobs"
)

// Scripts parse the text that aurora prints, so its labels, columns and number formats are fixed.
// That is why it is not shared with the dewar command, whose text changes.

// formatJobStatus returns what job status prints for one job.
func formatJobStatus(j *v1.JobStatus, now time.Time) string {
	var b strings.Builder
	kind := "job"
	if j.Service {
		kind = "service"
	}
	fmt.Fprintf(&b, "%s %s  %d instances, %s\n", kind, j.Key, j.Instances, jobs.FormatCounts(j.Tasks))
	fmt.Fprintf(&b, "revision   %d, first created %s ago\n", j.Revision, format.Duration(now.Sub(j.Created)))
	for _, field := range [][2]string{
		{"contact", j.Contact}, {"schedule", formatSchedule(j)}, {"uptime", formatJobUptime(j.SLA)}, {"under way", formatRollout(j)},
	} {
		if field[1] != "" {
			fmt.Fprintf(&b, "%-9s  %s\n", field[0], text.Printable(field[1]))
		}
	}
	rows := format.Table{{"INSTANCE", "STATE", "FOR", "HOST", "PORTS", ""}}
	addTask := func(t *v1.Task, note string) {
		rows = append(rows, []string{strconv.Itoa(t.Instance), t.Status, format.Duration(now.Sub(t.Since)), cmp.Or(t.Host, "-"), jobs.Ports(t.Ports), note})
	}
	for _, i := range j.Each {
		if i.Older != nil {
			addTask(i.Older, cmp.Or(i.Older.Message, "runs until its replacement is healthy"))
		}
		if i.Task != nil {
			addTask(i.Task, i.Task.Message)
		} else {
			rows = append(rows, []string{strconv.Itoa(i.Instance), strings.ToUpper(i.Wanted), "", "", "", ""})
		}
	}
	return b.String() + "\n" + rows.String()
}

func formatSchedule(j *v1.JobStatus) string {
	if j.CronHeld != "" {
		return fmt.Sprintf("%s, but it is %s: dewar cron resume", j.Cron, j.CronHeld)
	}
	if j.NextRun.IsZero() {
		return j.Due
	}
	return j.Cron + ", next at " + j.NextRun.Format("2006-01-02 15:04 -07:00")
}

// formatRollout describes the update or restart in progress. Only an update that has skipped no instance
// has a fixed text.
func formatRollout(j *v1.JobStatus) string {
	p := j.UpdateProgress
	if p == nil || p.Skipped > 0 {
		return j.Rolling
	}
	return fmt.Sprintf("update to revision %d: %s, %d of %d instances are %s", p.Revision, p.Status, p.Done, p.Instances, doneLabel(p.RollingBack))
}

// doneLabel returns the label of the instances that an update has finished with.
func doneLabel(rollingBack bool) string {
	if rollingBack {
		return "as they were"
	}
	return "good"
}

func formatJobUptime(s *v1.SLA) string {
	if s == nil {
		return ""
	}
	// The scheduler measures at most 24 hours, and less for a newer job.
	uptime := fmt.Sprintf("%.4g %% in the last 24 hours", 100*s.Uptime)
	if s.Start > 0 {
		uptime += "; a new task runs after " + format.Duration(time.Duration(s.Start*float64(time.Second)))
	}
	return uptime
}

// formatJobDiff returns what job diff prints.
func formatJobDiff(d *v1.Diff) string {
	switch {
	case d.New:
		return fmt.Sprintf("job %s is not there yet\n", d.Job)
	case len(d.Lines) == 0:
		return fmt.Sprintf("job %s is the same\n", d.Job)
	}
	return jobs.Diff(d)
}

// formatUpdate returns what update info prints below its header.
func formatUpdate(u *v1.Update) string {
	var b strings.Builder
	fmt.Fprintf(&b, "update of %s to revision %d  %s\n%s\n", u.Job, u.Revision, u.Status, formatUpdateCounts(u))
	var steps format.Table
	for _, s := range u.Steps {
		message := s.Message
		if s.By != "" {
			message = strings.TrimSuffix("by "+s.By+": "+message, ": ")
		}
		steps = append(steps, []string{"  " + s.At.Local().Format(time.DateTime), s.Status, message})
	}
	b.WriteString(steps.String())
	for _, f := range u.Failures {
		fmt.Fprintf(&b, "instance %d has failed at %s\n  %s\n  task %s\n", f.Instance, f.At.Local().Format(time.DateTime), text.Printable(f.Message), text.Printable(f.Task))
		for line := range strings.Lines(f.Stderr) {
			fmt.Fprintf(&b, "  | %s\n", text.Printable(strings.TrimSuffix(line, "\n")))
		}
	}
	return b.String()
}

func formatUpdateCounts(u *v1.Update) string {
	if u.Status == v1.UpdateRolledBack && u.Failed == 0 {
		return fmt.Sprintf("all instances are as they were; the update had begun with %d of %d", u.Done, u.Touched)
	}
	rollingBack := slices.ContainsFunc(u.Steps, func(s v1.UpdateStep) bool { return s.Status == v1.UpdateRollingBack })
	activeLabel := "in progress"
	if u.Over {
		activeLabel = "unfinished"
	}
	return fmt.Sprintf("%d instances: %d %s, %d %s, %d failed", u.Touched, u.Done, doneLabel(rollingBack), u.Flight, activeLabel, u.Failed)
}

// formatCron returns what cron show prints.
func formatCron(c *v1.Cron, now time.Time) string {
	if c.Held == "" {
		return jobs.CronNext(c, now)
	}
	return fmt.Sprintf("job %s: %s in %s\nits schedule is %s: dewar cron resume %[1]s\n", c.Job, text.Printable(c.Schedule), c.Timezone, c.Held)
}

// formatQuotas returns what quota get prints. Sizes are exact.
func formatQuotas(quotas []v1.Quota) string {
	return jobs.QuotasWith(quotas, func(bytes int64) string { return task.Size(bytes).String() })
}
