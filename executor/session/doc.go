// Package session decides what an executor sends to its Mesos agent, and when. It tracks which
// tasks were launched, which status updates were created, and which of them the agent has
// acknowledged. It performs no I/O: events go in, records and actions come out.
//
//	event ──▶ Step ──▶ Records: written to the journal in one append
//	              └──▶ Acts: performed afterwards, in order
//	journal ──▶ Replay, then Started: a new process resumes where the last one stopped
//
// # Updates
//
//	the task's status ─▶ changed? ─▶ due? ─▶ Reported ─▶ sent ─▶ accepted ─▶ Acknowledged
//	                                          └──── every SUBSCRIBE lists it ────┘
//
// The rules for updates:
//
//   - An update keeps its UUID and is sent until the agent acknowledges it: on its own, in the
//     list of each subscription, and again if it was accepted but not acknowledged within 3s,
//     then 6s, up to a minute.
//   - Updates are sent in order, one call at a time. The next is sent when the agent has
//     accepted the previous one, without waiting for its acknowledgment. If an update is
//     resent, so are all later ones, but not before they are due themselves.
//   - The first three changes of state or health are reported immediately, and on request
//     so are the task's first readiness and its first loss. After that, and for less important
//     changes, there is at most one update per second, always with the latest status, and none
//     while the agent is unreachable or acknowledges nothing. A terminal state is never delayed,
//     and nothing follows it.
//   - TASK_STARTING after TASK_RUNNING is reported as TASK_RUNNING.
//   - An update that the agent rejects as a bad request is resent without its details. If it is
//     rejected again, it is dropped, because it would block later updates.
//
// # Restart budget
//
// The task's request travels in its health summary, and a change of it is urgent. The scheduler's
// replies are framework messages, which are passed to the supervisor unless the task is being
// killed.
//
// # Disconnection
//
// A stable stream that ends is replaced immediately. After a failure, the backoff grows from
// 100ms to half of MESOS_SUBSCRIPTION_BACKOFF_MAX, because a restarted agent waits no longer
// than that for its executors. Retry-After is honored up to a minute. MESOS_RECOVERY_TIMEOUT
// counts from the loss of the agent, even across executor restarts. When it expires, or after
// one failed attempt without checkpointing, the task is killed with its grace period.
//
// # Termination
//
//	KILL         uses the grace period of the kill policy, otherwise the task's; a second
//	             KILL applies if its deadline is earlier
//	stop request the scheduler's framework message: like KILL, with a reason and an urgency
//	SHUTDOWN     reserves a quarter of the agent's grace period, at most 5s, for the last updates
//	terminal     once the update is acknowledged, the supervisor may release the shim; without
//	             an acknowledgment, it may do so after the SHUTDOWN deadline, the loss of the
//	             agent, or the recovery timeout (at least a minute)
//	not started  if a supervisor cannot run the task, later executor processes retry for
//	             two minutes from the launch; then the task is TASK_LOST
//	no task      the executor exits a minute after SUBSCRIBED, or when all tasks were rejected
//
// An executor runs one task. A second task, or a group of several, becomes TASK_FAILED with a
// reason; a repeated launch of the same task is ignored.
//
// Clocks, randomness, the wire format, task definitions and the translation of task state for
// Mesos belong to other packages.
package session
