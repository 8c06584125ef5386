package session

import (
	"testing"
	"time"
)

// If it is unknown whether a task has begun, the task may be running, and is not given up because
// one supervisor fails.
func TestDoubtedTaskIsNotGivenUp(t *testing.T) {
	g := newStage()
	for _, c := range []string{"up", "subscribed", "launch t1"} {
		g.command(c)
	}
	g.pass(time.Hour)
	taken := g.up()
	g.s.ForgetLastStatus()
	g.s.Step(g.at, taken)
	g.s.Step(g.at, TaskRead{Grace: time.Second})
	g.s.Step(g.at, SupervisorExited{Why: "No shim answers."})
	if s := g.s.State(); s.Over.Wall != 0 {
		t.Errorf("it is told that it is over: %s", showStatus(s.Last))
	}
}
