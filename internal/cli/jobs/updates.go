package jobs

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/dewarhq/dewar/internal/cli/show"
	"github.com/dewarhq/dewar/scheduler/api/v1"
)

// UpdateProgress returns how far an update is.
func UpdateProgress(u *v1.Update) Progress {
	p := Progress{Reached: u.Done, Wanted: u.Touched, Said: u.Status}
	if u.Failed > 0 {
		p.Said += fmt.Sprintf(", %d failed", u.Failed)
	}
	return p
}

// Update describes an update with its history.
func Update(u *v1.Update) string {
	var b strings.Builder
	fmt.Fprintf(&b, "update of %s to revision %d  %s\n", u.Job, u.Revision, u.Status)
	b.WriteString(reached(u) + "\n")
	var steps show.Table
	for _, s := range u.Steps {
		said := s.Message
		if s.By != "" {
			said = strings.TrimSuffix("by "+s.By+": "+said, ": ")
		}
		steps = append(steps, []string{"  " + s.At.Local().Format(time.DateTime), s.Status, said})
	}
	b.WriteString(steps.String())
	for _, f := range u.Failures {
		fmt.Fprintf(&b, "instance %d has failed at %s\n  %s\n  task %s\n", f.Instance, f.At.Local().Format(time.DateTime), show.Printable(f.Message), show.Printable(f.Task))
		for line := range strings.Lines(f.Stderr) {
			fmt.Fprintf(&b, "  | %s\n", show.Printable(strings.TrimSuffix(line, "\n")))
		}
	}
	return b.String()
}

// reached says how many instances an update has changed, or has brought back.
func reached(u *v1.Update) string {
	back := slices.ContainsFunc(u.Steps, func(s v1.UpdateStep) bool { return s.Status == "ROLLING_BACK" })
	if u.Status == "ROLLED_BACK" && u.Failed == 0 {
		return fmt.Sprintf("all instances are as they were; the update had begun with %d of %d", u.Done, u.Touched)
	}
	good, flight := "good", "in progress"
	if back {
		good = "as they were"
	}
	if u.Over {
		flight = "unfinished"
	}
	return fmt.Sprintf("%d instances: %d %s, %d %s, %d failed", u.Touched, u.Done, good, u.Flight, flight, u.Failed)
}

// Updates returns a line for each update.
func Updates(all []v1.Update, now time.Time) string {
	rows := show.Table{{"JOB", "REVISION", "STATUS", "INSTANCES", "BEGUN", "BY", ""}}
	for _, u := range all {
		first, last := u.Steps[0], u.Steps[len(u.Steps)-1]
		rows = append(rows, []string{
			u.Job, strconv.Itoa(u.Revision), u.Status, fmt.Sprintf("%d of %d", u.Done, u.Touched),
			show.Span(now.Sub(first.At)) + " ago", orDash(first.By), last.Message,
		})
	}
	return rows.String()
}
