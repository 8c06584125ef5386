package cgroup

import (
	"errors"
	"syscall"
	"testing"
	"time"
)

// A process is in the cgroup of every hierarchy, but counts once.
func TestStillRunningCountsProcessesOnce(t *testing.T) {
	g := newTestTree(t).Process("web")
	if err := g.Create(); err != nil {
		t.Fatal(err)
	}
	for range maxReportedProcs + 2 {
		startPayload(t, g, "sleep")
	}
	if e, ok := errors.AsType[*StillRunningError](g.stillRunning(syscall.EBUSY)); !ok || e.More != 2 {
		t.Errorf("got %v, want 2 more", e)
	}
	if err := g.Kill(timeoutContext(t, time.Minute)); err != nil {
		t.Error(err)
	}
}
