// Package scheduler is the loop that keeps jobs running. While this node is the leader,
// the loop writes what Mesos reports into the log, asks package leader what to do, and
// makes the calls to Mesos.
//
//	                 ┌─────────── leader.Leader.Decide ◀──────────┐
//	                 ▼                                            │ offers
//	store ◀─ events ─ one turn ─ calls ─▶ master.Conn ─ Events ───┤
//	  │                                                           │ reports
//	  └── changes by users, timers ───────────────────────────────┘
//
// # Turns
//
// A turn takes all events that have arrived, writes them and the resulting decisions to
// the log at once, and only then makes calls to Mesos. So Mesos learns nothing that is
// not in the log: a task is assigned before it is launched, and a report is stored before
// it is acknowledged.
//
// # Errors
//
// Only the leader may make calls, so Term.Confirm is called before them. If that or a
// write fails, no call is made, and the session with the master is closed. The next
// session begins with a reconciliation of all tasks, which recovers from any lost
// message. A leader that stays cut off from the master hands over to a node that reaches it.
//
// Out of scope: the state (fsm), the decisions (leader), the storage of the log (store), the
// Mesos protocol (master), and what operators read about events (eventlog).
package scheduler
