package fsm

import (
	"testing"

	"github.com/dewarhq/dewar/task/health"
)

// A task keeps the settings that are not applied until its executor reports otherwise.
func TestNotApplied(t *testing.T) {
	const text = "cpuset: replaced"
	summary := &health.Summary{Ready: true}
	reported := Reported{Task: "t", Status: TaskRunning, Health: summary, NotApplied: text}
	running := &Task{Status: TaskRunning, Health: summary, NotApplied: text}
	for name, c := range map[string]struct {
		report Reported
		want   bool
	}{
		"the same report":  {reported, false},
		"a reconciliation": {Reported{Status: TaskRunning}, false},
		"nothing left":     {Reported{Status: TaskRunning, Health: summary}, true},
	} {
		if got := c.report.changesHealth(running); got != c.want {
			t.Errorf("%s: changesHealth = %v", name, got)
		}
	}
}
