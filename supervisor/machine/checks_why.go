package machine

import (
	"strings"

	"github.com/dewarhq/dewar/healthcheck/judge"
)

// checkViews returns the states of all given checks, including those without a result yet.
func checkViews(checks []check, states []CheckState) []CheckState {
	var views []CheckState
	for _, c := range checks {
		if s := findCheckState(states, c.def.Name); s != nil {
			views = append(views, *s)
		} else {
			views = append(views, CheckState{Name: c.def.Name})
		}
	}
	return views
}

// describePendingChecks lists the checks that a live run has not passed: "db/up is starting, db/ready
// is unhealthy".
func (p *process) describePendingChecks(run *Run) string {
	var parts []string
	for _, s := range checkViews(p.checks, run.Checks) {
		switch id := (CheckID{p.def.Name, s.Name}); s.Judged.Verdict {
		case judge.Starting:
			parts = append(parts, id.String()+" is starting")
		case judge.Unhealthy:
			parts = append(parts, id.String()+" is unhealthy")
		}
	}
	return strings.Join(parts, ", ")
}
