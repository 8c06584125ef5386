package store

import (
	"context"
	"sync"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"github.com/dewarhq/dewar/scheduler/fsm"
	"github.com/dewarhq/dewar/test/support/needs"
)

// waitForTermEnd waits for the end of a Term.
func waitForTermEnd(t testing.TB, term *Term) {
	t.Helper()
	select {
	case <-term.Done():
	case <-time.After(30 * time.Second):
		t.Fatal("the term did not end within 30s")
	}
}

// TestUnreadableLogEntry writes an entry to the log that the leader cannot read.
func TestUnreadableLogEntry(t *testing.T) {
	s := mustOpen(t, Config{Dir: t.TempDir()})
	term := waitForTerm(t, s)
	if err := s.raft.Apply([]byte("of a newer version"), 0).Error(); err != nil {
		t.Fatal(err)
	}
	waitForTermEnd(t, term)
	if err := term.Confirm(context.Background()); err == nil || s.Err() == nil {
		t.Errorf("Confirm = %v and Err = %v, want two errors", err, s.Err())
	}
	t.Log(s.Err())
}

// TestLeaderLeaves removes the leader while the only other node is unreachable.
func TestLeaderLeaves(t *testing.T) {
	runVirtual(t, func(t *testing.T, v *virtualNet) {
		c := v.configs(3)
		s := v.open(c[0])
		term := waitForTerm(t, s)
		v.open(c[1])
		waitForVoters(t, s, 2)
		if err := term.Confirm(context.Background()); err != nil {
			t.Fatal(err)
		}
		v.Partition("n1", "n2")
		removed := s.raft.RemoveServer(raft.ServerID(s.node.ID), 0, 0)
		waitFor(t, "the other node to be the only voter", func() bool { return s.servers().voterCount() == 1 })
		if s.isSoleVoter() {
			t.Error("isSoleVoter() = true although only the other node can lead")
		}
		waitForTermEnd(t, term)
		if err := removed.Error(); err == nil {
			t.Error("the removal succeeded without the other node's acknowledgment")
		}
	})
}

// TestConfirmWhileBusy delays the first response of the other nodes until it is too old to
// renew the lease, as on a busy host.
func TestConfirmWhileBusy(t *testing.T) {
	needs.Time(t)
	c := threeNodeConfigs(t)
	s := openStable(t, c[0])
	term := waitForTerm(t, s)
	openStable(t, c[1])
	waitFor(t, "two voters", func() bool { return s.servers().voterCount() == 2 })
	waitFor(t, "the last contact to become stale", func() bool { return !term.leaseValid() })
	viewStarted, viewDone := make(chan struct{}), make(chan struct{})
	go func() {
		defer close(viewDone)
		s.View(func(*fsm.State) { // no entry is applied during a View
			close(viewStarted)
			time.Sleep(leaseDuration + 50*time.Millisecond)
		})
	}()
	<-viewStarted
	if err := term.Confirm(context.Background()); err != nil || term.isDone() {
		t.Errorf("Confirm on the leader = %v, want nil and an active term", err)
	}
	<-viewDone
}

// TestConsecutiveTerms begins several Terms at the same time. This happens when a backup is
// restored while raft changes the leader. The Term that remains must be the last one in
// the log.
func TestConsecutiveTerms(t *testing.T) {
	s := mustOpen(t, Config{Dir: t.TempDir()})
	waitForTerm(t, s)
	for range 30 {
		var wg sync.WaitGroup
		wg.Go(s.startTerm)
		wg.Go(s.startTerm)
		wg.Wait()
		s.mu.Lock()
		last := s.term
		s.mu.Unlock()
		for term := waitForTerm(t, s); term != last; {
			term = waitForTerm(t, s)
		}
		if _, err := last.Propose(context.Background(), newEvent("x")); err != nil {
			t.Fatalf("Propose in a new term: %v", err)
		}
	}
}
