package store

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/hashicorp/raft"
)

const (
	diskPollInterval = 500 * time.Millisecond
	// transferMargin is how much more space than required a successor must have, so that nodes
	// that are all at the limit do not pass the leadership around.
	transferMargin = 1 << 20
	// A node is tried again as a successor after a delay that doubles between these limits.
	minTransferDelay = 2 * time.Second
	maxTransferDelay = 5 * time.Minute
	// campaignElections is how long a node that is short of disk lets the others elect a leader, in
	// election timeouts. After that it campaigns too, because it may be the only node whose log is
	// complete.
	campaignElections = 6
	// masterProbeTimeout allows another node to try several masters that are silent.
	masterProbeTimeout = time.Minute
)

// transferBackoff delays further transfers to one node.
type transferBackoff struct {
	delay time.Duration
	until time.Time
}

// watchDisk logs when this node runs short of disk space and when it recovers. While it is short
// and leads, it looks for a successor. It polls, because an idle leader writes nothing.
func (s *Store) watchDisk(ctx context.Context) {
	ticker := time.NewTicker(diskPollInterval)
	defer ticker.Stop()
	wasShort := false
	backoffs := map[string]transferBackoff{}
	for {
		applied := s.raft.AppliedIndex()
		select {
		case <-ticker.C:
		case <-ctx.Done():
			return
		}
		s.settledIndex.Store(applied)
		if _, id := s.raft.LeaderWithID(); id != "" {
			s.leaderSeen.Store(new(time.Now()))
		}
		disk := s.Disk()
		err := disk.Err()
		switch {
		case err != nil && !wasShort:
			s.config.Log.Error(fmt.Sprintf("%s: %v", s.files.dir, err))
		case err == nil && wasShort:
			s.config.Log.Info(fmt.Sprintf("%s: disk has enough free space again", s.files.dir))
			clear(backoffs)
		}
		wasShort = err != nil
		if err != nil && s.raft.State() == raft.Leader && s.servers().voterCount() > 1 {
			s.yieldLeadership(ctx, disk.Required, backoffs)
		}
	}
}

// yieldLeadership transfers the leadership to a node with the required space, if there is one.
func (s *Store) yieldLeadership(ctx context.Context, required int64, backoffs map[string]transferBackoff) {
	for _, p := range successors(s.currentVoters(ctx), required) {
		backoff := backoffs[p.ID]
		if time.Now().Before(backoff.until) {
			continue
		}
		s.config.Log.Warn("disk is almost full: transferring leadership to " + p.ID)
		err := s.TransferLeadership(p)
		if err != nil {
			s.config.Log.Warn(fmt.Sprintf("transfer leadership to %s: %v", p.ID, err))
		}
		if err == nil {
			delete(backoffs, p.ID)
			return
		}
		backoff.delay = min(max(2*backoff.delay, minTransferDelay), maxTransferDelay)
		backoff.until = time.Now().Add(backoff.delay)
		backoffs[p.ID] = backoff
		return
	}
}

// SetMasterProbe sets the function with which this node tells the leader whether it reaches the
// Mesos master.
func (s *Store) SetMasterProbe(probe func(context.Context) bool) { s.masterProbe.Store(&probe) }

// FindSuccessor returns another node that is up to date, has disk space, and reaches the Mesos master.
func (s *Store) FindSuccessor(ctx context.Context) (_ Peer, found bool) {
	for _, p := range successors(s.currentVoters(ctx), reservedBytes) {
		probeCtx, cancel := context.WithTimeout(ctx, masterProbeTimeout)
		resp, err := s.peers.call(probeCtx, p.Address, peerRequest{ProbeMaster: true})
		cancel()
		if err == nil && resp.ReachesMaster {
			return p, true
		}
	}
	return Peer{}, false
}

// currentVoters returns the other voters that are reachable and have caught up, so that raft can
// hand over to them at once. A transfer to a node that is behind interrupts all writes until it
// times out, and a second one can leave raft stuck; see recordTermStart.
func (s *Store) currentVoters(ctx context.Context) []Peer {
	settled := s.settledIndex.Load()
	return slices.DeleteFunc(s.Peers(ctx), func(p Peer) bool {
		return p.ID == s.node.ID || !p.Voter || p.Trouble != "" || p.Stall != "" || p.Applied < settled
	})
}

// successors returns the voters that have the required space, with the least lag first.
func successors(voters []Peer, required int64) []Peer {
	peers := slices.DeleteFunc(slices.Clone(voters), func(p Peer) bool {
		return p.Disk == nil || p.Disk.Free < max(required, p.Disk.Required)+transferMargin
	})
	slices.SortStableFunc(peers, func(a, b Peer) int { return cmp.Compare(a.Lag, b.Lag) })
	return peers
}

// TransferLeadership makes p the leader. The Term ends first, because p is elected without
// waiting for the lease on which Term.Confirm relies. If the transfer fails, a new Term begins.
func (s *Store) TransferLeadership(p Peer) error {
	s.gate.Lock()
	defer s.gate.Unlock()
	if s.closed || s.Err() != nil {
		return ErrNotLeading
	}
	s.endTerm()
	err := s.raft.LeadershipTransferToServer(raft.ServerID(p.ID), raft.ServerAddress(p.Address)).Error()
	if s.raft.State() == raft.Leader {
		s.startTerm()
	}
	return err
}

// transferOnClose transfers the leadership of a node that is closing, to one with disk space if
// possible.
func (s *Store) transferOnClose() error {
	ctx, cancel := context.WithTimeout(context.Background(), s.config.electionTimeout()/2)
	defer cancel()
	voters := s.currentVoters(ctx)
	if len(voters) == 0 {
		return errors.New("no other node is reachable and up to date")
	}
	next := voters[0]
	if best := successors(voters, reservedBytes); len(best) > 0 {
		next = best[0]
	}
	return s.raft.LeadershipTransferToServer(raft.ServerID(next.ID), raft.ServerAddress(next.Address)).Error()
}

// mayCampaign reports whether this node may ask for votes.
func (s *Store) mayCampaign() bool {
	return s.Disk().Err() == nil || time.Since(*s.leaderSeen.Load()) > campaignElections*s.config.electionTimeout()
}
