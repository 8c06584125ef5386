package store

import (
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"github.com/dewarhq/dewar/scheduler/fsm"
	"github.com/dewarhq/dewar/test/support/needs"
)

// After a transfer that times out, raft rejects entries until its request to the successor has
// timed out too. The node is still the leader, and needs a Term again.
func TestFailedTransferStartsNewTerm(t *testing.T) {
	runVirtual(t, func(t *testing.T, v *virtualNet) {
		leader, follower, link := v.openBehindLink()
		link.stalled.Store(true)
		t.Log(leader.TransferLeadership(Peer{Node: follower.node}))
		if _, err := waitForTerm(t, leader).Propose(t.Context(), newEvent("x")); err != nil || !leader.HasTerm() {
			t.Errorf("Propose = %v, HasTerm = %v", err, leader.HasTerm())
		}
	})
}

// The second transfer to a node that is receiving a large entry blocks inside raft.
func TestStuckTransferStopsNode(t *testing.T) {
	needs.FullCheck(t)
	needs.Time(t)
	runVirtual(t, func(t *testing.T, v *virtualNet) {
		leader, follower, link := v.openBehindLink()
		link.stalled.Store(true)
		proposeLarge(t, leader, 1, 4<<20) // extends the request's deadline by half a minute
		for leader.Err() == nil {
			t.Log(leader.TransferLeadership(Peer{Node: follower.node}))
			select {
			case <-leader.Leading(): // this transfer has not blocked
			case <-leader.Ended():
			case <-time.After(waitTimeout):
				t.Fatal("the leader neither writes nor stops")
			}
		}
		if err := leader.Err(); !strings.Contains(err.Error(), "leadership transfer in progress") || leader.HasTerm() {
			t.Errorf("Err = %v, HasTerm = %v", err, leader.HasTerm())
		}
		// Raft leaks the goroutine of a transfer that is still blocked when it shuts down.
		link.stalled.Store(false)
		time.Sleep(2 * maxStall)
	})
}

// A leader whose state machine hangs still sends heartbeats, so no follower would replace it.
func TestStalledLeaderStepsDown(t *testing.T) {
	needs.Time(t)
	t.Parallel()
	configs := threeNodeConfigs(t)
	configs[0].RaftMultiplier = 3
	configs[0].stallTimeout = time.Second
	leader := mustOpen(t, configs[0])
	waitForTerm(t, leader)
	others := []*Store{openPatientFollower(t, configs[1]), openPatientFollower(t, configs[2])}
	waitForVoters(t, leader, 3)

	leader.View(func(*fsm.State) { // no entry is applied during a View
		leader.startTerm()
		if leader.HasTerm() {
			t.Error("HasTerm = true before the Term is recorded")
		}
		waitFor(t, "the leader to report the stall", func() bool { return errors.Is(leader.StallError(), errStalled) })
		waitFor(t, "the leader to step down", func() bool { return leader.raft.State() != raft.Leader })
		setElectionTimeout(t, baseElectionTimeout, others...)
		waitFor(t, "another leader to accept an event", func() bool {
			for _, s := range others {
				if _, err := s.Propose(t.Context(), newEvent("x")); err == nil {
					return true
				}
			}
			return false
		})
	})
	waitFor(t, "the old leader to follow", func() bool { return eventCount(leader) == 1 && leader.StallError() == nil })
	if err := leader.Err(); err != nil {
		t.Errorf("the old leader has stopped: %v", err)
	}
}

// Raft may report an election while the store is being closed. Close would wait for that Term forever.
func TestNoTermAfterHalt(t *testing.T) {
	runVirtual(t, func(t *testing.T, v *virtualNet) {
		s := v.open(v.configs(3)[0])
		waitForTerm(t, s)
		s.halt(errors.New("the store is closed"))
		s.startTerm()
		s.mu.Lock()
		defer s.mu.Unlock()
		if s.term != nil {
			t.Error("a halted store has a Term, which nothing will end")
		}
	})
}
