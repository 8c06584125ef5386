package session

import (
	"math"
	"testing"
	"time"
)

// An agent may configure the longest possible timeouts.
func TestMaximumTimeouts(t *testing.T) {
	g := newFixture()
	g.rules.Recovery, g.rules.Shutdown = math.MaxInt64, math.MaxInt64
	for _, c := range []string{"started", "subscribed", "launch t1", "task-read grace=30s", "status RUNNING", "disconnected", "next-deadline", "disconnected", "wait 1h"} {
		g.command(c)
	}
	if k := g.s.State().Kill; k != nil {
		t.Errorf("the task is killed by %s", k.Cause)
	}
	g.command("shutdown-requested")
	if k := g.s.State().Kill; k == nil || k.ExitAt < g.at.Boot+int64(time.Hour) {
		t.Errorf("unexpected kill deadline %+v at time %d", k, g.at.Boot)
	}
}
