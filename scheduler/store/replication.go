package store

import (
	"context"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"
)

// replicationMonitor is a transport that finds out from the leader's own requests whether this node
// keeps up. Those arrive on connections that are open already, so this works without DNS, and on a
// link that is too slow for a new connection.
//
// Besides its heartbeats, the leader sends its commit index with each batch of entries, and every
// CommitInterval without any. It sends a request only after the response to the previous one.
type replicationMonitor struct {
	raftTransport
	requests chan raft.RPC
	keptUp   atomic.Pointer[time.Time]
}

func newReplicationMonitor(t raftTransport) *replicationMonitor {
	m := &replicationMonitor{raftTransport: t, requests: make(chan raft.RPC)}
	m.keptUp.Store(&time.Time{})
	return m
}

// Consumer returns the requests that run has seen, which are all but the heartbeats.
func (m *replicationMonitor) Consumer() <-chan raft.RPC { return m.requests }

// keptUpAt returns the arrival of the last request after which this node had applied everything
// that the leader had committed, or zero.
func (m *replicationMonitor) keptUpAt() time.Time { return *m.keptUp.Load() }

// run passes requests to raft until ctx is done. It judges each batch when the next one arrives.
// Raft has handled it by then, and the sizes of both show whether raftTransport.AppendEntries may
// have shortened it, which lowers its commit index.
func (m *replicationMonitor) run(ctx context.Context, appliedIndex func() uint64) {
	var previous batch
	for {
		var rpc raft.RPC
		select {
		case rpc = <-m.raftTransport.Consumer():
		case <-ctx.Done():
			return
		}
		if req, ok := rpc.Command.(*raft.AppendEntriesRequest); ok {
			next := describeBatch(req)
			isWhole := previous.size+next.size <= maxBatchBytes
			if isWhole && previous.commitIndex > 0 && appliedIndex() >= previous.commitIndex {
				m.keptUp.Store(new(previous.arrived))
			}
			previous = next
		}
		select {
		case m.requests <- rpc:
		case <-m.whenHung():
			rpc.Respond(nil, errDiskHangs)
		case <-ctx.Done():
			return
		}
	}
}

// batch describes an AppendEntriesRequest.
type batch struct {
	arrived     time.Time
	commitIndex uint64 // 0 from a leader that has committed nothing since it started
	size        int    // of its entries' data, in bytes
}

func describeBatch(req *raft.AppendEntriesRequest) batch {
	b := batch{arrived: time.Now(), commitIndex: req.LeaderCommitIndex}
	for _, e := range req.Entries {
		b.size += len(e.Data)
	}
	return b
}
