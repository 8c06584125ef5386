package store

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/dewarhq/dewar/scheduler/fsm"
	"github.com/dewarhq/dewar/test/support/needs"
)

// TestProposeDuringSnapshot checks that events are recorded, and the state can be read, while a
// snapshot is made.
func TestProposeDuringSnapshot(t *testing.T) {
	needs.Time(t)
	s := mustOpen(t, Config{Dir: t.TempDir()})
	term := waitForTerm(t, s)
	for i := range 100 {
		batch := make([]fsm.Event, 1000)
		for n := range batch {
			batch[n] = newEvent(fmt.Sprint(i, "-", n))
		}
		if _, err := term.Propose(context.Background(), batch...); err != nil {
			t.Fatal(err)
		}
	}
	startedAt, done := time.Now(), make(chan time.Duration)
	go func() {
		if err := s.raft.Snapshot().Error(); err != nil {
			t.Error(err)
		}
		done <- time.Since(startedAt)
	}()
	var longest time.Duration
	for n := 0; ; n++ {
		select {
		case took := <-done:
			t.Logf("the snapshot took %v; meanwhile %d events were recorded, each within %v", took, n, longest)
			if n < 5 {
				t.Errorf("only %d events were recorded while a snapshot was made", n)
			}
			return
		default:
		}
		proposedAt := time.Now()
		if _, err := term.Propose(context.Background(), newEvent(fmt.Sprint("meanwhile", n))); err != nil {
			t.Fatal(err)
		}
		s.View(func(*fsm.State) {})
		longest = max(longest, time.Since(proposedAt))
	}
}
