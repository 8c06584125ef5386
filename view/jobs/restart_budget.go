package jobs

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/dewarhq/dewar/internal/text"
	"github.com/dewarhq/dewar/scheduler/api/v1"
	"github.com/dewarhq/dewar/view/format"
)

// BudgetInUse reports whether an instance holds the restart budget or waits for it. b may be nil.
func BudgetInUse(b *v1.RestartBudget) bool { return b != nil && len(b.Holders)+len(b.Waiting) > 0 }

// BudgetUse describes on one line who holds a restart budget and who waits for it.
func BudgetUse(b *v1.RestartBudget, now time.Time) string {
	line := fmt.Sprintf("%d of %d in use", len(b.Holders), b.MaxUnavailable)
	if len(b.Holders) > 0 {
		line += " by " + describeRestarts(b.Holders, "", now)
	}
	if len(b.Waiting) > 0 {
		line += "; " + describeRestarts(b.Waiting, " waiting", now)
	}
	return line
}

// describeRestarts returns the instances, what they are doing, and for how long.
func describeRestarts(restarts []v1.HealthRestart, activity string, now time.Time) string {
	var instances []int
	var longest time.Duration
	for _, r := range restarts {
		instances = append(instances, r.Instance)
		longest = max(longest, now.Sub(r.Since))
	}
	slices.Sort(instances)
	instances = slices.Compact(instances)
	elapsed := format.Duration(longest)
	if len(instances) > 1 {
		activity += ", the longest"
	}
	return fmt.Sprintf("%s%s for %s", FormatInstances(instances), activity, elapsed)
}

// writeBudgetStatus writes the lines of Status about a restart budget. b may be nil.
func writeBudgetStatus(out *strings.Builder, b *v1.RestartBudget, now time.Time) {
	if b == nil {
		return
	}
	fmt.Fprintf(out, "budget     %s\n", BudgetUse(b, now))
	if b.SharedCause != "" {
		fmt.Fprintf(out, "cause      %s\n", text.Printable(b.SharedCause))
	}
}

// restartNotes returns the notes of Status about a restart budget, by task ID. b may be nil.
func restartNotes(b *v1.RestartBudget, now time.Time) map[string]string {
	if b == nil {
		return nil
	}
	notes := map[string]string{}
	for _, r := range slices.Concat(b.Waiting, b.Holders) {
		activity := "holding the restart budget"
		if r.State == v1.RestartWaiting || r.State == v1.RestartGranted {
			activity = "waiting to restart"
		}
		notes[r.Task] = fmt.Sprintf("%s for %s: check %s failed", activity, format.Duration(max(0, now.Sub(r.Since))), text.Printable(r.Check))
	}
	return notes
}

// describeBudget returns the lines of Why about a restart budget that is in use.
func describeBudget(w *v1.Why, now time.Time) (lines []string) {
	b := w.RestartBudget
	if b.SharedCause != "" {
		lines = append(lines, b.SharedCause)
	}
	lines = append(lines, "restart budget: "+BudgetUse(b, now))
	if len(b.Waiting) > 0 {
		lines = append(lines, fmt.Sprintf(`to restart without waiting, run "dewar job restart %s/%d"`, w.Job, b.Waiting[0].Instance))
	}
	return lines
}
