package store

import (
	"testing"
	"time"

	"github.com/dewarhq/dewar/scheduler/fsm"
	"github.com/dewarhq/dewar/test/support/needs"
	"github.com/dewarhq/dewar/test/support/soak"
)

// missingEvents returns the acknowledged events that s does not have.
func missingEvents(s *Store, acks []string) (missing []string) {
	s.View(func(state *fsm.State) {
		for _, id := range acks {
			if !hasEvent(state, id) {
				missing = append(missing, id)
			}
		}
	})
	return missing
}

// TestRecoveryAfterKill kills a single node at random moments, while many proposals are in progress.
func TestRecoveryAfterKill(t *testing.T) {
	needs.Time(t)
	times := soak.Promised(t, 8, 300)
	cfg := childConfig{Dir: t.TempDir(), Name: "alone", Proposers: 50}
	rng := soak.NewRand(t)
	var acks []string
	for range times {
		c := startChild(t, cfg)
		startedAt := time.Now()
		waitFor(t, "the restarted node to lead", func() bool { term, _ := c.progress(); return term > 0 })
		restartTime := time.Since(startedAt)
		time.Sleep(rng.Duration(60 * time.Millisecond))
		c.kill()
		acks = append(acks, c.acks...)
		t.Logf("leads %v after its start, %d events acknowledged", restartTime, len(c.acks))
	}
	s := mustOpen(t, cfg.config())
	waitForTerm(t, s)
	if missing := missingEvents(s, acks); len(missing) > 0 {
		t.Errorf("acknowledged %d events, lost %d: %.10q", len(acks), len(missing), missing)
	}
	soak.Record(t, "SIGKILL to a scheduler's store at a random moment, 50 proposals on their way", times, "nothing acknowledged was lost")
}
