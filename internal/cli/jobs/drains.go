package jobs

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/dewarhq/dewar/internal/cli/show"
	"github.com/dewarhq/dewar/scheduler/api/v1"
)

// Drains returns a line for each machine that is taken out of service.
func Drains(all []v1.Drain, now time.Time) string {
	if len(all) == 0 {
		return "no machine is being drained\n"
	}
	rows := show.Table{{"HOST", "STATE", "TASKS LEFT", "DEADLINE", "UNTIL", "BY", ""}}
	for _, d := range all {
		state, left, deadline, until, why := "drained", "-", "-", "-", d.Reason
		if d.Tasks > 0 {
			var parts []string
			for _, job := range slices.Sorted(maps.Keys(d.Jobs)) {
				parts = append(parts, fmt.Sprintf("%s %d", job, d.Jobs[job]))
			}
			state, left, deadline = "draining", strings.Join(parts, ", "), "is over"
			if d.Deadline.After(now) {
				deadline = "in " + show.Span(d.Deadline.Sub(now))
			}
		}
		if !d.Until.IsZero() {
			until = d.Until.Local().Format(time.DateTime)
		}
		if !d.Seen {
			why = strings.TrimSuffix("no task of ours has been there of late; "+why, "; ")
		}
		rows = append(rows, []string{d.Host, state, left, deadline, until, orDash(d.By), why})
	}
	return rows.String()
}

// Uptime describes how well a service has served.
func Uptime(s *v1.SLA) string {
	window := fmt.Sprintf("%.0f hours", s.Window/3600)
	if s.Window < 2*3600 {
		window = show.Span(time.Duration(s.Window * float64(time.Second)))
	}
	text := fmt.Sprintf("%.4g %% in the last %s", 100*s.Uptime, window)
	if s.Start > 0 {
		text += fmt.Sprintf("; a new task runs after %s", show.Span(time.Duration(s.Start*float64(time.Second))))
	}
	return text
}
