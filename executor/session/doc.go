// Package session decides what an executor sends to its Mesos agent, and when. It knows which tasks
// were launched, which updates were made, and which of them the agent has acknowledged. It is pure:
// events are the input, records and acts the output.
//
//	what happened ──▶ Step ──▶ Records: into the journal, in one append
//	                      └──▶ Acts: to be performed after that, in their order
//	journal ──▶ Replay, then TakenUp: a new process continues where the last one stopped
//
// # Updates
//
//	the task's status ─▶ changed? ─▶ time for it? ─▶ Reported ─▶ sent ─▶ accepted ─▶ Acknowledged
//	                                                  └──── every SUBSCRIBE lists it ────┘
//
// The rules for updates:
//
//   - An update keeps its uuid. It is sent until the agent has acknowledged it: by itself, in the
//     list of each subscription, and again if it was accepted but not acknowledged within 3 s,
//     then 6 s, up to a minute.
//   - Updates are sent in their order, one call at a time. The next is sent when the agent has
//     accepted the previous one, without waiting for its acknowledgement. If an update is sent
//     again, all later ones are sent again, too, but not before they are due themselves.
//   - The first three changes of state or health are reported at once. After that, and for less
//     important changes, there is at most one update per second, which always has the latest
//     status, and none while the agent is away or acknowledges nothing. A terminal state is never
//     delayed, and nothing follows it.
//   - TASK_STARTING after TASK_RUNNING is reported as TASK_RUNNING.
//   - An update that the agent refuses as a bad request is sent without its details. If it is
//     refused again, it is dropped, because it would block those behind it.
//
// # The agent's absence
//
// A stable stream that ends is replaced at once. After a failure the back-off grows from a tenth of
// a second to half of MESOS_SUBSCRIPTION_BACKOFF_MAX, because a restarted agent waits no longer
// than that for its executors. Retry-After is respected up to a minute. MESOS_RECOVERY_TIMEOUT
// counts from the loss of the agent, also if executor processes are replaced meanwhile. After that
// time, or without checkpointing after one unsuccessful attempt, the task is killed with its grace
// period.
//
// # The end
//
//	KILL        the grace period of the kill policy, else the task's; a second KILL
//	            counts if its deadline is earlier
//	SHUTDOWN    a quarter of the agent's time, at most 5 s, is kept for the last updates
//	terminal    when it is acknowledged, the supervisor may release the shim. If it is
//	            not, the same happens after the time of SHUTDOWN, the agent's absence, or
//	            the recovery timeout (at least a minute)
//	not begun   if a supervisor cannot drive the task, the next executor processes try
//	            again, for two minutes from the launch; then it is TASK_LOST
//	no task     the executor ends a minute after SUBSCRIBED, or when all tasks were refused
//
// An executor runs one task. Another task, or a group of several, is TASK_FAILED with a reason; the
// same task again changes nothing.
//
// Not in this package: clocks, randomness, the wire format, what a task is, and the translation of
// its state for Mesos.
package session
