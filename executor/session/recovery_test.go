package session

import (
	"testing"
	"time"
)

// If it is unknown whether a task has begun, the task may be running, and is not given up because
// one supervisor fails.
func TestPossiblyRunningTaskIsNotAbandoned(t *testing.T) {
	g := newFixture()
	for _, c := range []string{"started", "subscribed", "launch t1"} {
		g.command(c)
	}
	g.advance(time.Hour)
	taken := g.restart()
	g.s.ForgetLastStatus()
	g.s.Step(g.at, taken)
	g.s.Step(g.at, TaskRead{Grace: time.Second})
	g.s.Step(g.at, SupervisorExited{Message: "No shim answers."})
	if s := g.s.State(); s.TerminalAt.Wall != 0 {
		t.Errorf("a terminal update was sent: %s", formatStatus(s.Last))
	}
}
