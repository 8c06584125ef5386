package core

import (
	"testing"

	"github.com/dewarhq/dewar/internal/health"
)

// The settings that are not applied are logged only once all nodes can read them. A task keeps them
// until its executor reports otherwise.
func TestNotApplied(t *testing.T) {
	const text = "cpuset: replaced"
	summary := &health.Summary{Ready: true}
	reported := Reported{Task: "t", Status: TaskRunning, Health: summary, NotApplied: text}
	for format, want := range map[int]string{4: "", 5: text} {
		logged := (&State{Format: format}).ForLog(reported)
		if needs := (&Event{Reported: &logged}).Needs(); logged.NotApplied != want || needs > format {
			t.Errorf("format %d: logged %q, which requires format %d", format, logged.NotApplied, needs)
		}
	}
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
