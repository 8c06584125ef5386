package jobs

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/dewarhq/dewar/scheduler/api/v1"
	"github.com/dewarhq/dewar/view/format"
)

// Drains returns a line for each host that is draining or drained.
func Drains(drains []v1.Drain, now time.Time) string {
	if len(drains) == 0 {
		return "no hosts are being drained\n"
	}
	rows := format.Table{{"HOST", "STATE", "TASKS LEFT", "DEADLINE", "UNTIL", "BY", "REASON"}}
	for _, d := range drains {
		state, remaining, deadline, until, reason := v1.HostDrained, "-", "-", "-", d.Reason
		if d.Tasks > 0 {
			var parts []string
			for _, job := range slices.Sorted(maps.Keys(d.Jobs)) {
				parts = append(parts, fmt.Sprintf("%s %d", job, d.Jobs[job]))
			}
			state, remaining, deadline = v1.HostDraining, strings.Join(parts, ", "), "expired"
			if d.Deadline.After(now) {
				deadline = "in " + format.Duration(d.Deadline.Sub(now))
			}
		}
		if d.Tasks == 0 && !d.Seen { // it may be misspelled, and the intended host still has its tasks
			state = "unknown"
		}
		if !d.Until.IsZero() {
			until = d.Until.Local().Format(time.DateTime)
		}
		if d.Nearest != "" {
			reason = strings.TrimSuffix("unknown host (did you mean "+d.Nearest+"?); "+reason, "; ")
		} else if !d.Seen {
			reason = strings.TrimSuffix("no recent tasks on this host; "+reason, "; ")
		}
		rows = append(rows, []string{d.Host, state, remaining, deadline, until, orDash(d.By), reason})
	}
	out := rows.String()
	for _, d := range drains {
		if len(d.Down) > 0 {
			out += describePinned(d.Host, d.Down) + "\n"
		}
	}
	return out
}

// DrainWarning names the instances that a drain would keep down, or returns "". host is as in
// v1.Maintenance, and volumes are sorted by instance.
func DrainWarning(host string, volumes []v1.Volume) string {
	var pinned []string
	for _, v := range volumes {
		short, _, _ := strings.Cut(v.Host, ".")
		if v.State == v1.VolumeAttached && (strings.EqualFold(host, v.Host) || strings.EqualFold(host, short) || host == v.Agent) {
			pinned = append(pinned, fmt.Sprint(v.Job, "/", v.Instance))
		}
	}
	if len(pinned) == 0 {
		return ""
	}
	return describePinned(host, slices.Compact(pinned))
}

func describePinned(host string, instances []string) string {
	return fmt.Sprintf("%s has the storage of instances that will stay down until it is activated: %s", host, strings.Join(instances, ", "))
}

// minUptimeWindow is the history that a service must have for its uptime to be shown. An instance
// that is starting counts as down, so the share of a shorter time says little about the service.
const minUptimeWindow = time.Hour

// Uptime describes a service's availability and startup time.
func Uptime(s *v1.SLA) string {
	window := fmt.Sprintf("%.0f hours", s.Window/3600)
	if s.Window < 2*3600 {
		window = format.Duration(time.Duration(s.Window * float64(time.Second)))
	}
	summary := fmt.Sprintf("%.4g%% in the last %s", 100*s.Uptime, window)
	if s.Window < minUptimeWindow.Seconds() {
		summary = "shown after the first hour"
	}
	if s.Start > 0 {
		summary += "; median start time " + format.Duration(time.Duration(s.Start*float64(time.Second)))
	}
	return summary
}
