package store

import (
	"io"
	"sync"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"github.com/dewarhq/dewar/test/support/wait"
)

// slowTerms is a stable store that calls beforeWrite before it stores a term.
type slowTerms struct {
	*raft.InmemStore
	beforeWrite func(term uint64)
}

func (s slowTerms) SetUint64(key []byte, value uint64) error {
	s.beforeWrite(value)
	return s.InmemStore.SetUint64(key, value)
}

// A node times out while it stores the term of a new leader, which fails after that one heartbeat.
// The node has the shorter log, so the cluster depends on its vote for the third node.
func TestVoteAfterLastHeartbeat(t *testing.T) {
	listen := func() *raft.NetworkTransport {
		network, err := raft.NewTCPTransport("127.0.0.1:0", nil, 1, wait.DefaultTimeout, io.Discard)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { network.Close() })
		return network
	}
	own, others := listen(), listen()
	transport := raftTransport{NetworkTransport: own, mayCampaign: func() bool { return false }}

	c := raft.DefaultConfig()
	c.LocalID, c.LogOutput = "own", io.Discard
	c.HeartbeatTimeout, c.ElectionTimeout, c.LeaderLeaseTimeout = 100*time.Millisecond, 100*time.Millisecond, 100*time.Millisecond
	const newTerm = 5
	started := make(chan *raft.Raft, 1)
	awaitTimeout := sync.OnceFunc(func() {
		node := <-started
		wait.Poll(wait.DefaultTimeout, func() bool { return node.State() == raft.Candidate })
	})
	disk := slowTerms{raft.NewInmemStore(), func(term uint64) {
		if term == newTerm {
			awaitTimeout()
		}
	}}
	snapshots := raft.NewInmemSnapshotStore()
	members := raft.Configuration{Servers: []raft.Server{
		{ID: "own", Address: own.LocalAddr()}, {ID: "leader", Address: "leader"}, {ID: "third", Address: "third"},
	}}
	if err := raft.BootstrapCluster(c, disk, disk, snapshots, transport, members); err != nil {
		t.Fatal(err)
	}
	node, err := raft.NewRaft(c, &raft.MockFSM{}, disk, disk, snapshots, transport)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { node.Shutdown().Error() }()
	started <- node

	from := func(name string) raft.RPCHeader {
		return raft.RPCHeader{ProtocolVersion: raft.ProtocolVersionMax, ID: []byte(name), Addr: []byte(name)}
	}
	var accepted raft.AppendEntriesResponse
	err = others.AppendEntries("own", own.LocalAddr(), &raft.AppendEntriesRequest{RPCHeader: from("leader"), Term: newTerm}, &accepted)
	if err != nil || !accepted.Success {
		t.Fatalf("heartbeat: %+v, %v", accepted, err)
	}
	wait.Until(t, "a vote for the third node", func() bool {
		req := raft.RequestPreVoteRequest{RPCHeader: from("third"), Term: newTerm + 1, LastLogIndex: 2, LastLogTerm: newTerm}
		var resp raft.RequestPreVoteResponse
		return others.RequestPreVote("own", own.LocalAddr(), &req, &resp) == nil && resp.Granted
	})
}
