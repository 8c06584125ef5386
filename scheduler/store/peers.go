package store

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"github.com/dewarhq/dewar/internal/mtls"
)

// peerRequest is a request from one node to another. For an empty request, the other node only
// identifies itself.
type peerRequest struct {
	Join    *Node  `json:"join,omitempty"`    // the node that requests to join
	Invited string `json:"invited,omitempty"` // id of the cluster that admits the other node
	Applied uint64 `json:"applied,omitempty"` // index of a log entry; the other node responds when it has applied it

	Staleness   bool `json:"staleness,omitempty"`    // requests peerResponse.Staleness
	ProbeMaster bool `json:"probe_master,omitempty"` // requests peerResponse.ReachesMaster
}

// peerResponse is the response to a peerRequest.
type peerResponse struct {
	Node
	Applied uint64 `json:"applied"`
	Format  int    `json:"format,omitempty"` // the newest fsm.Format that the node supports
	Disk    *Disk  `json:"disk,omitempty"`
	Version string `json:"version,omitempty"`
	Leader  string `json:"leader,omitempty"` // address of the leader, if the request must be sent there
	Error   string `json:"error,omitempty"`

	Certificate *mtls.Status `json:"certificate,omitempty"`
	Staleness   Staleness    `json:"staleness,omitzero"`

	ReachesMaster bool `json:"reaches_master,omitempty"`

	Stall   string      `json:"stall,omitempty"`
	LastLog LogPosition `json:"last_log,omitzero"`
	Ready   bool        `json:"ready,omitempty"`

	// EmptyWithJoin is the node's join list while it has no state.
	EmptyWithJoin []string `json:"empty_with_join,omitempty"`
}

const (
	peerTimeout    = 2 * time.Second  // how long a healthy node may take to identify itself
	catchUpTimeout = 10 * time.Minute // how long a new node may take to receive the state
)

// handleRequest serves a request from another node.
func (s *Store) handleRequest(ctx context.Context, req peerRequest) peerResponse {
	resp := s.describe()
	var err error
	switch {
	case req.Join != nil && s.raft.State() != raft.Leader:
		leader, _ := s.raft.LeaderWithID()
		resp.Leader = string(leader)
		if leader == "" {
			err = errors.New("the cluster has no leader")
		}
	case req.Join != nil:
		err = s.admit(ctx, *req.Join)
	case req.Invited != "":
		err = s.acceptInvitation(req.Invited)
	case req.Staleness:
		resp.Staleness = s.ownStaleness()
	case req.ProbeMaster:
		probe := s.masterProbe.Load()
		resp.ReachesMaster = probe != nil && (*probe)(ctx)
	}
	ctx, cancel := context.WithTimeout(ctx, catchUpTimeout)
	defer cancel()
	s.awaitApplied(ctx, req.Applied)
	if err != nil {
		resp.Error = err.Error()
	}
	resp.Applied = s.raft.AppliedIndex()
	return resp
}

// awaitApplied returns when this node has applied a log entry, or ctx is done.
func (s *Store) awaitApplied(ctx context.Context, index uint64) {
	for index > s.raft.AppliedIndex() && ctx.Err() == nil { // polling is enough: this is rare and short
		select {
		case <-time.After(20 * time.Millisecond):
		case <-ctx.Done():
		}
	}
}

// AddPeer admits a node that was started with Join and waits. The node gets a vote only
// when it has the state, so an unreachable one does not block the cluster. Only the
// leader can do this.
func (s *Store) AddPeer(ctx context.Context, address string) error {
	if err := s.requirePeers(); err != nil {
		return err
	}
	pingCtx, cancel := context.WithTimeout(ctx, peerTimeout)
	defer cancel()
	resp, err := s.peers.call(pingCtx, address, peerRequest{})
	if err != nil {
		return fmt.Errorf("add node: %w", err)
	}
	return s.admit(ctx, resp.Node)
}

// requirePeers returns an error if this node was not configured to have peers.
func (s *Store) requirePeers() error {
	if s.peers == nil {
		return errors.New("this node does not accept peers; restart it with a peer address")
	}
	return nil
}

// admit adds n to the cluster, and makes it a voter when it has caught up.
func (s *Store) admit(ctx context.Context, n Node) error {
	ctx, cancel := context.WithTimeout(ctx, catchUpTimeout)
	defer cancel()
	cluster := s.peers.clusterID()
	if cluster == "" {
		return fmt.Errorf("cannot add %s: the cluster is still being founded", n.ID)
	}
	resp, err := s.peers.call(ctx, n.Address, peerRequest{})
	if err != nil {
		return fmt.Errorf("cannot add %s: %w", n.ID, err)
	}
	if resp.ID != n.ID {
		return fmt.Errorf("cannot add %s: node %s is already at address %s", n.ID, resp.ID, n.Address)
	}
	id, address := raft.ServerID(n.ID), raft.ServerAddress(n.Address)
	for _, server := range s.servers() {
		if server.ID == id && server.Address != address {
			if err := s.peers.checkNotDuplicate(ctx, n, string(server.Address)); err != nil {
				return err
			}
		}
		if server.ID == id && server.Suffrage == raft.Voter {
			return s.awaitFuture("change the address of "+n.ID, s.raft.AddVoter(id, address, 0, peerTimeout))
		}
		if server.ID != id && server.Address == address { // the node at this address has lost its directory, and has a new id
			if err := s.awaitFuture("remove "+string(server.ID), s.raft.RemoveServer(server.ID, 0, peerTimeout)); err != nil {
				return err
			}
		}
	}
	// An invited node accepts raft's requests. If it were invited while its predecessor is still a voter,
	// it could vote in that node's name, without that node's log.
	if _, err := s.peers.call(ctx, n.Address, peerRequest{Invited: cluster}); err != nil {
		return fmt.Errorf("cannot add %s: %w", n.ID, err)
	}
	added, err := s.addNonvoter(resp)
	if err != nil {
		return err
	}
	if _, err := s.peers.call(ctx, n.Address, peerRequest{Applied: added.Index()}); err != nil {
		return fmt.Errorf("wait for %s to catch up: %w", n.ID, err)
	}
	promoted := s.raft.AddVoter(id, address, 0, peerTimeout)
	if err := s.awaitFuture("let "+n.ID+" vote", promoted); err != nil {
		return err
	}
	s.awaitConfiguration(ctx, promoted.Index())
	s.config.Log.Info(fmt.Sprintf("%s at %s joined the cluster; %s", n.ID, n.Address, s.servers().describeTolerance()))
	return nil
}

// addNonvoter adds a node without a vote. It fails if the node does not support the log's
// format.
func (s *Store) addNonvoter(resp peerResponse) (raft.IndexFuture, error) {
	s.formatMu.Lock()
	defer s.formatMu.Unlock()
	if max(resp.Format, 1) < s.Format() {
		return nil, fmt.Errorf("cannot add %s: it supports only log format %d, and the cluster uses format %d (upgrade it, or remove its --max-log-format)", resp.ID, max(resp.Format, 1), s.Format())
	}
	added := s.raft.AddNonvoter(raft.ServerID(resp.ID), raft.ServerAddress(resp.Address), 0, peerTimeout)
	return added, s.awaitFuture("let "+resp.ID+" in", added)
}

// awaitConfiguration waits until all nodes have a configuration entry of the log, but only
// briefly for unreachable nodes. Raft commits the entry when a quorum has it. If this node
// failed then, no leader could be elected until it is back: nodes without the entry would deny
// their vote to the new member, and their own logs would be too old for them to lead.
func (s *Store) awaitConfiguration(ctx context.Context, entry uint64) {
	ctx, cancel := context.WithTimeout(ctx, peerTimeout)
	defer cancel()
	var wg sync.WaitGroup
	for _, server := range s.servers() {
		if string(server.ID) == s.node.ID {
			continue
		}
		wg.Go(func() {
			if _, err := s.peers.call(ctx, string(server.Address), peerRequest{Applied: entry}); err != nil {
				s.config.Log.Warn(fmt.Sprintf("%s has not received the list of voters yet: %v", server.ID, err))
			}
		})
	}
	wg.Wait()
}

// checkNotDuplicate returns an error if the node with the id of n also runs at another address.
// If both could vote, there could be two leaders.
func (t *peerTransport) checkNotDuplicate(ctx context.Context, n Node, address string) error {
	ctx, cancel := context.WithTimeout(ctx, peerTimeout)
	defer cancel()
	if resp, err := t.call(ctx, address, peerRequest{}); err != nil || resp.ID != n.ID || resp.Address == n.Address {
		return nil
	}
	return fmt.Errorf("cannot add %s at %s: a node with the same identity is running at %s; start the copy with an empty directory", n.ID, n.Address, address)
}

// awaitFuture waits for f, and prefixes its error with action.
func (s *Store) awaitFuture(action string, f raft.Future) error {
	if err := f.Error(); err != nil {
		return fmt.Errorf("%s: %w", action, s.translateError(err))
	}
	return nil
}

// RemovePeer removes a node from the cluster permanently; its directory is unusable afterwards.
// It must be called on the leader, and fails unless a majority of the remaining nodes is
// reachable.
func (s *Store) RemovePeer(ctx context.Context, id string) error {
	remaining, reachable, found := 0, 0, false
	var known []string
	for _, p := range s.Peers(ctx) {
		known = append(known, p.ID)
		switch {
		case p.ID == id:
			found = true
		case p.Voter:
			remaining++
			if p.Trouble == "" {
				reachable++
			}
		}
	}
	if !found {
		return fmt.Errorf("node %q not found; known nodes: %s", id, strings.Join(known, ", "))
	}
	if remaining == 0 {
		return fmt.Errorf("cannot remove %s: it is the only node", id)
	}
	if reachable <= remaining/2 {
		return fmt.Errorf("cannot remove %s: only %d of the remaining %d nodes are reachable, which is not a quorum", id, reachable, remaining)
	}
	return s.awaitFuture("remove "+id, s.raft.RemoveServer(raft.ServerID(id), 0, peerTimeout))
}
