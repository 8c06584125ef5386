package store

import (
	"cmp"
	"context"
	"fmt"
	"strconv"
	"sync"

	"github.com/hashicorp/raft"

	"github.com/dewarhq/dewar/internal/mtls"
)

// Peer describes a member of the cluster and its state.
type Peer struct {
	Node
	Voter   bool   // a node has no vote while it catches up
	Leader  bool   // whether it is the leader, as far as this node knows
	Applied uint64 // index of the last log entry that it has applied
	Lag     uint64 // number of entries that another node has applied and this one has not
	Disk    *Disk  // nil if the node is unreachable
	Format  int    // the newest fsm.Format that the node supports
	Version string // of its program; empty if the node is unreachable
	Trouble string // why the node is unreachable; empty if it responded

	Certificate *mtls.Status // nil if the node has none, or is unreachable

	Stall   string      // its StallError; empty if it has none
	LastLog LogPosition // zero if the node knows a leader, or is unreachable
	Ready   bool        // the result of its Ready; known only if LastLog is set
}

// LogPosition identifies an entry of the log.
type LogPosition struct {
	Term  uint64 `json:"term"` // raft's
	Index uint64 `json:"index"`
}

// Compare is positive if a log that ends at p is newer than one that ends at other.
func (p LogPosition) Compare(other LogPosition) int {
	return cmp.Or(cmp.Compare(p.Term, other.Term), cmp.Compare(p.Index, other.Index))
}

// describe returns what this node reports about itself.
func (s *Store) describe() peerResponse {
	resp := peerResponse{Node: s.node, Applied: s.raft.AppliedIndex(), Format: s.config.MaxFormat, Disk: s.Disk(), Version: s.config.Version}
	resp.Certificate = s.Certificate()
	if err := s.StallError(); err != nil {
		resp.Stall = err.Error()
	}
	if _, leader := s.raft.LeaderWithID(); leader == "" { // only then does it matter, and Ready may wait for the state's lock
		resp.LastLog.Term, _ = strconv.ParseUint(s.raft.Stats()["last_log_term"], 10, 64) // always a number
		resp.LastLog.Index = s.raft.LastIndex()
		resp.Ready = s.Ready()
	}
	if s.peers != nil && s.isEmpty() {
		resp.EmptyWithJoin = s.config.joinList()
	}
	return resp
}

// Peers returns all members of the cluster, including this node. It queries each of them for
// its current state.
func (s *Store) Peers(ctx context.Context) []Peer {
	ctx, cancel := context.WithTimeout(ctx, peerTimeout)
	defer cancel()
	leader, _ := s.Leader()
	servers := s.servers()
	peers := make([]Peer, len(servers))
	var wg sync.WaitGroup
	for i, server := range servers {
		p := &peers[i]
		p.Node = Node{ID: string(server.ID), Address: string(server.Address)}
		p.Voter, p.Leader = server.Suffrage == raft.Voter, leader.ID == p.ID
		if p.ID == s.node.ID {
			p.Address = servers.addressOf(s.node)
			p.setState(s.describe())
			continue
		}
		if s.peers == nil {
			p.Trouble = s.requirePeers().Error()
			continue
		}
		wg.Go(func() {
			resp, err := s.peers.call(ctx, p.Address, peerRequest{})
			switch {
			case err != nil:
				p.Trouble = err.Error()
			case resp.ID != p.ID:
				p.Trouble = fmt.Sprintf("another node, %s, responds at this address", resp.ID)
			default:
				p.setState(resp)
			}
		})
	}
	wg.Wait()
	setLag(peers)
	return peers
}

// Certificate describes the certificates of this node. It returns nil if there are none.
func (s *Store) Certificate() *mtls.Status { return s.config.TLS.Status() }

func (p *Peer) setState(resp peerResponse) {
	p.URL = resp.URL
	p.Applied = resp.Applied
	p.Format = max(resp.Format, 1)
	p.Disk = resp.Disk
	p.Version = resp.Version
	p.Certificate = resp.Certificate
	p.Stall = resp.Stall
	p.LastLog = resp.LastLog
	p.Ready = resp.Ready
}

// setLag compares each reachable node with the one that has applied the most.
func setLag(peers []Peer) {
	var newest uint64
	for _, p := range peers {
		newest = max(newest, p.Applied)
	}
	for i, p := range peers {
		if p.Trouble == "" {
			peers[i].Lag = newest - p.Applied
		}
	}
}
