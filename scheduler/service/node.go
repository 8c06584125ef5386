package service

import (
	"cmp"
	"errors"
	"strings"
	"time"

	"github.com/dewarhq/dewar/internal/mtls"
	"github.com/dewarhq/dewar/internal/text"
	v1 "github.com/dewarhq/dewar/scheduler/api/v1"
	"github.com/dewarhq/dewar/scheduler/fsm"
	"github.com/dewarhq/dewar/scheduler/store"
)

// Node reports the status of this scheduler node. It reveals nothing about jobs, so its methods
// take no principal.
type Node struct {
	store   *store.Store
	session func() error // may be nil
}

// Age returns how old the state of this node may be, or 0 on the leader.
func (n *Node) Age() time.Duration { return n.store.Age() }

// IsLeader reports whether this node is the leader.
func (n *Node) IsLeader() bool { return n.store.Age() == 0 }

// IsWorkingLeader reports whether load balancers should choose this node. It ignores free space: a
// leader that found no successor with space still serves reads, and there is no better node.
func (n *Node) IsWorkingLeader() bool {
	return n.IsLeader() && n.store.HasTerm() && n.StallError() == nil
}

// StallError returns an error while this node cannot write.
func (n *Node) StallError() error { return n.store.StallError() }

// Outage explains why this node has known no leader for longer than FailoverTime, or returns nil.
func (n *Node) Outage() error { return n.store.Outage() }

// FailoverTime returns how long the nodes may take to replace their leader.
func (n *Node) FailoverTime() time.Duration { return n.store.FailoverTime() }

// Leader returns the leader, if there is one.
func (n *Node) Leader() (leader store.Node, known bool) { return n.store.Leader() }

// RequireLeader returns a *NotLeaderError unless this node is the leader.
func (n *Node) RequireLeader() error {
	if n.IsLeader() {
		return nil
	}
	return n.notLeaderError()
}

// RequireCurrent is like RequireLeader, but also fails until a new leader has applied all that its
// predecessors have committed.
func (n *Node) RequireCurrent() error {
	if n.IsLeader() && !n.store.HasTerm() {
		return &NotLeaderError{}
	}
	return n.RequireLeader()
}

// RequireReady returns a *NotLeaderError until this node has loaded the state.
func (n *Node) RequireReady() error {
	switch {
	case n.store.Ready():
		return nil
	case n.IsLeader():
		return &NotLeaderError{} // the client must not be sent back here
	}
	return n.notLeaderError()
}

func (n *Node) notLeaderError() *NotLeaderError {
	if leader, known := n.store.Leader(); known {
		return &NotLeaderError{Leader: leader}
	}
	return &NotLeaderError{Outage: n.Outage()}
}

// Session returns why there is no session with the Mesos master, or nil if there is one.
func (n *Node) Session() error {
	if n.session == nil {
		return nil
	}
	return n.session()
}

// MesosStatus returns v1.Connected if there is a session with the Mesos master, and otherwise
// the reason. It returns "" on a follower.
func (n *Node) MesosStatus() string {
	if n.session == nil {
		return ""
	}
	switch err := n.session(); {
	case err == nil:
		return v1.Connected
	case errors.Is(err, store.ErrNotLeading):
		return ""
	default:
		return strings.ReplaceAll(err.Error(), "\n", "; ")
	}
}

var errNotReady = errors.New("this node has not loaded the state yet")

// Health returns the health of this node. A node is unhealthy if it cannot write, is low on disk
// space, has not loaded the state, or has been out of contact with the leader for so long that its
// responses are stale.
func (n *Node) Health() (h v1.Health, healthy bool) {
	const maxAge = 30 * time.Second
	age := n.Age()
	h = v1.Health{Leader: age == 0, Age: age.Seconds()}
	err := cmp.Or(n.store.Err(), n.StallError())
	if err == nil { // statfs may hang along with the writes
		err = n.store.Disk().Err()
	}
	if err == nil && !n.store.Ready() {
		err = cmp.Or(n.Outage(), errNotReady)
	}
	switch {
	case err != nil:
		h.Status = text.RedactURLs(err.Error())
	case age > maxAge:
		h.Status = "no contact with the leader, or behind it, for " + age.Round(time.Second).String()
	default:
		h.Status = "ok"
		healthy = true
	}
	return h, healthy
}

// Disk returns the space in the data directory, or nil if it is unknown.
func (n *Node) Disk() *store.Disk { return n.store.Disk() }

// Certificate describes the certificates of this node. It returns nil if there are none.
func (n *Node) Certificate() *mtls.Status { return n.store.Certificate() }

// cursor returns the cursor of the last applied event.
func (n *Node) cursor() uint64 { return n.store.View(func(*fsm.State) {}) }
