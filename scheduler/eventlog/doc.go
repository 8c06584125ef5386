// Package eventlog tells in the scheduler's log what happens in the cluster.
//
//	store.Follow ─▶ follower ─▶ requests, tasks, updates, drains ─┐
//	                                                              ├─▶ slog.Logger
//	the leader's loop ─▶ Agents ─▶ lost and returning agents ─────┘
//
// Every node follows all events, so it knows the previous state of each task when it becomes the
// leader. It logs only the events that it has recorded itself (store.AppliedEvent.Own). No event is
// therefore logged twice, whether by two nodes or after a restart, and none falls between two leaders.
// A node that is killed loses the records that it has not written yet.
//
// The end of a task's flapping (readiness.go) is not an event, so the node that leads at that time logs
// it. Only a later event shows the others that there was such a node. Without one, the next leader
// repeats the record rather than lose it.
//
// The follower is a subscriber of the store, so it cannot delay scheduling. It formats only the
// records whose level is enabled.
//
// People who read the log need not have the deploy role. Records therefore contain nothing of a
// job's configuration but the command of a one-off job, and only messages that the read role sees
// in the API. The logger must redact URLs, as package logging does.
//
// The names of the attributes and the values of "event" are released; see
// docs/operations/monitoring.md.
package eventlog
