package core

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/dewarhq/dewar/task"
)

// scheduleOf sets the schedule of a job in a transcript.
func scheduleOf(j *task.Job, words []string) {
	j.CronSchedule = strings.ReplaceAll(option(words, "when", ""), "_", " ")
	if j.CronSchedule != "" {
		j.Service = false
	}
	j.CronTimezone = option(words, "zone", "")
	j.CronCollision = task.Collision(option(words, "collision", ""))
	j.Misfire = task.Misfire(option(words, "misfire", ""))
}

// printCronRuns prints what is new in the runs of each schedule.
func (h *harness) printCronRuns() {
	for _, key := range slices.Sorted(maps.Keys(h.s.Jobs)) {
		c := h.s.Jobs[key].Cron
		if c == nil {
			continue
		}
		for _, run := range append(slices.Clone(c.RecentRuns), c.Running, c.Waiting) {
			if run == nil {
				continue
			}
			due := run.Due.Format("15:04")
			if !run.First.IsZero() {
				due = run.First.Format("15:04") + " to " + due
			}
			is := "waits"
			switch {
			case !run.Ended.IsZero():
				is = "has ended: " + strings.Trim(fmt.Sprint(run.Tasks), "map[]")
			case !run.Began.IsZero():
				is = "begins"
			case run != c.Waiting:
				is = "is skipped"
			}
			if line := strings.TrimSuffix(fmt.Sprintf("run of %s, %s, %s: %s", key, due, is, run.Why), ": "); !h.printedRuns[line] {
				h.printedRuns[line] = true
				h.out.WriteString(line + "\n")
			}
		}
	}
}
