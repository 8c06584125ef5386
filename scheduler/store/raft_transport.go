package store

import (
	"net"
	"time"

	"github.com/hashicorp/raft"
)

const (
	// maxBatchBytes limits the data of the entries in one request, unless the first one alone
	// is larger. Raft by itself limits only their number.
	maxBatchBytes = 512 << 10
	// rpcTimeout is the time for a request and its response, in addition to the time that
	// sending takes at minLinkRate.
	rpcTimeout = 5 * time.Second
	// minLinkRate is the slowest supported link to one node, in bytes per second: 1 Mbit/s.
	minLinkRate = 125_000
	// maxStall limits the extra time once no more bytes are accepted. It is enough for socket
	// buffers of several megabytes to drain.
	maxStall = 45 * time.Second
	// writeChunk is how many bytes are written between two extensions of the deadline.
	writeChunk = 64 << 10
)

// raftTransport is raft's network transport with additions that do not change the wire format.
type raftTransport struct {
	*raft.NetworkTransport
	mayCampaign func() bool
	stallError  func() error

	// whenHung is writeMonitor.whenHung. A request that waits for raft keeps its connection and its buffers,
	// even after the leader has abandoned it. So while the disk hangs, such requests are rejected.
	whenHung func() <-chan struct{}
}

// AppendEntries sends at most maxBatchBytes. It shortens the caller's request: raft takes the
// follower's new position from the last entry of that request, and sends the rest next.
//
// A stalled leader sends nothing, not even heartbeats. Raft has no other way to step down without
// a successor.
func (t raftTransport) AppendEntries(id raft.ServerID, target raft.ServerAddress, req *raft.AppendEntriesRequest, resp *raft.AppendEntriesResponse) error {
	if err := t.stallError(); err != nil {
		return err
	}
	size := 0
	for i, e := range req.Entries {
		size += len(e.Data)
		if i > 0 && size > maxBatchBytes {
			req.Entries = req.Entries[:i]
			req.LeaderCommitIndex = min(req.LeaderCommitIndex, req.Entries[i-1].Index)
			break
		}
	}
	return t.NetworkTransport.AppendEntries(id, target, req, resp)
}

// RequestPreVote denies the vote locally while this node may not campaign. The node still votes
// for others.
func (t raftTransport) RequestPreVote(id raft.ServerID, target raft.ServerAddress, req *raft.RequestPreVoteRequest, resp *raft.RequestPreVoteResponse) error {
	if !t.mayCampaign() {
		*resp = raft.RequestPreVoteResponse{Term: req.Term}
		return nil
	}
	return t.NetworkTransport.RequestPreVote(id, target, req, resp)
}

// SetHeartbeatHandler makes raft handle each heartbeat twice, because of a race in raft 1.7.3. A node
// that times out while it stores the heartbeat's new term becomes a candidate that has a leader, and
// votes for no other node until the next heartbeat. If the leader has failed, there is none.
//
// A heartbeat writes to the disk only if it has a new term. One is handled at a time, so that only one
// can wait for a disk that hangs.
func (t raftTransport) SetHeartbeatHandler(handle func(raft.RPC)) {
	busy := make(chan struct{}, 1)
	t.NetworkTransport.SetHeartbeatHandler(func(rpc raft.RPC) {
		if acquired := t.acquire(busy); !acquired {
			rpc.Respond(nil, errDiskHangs)
			return
		}
		defer func() { <-busy }()
		handle(raft.RPC{Command: rpc.Command, RespChan: make(chan raft.RPCResponse, 1)})
		handle(rpc)
	})
}

// acquire waits for a semaphore. It gives up if that is taken while the disk hangs.
func (t raftTransport) acquire(semaphore chan<- struct{}) (acquired bool) {
	select {
	case semaphore <- struct{}{}:
		return true
	default:
	}
	select {
	case semaphore <- struct{}{}:
		return true
	case <-t.whenHung():
		return false
	}
}

// slowLinkConn extends raft's deadline for a request as the request is sent, so that an entry of
// any size passes a slow link, while a dead node is still detected soon.
type slowLinkConn struct {
	net.Conn
	deadline time.Time // as set by raft
	sent     int64     // bytes written since then
}

func (c *slowLinkConn) SetDeadline(t time.Time) error {
	c.deadline = t
	c.sent = 0
	return c.Conn.SetDeadline(t)
}

func (c *slowLinkConn) Write(p []byte) (written int, err error) {
	for written < len(p) {
		chunk := p[written:min(len(p), written+writeChunk)]
		c.sent += int64(len(chunk))
		if err := c.extendDeadline(); err != nil {
			return written, err
		}
		n, err := c.Conn.Write(chunk)
		written += n
		if err != nil {
			return written, err
		}
	}
	return written, nil
}

func (c *slowLinkConn) extendDeadline() error {
	extended := c.deadline.Add(time.Duration(c.sent) * (time.Second / minLinkRate))
	if latest := time.Now().Add(maxStall); extended.After(latest) {
		extended = latest
	}
	if c.deadline.IsZero() || !extended.After(c.deadline) {
		return nil
	}
	return c.Conn.SetDeadline(extended)
}
