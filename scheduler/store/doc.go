// Package store keeps the scheduler's state. It is a replicated log of events, and the
// fsm.State that results from them. An event that was acknowledged is on the disks of
// a quorum, and is not lost.
//
//	Propose ─ events ─▶ raft ─ fsync, here and on a quorum ───▶ State.Apply ─▶ outcomes
//	                     │                                          │
//	                     │ every node does the same                 ├─▶ View    the current state
//	                     └ snapshots beside it                      └─▶ Follow  the events after a cursor
//
// # A single node
//
// With only Dir in the Config there is a single node: without a socket, without waiting
// for an election, and without any setup. With Bind, other nodes can join; they are
// started with Join. A cluster of three or five survives the loss of one or two nodes.
// Two nodes are worse than one, because neither may fail.
//
// # Founding
//
// An empty directory may be a lost disk, so an empty node with Bind founds a cluster only in two
// cases (found.go). In both, no other cluster may have called it for a few seconds.
//
//   - Its Join names at least three nodes, each of which reports the same list and no state, and this
//     node is the first of them in sorted order.
//   - It has no Join. If another cluster calls before a user's first change, it stops with
//     ErrOtherCluster, and Open returns that error from then on.
//
// # The leader
//
// One node is the leader, and only the leader makes calls to Mesos. Leading delivers a
// Term when every event that was ever acknowledged is applied on this node. The
// scheduler's loop uses Term.Propose; changes by users go through Store.Propose.
//
//	for term := range store.Leading() {
//		for {                                // until <-term.Done()
//			outcomes, err := term.Propose(ctx, events...)
//			…
//			if term.Confirm(ctx) == nil { … call Mesos … }
//		}
//	}
//
// The log contains the beginning of each Term, and each event of a loop names its Term.
// Events of an earlier Term are rejected on every node, for example from a node that
// was frozen and continues. Confirm returns nil if no other node can be the leader yet.
// It contacts the other nodes only if a quorum has not responded for three quarters
// of a second, so it is cheap enough to call before every call to Mesos. One gap remains:
// a node may be frozen between Confirm and the last byte of the call. In that case the
// next leader has subscribed at the master, which rejects the call because of its old
// stream id.
//
// # Errors
//
// Errors from Propose can be shown to users. If the error is ErrNotLeading, ErrFull,
// ErrOldNodes or ErrUnreadable, only the events with an outcome were recorded. After any other error it
// is unknown whether the rest was recorded. If it was, it is applied before the next Term
// begins. A Rejection in an Outcome is not a store error: it is the result from package
// fsm.
//
// # Failures of a node
//
//	killed             nothing that was acknowledged is lost; a single node leads again
//	                   after some milliseconds and the time to read its state
//	a full disk        ErrFull while less than 16 MB or 8 inodes are free; reads work. A leader
//	                   transfers the leadership to an up-to-date node that has space, and
//	                   lets others win elections until it has space again (transfer.go)
//	a write hangs      after ten election timeouts, StallError is set until the write returns,
//	                   and a leader steps down unless it is alone (writes.go). So does one that
//	                   cannot begin its Term; it stops if raft is stuck in a transfer (leadership.go)
//	a slow link        batches are bounded in bytes, and timeouts grow with the bytes sent,
//	                   so the node catches up at 1 Mbit/s or more (raft_transport.go)
//	a damaged file     Open names it, and says what to do. Nothing is repaired silently
//	an event of a      the node stops, Ended is closed, and its Term is over, because it
//	newer version      must not skip what other nodes have applied
//	a panic in Apply   likewise; Err is a *PanicError. Recover reads the directory of the
//	                   stopped node, and returns its state without what panics
//	cut off, frozen    another node leads after one to three election timeouts
//	a long outage      it gets a snapshot from the leader when it is back; Age keeps growing until
//	                   it has caught up (age.go)
//	emptied            it joins under a new id, which replaces the old one at its address
//	removed            it does not join again by itself when it is restarted
//	copied             a copy with another address is not admitted while the original runs
//
// One failure cannot be detected: a directory that was replaced by an older copy of
// itself, for example by the snapshot of a virtual machine. The node then no longer knows
// what it has acknowledged and for which node it has voted. Let it join again with an
// empty directory.
//
// # Nodes of different versions
//
// The nodes of a cluster can be upgraded one by one from the last release. Propose rejects an event
// that such a node could not read, with ErrOldNodes (format.go). When all nodes support the newer
// format, it is recorded in the state, and older nodes are not admitted any more. A log of an
// earlier release is replayed, but takes no event until RequireWritableFormat has upgraded it.
//
// # Files
//
//	node         the ids of this node and of its cluster
//	log.db       the newest entries of the log (bbolt)
//	vote.db      the node for which this one has voted; its blocks are allocated in
//	             advance, because raft cannot continue if it cannot write them
//	snapshots/   the state at some entry, in the format of Backup
//
// # Backups
//
// A backup consists of JSON lines: a header, one line for each job, task and so on, and
// a trailer with the number of lines and a checksum. Restore first reads and checks all of
// it, while everything else continues. Then it writes the backup to the log, so that all
// nodes get the same state. Cursors never decrease. Lines may have any length.
//
// Out of scope: the meaning of events (fsm), reading the state of other nodes,
// and automatic removal of lost nodes, because only an operator knows that a node will
// not come back.
package store
