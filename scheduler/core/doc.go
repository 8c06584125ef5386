// Package core makes the scheduler's decisions: which tasks exist, where they run, and which
// Mesos calls are made and when. It is pure: its inputs are events and the current time, and
// its outputs are values.
//
//	request ──▶ log ──▶ State.Apply(event) ──▶ Outcome
//	                      │ identical on every replica
//	                      ▼
//	offers ──▶ Leader.Decide(now) ──▶ Events for the log, then launches, kills, …
//
// # Applying an event
//
// An event changes the desired state of an instance or reports the status of a task (table.go).
// A single function, settle, reconciles the two: a wanted instance gets a new task when it has
// no active one, and if it has several, all but one are killed. A new kind of event therefore
// needs no rules for replacing tasks. The statuses in docs/reference/states.md are generated from
// table.go.
//
// # The caller
//
// The caller passes the Mesos session and its offers to the Leader, proposes the Events of each
// Decision to the log, and only then acts, using Launch.Granted. It calls Decide again after
// every event, whatever its origin, and at Decision.Wake. A Leader can be replaced at any time;
// its successor repeats the calls that are still necessary.
//
// # Volumes
//
// A Volume outlives its job, and has its own events (volume_events.go). The leader compares the
// reservations in its offers with the State, and requests the difference (volume_leader.go).
//
// # Adding an event
//
// A feature consists of an event and rules for the desired state; see update_events.go and
// update_rules.go. To add one:
//
//  1. Add a pointer field to Event and a case to applier.dispatch. The handler validates the
//     event, records the desired state in Job or Instance, and appends the instances to touched.
//  2. Later reactions to task changes are rules that settle calls for each touched instance.
//     A deadline is a time in the State with an entry in timers. If it must not expire while
//     there is no Mesos session, reset it in restartTimeouts (timeouts.go).
//  3. Tag each new field of an Event or a Record, including fields nested in a task.Job, with
//     since:"8" and omitempty (format.go), where 8 is the unreleased Format. The store then
//     rejects the event while the cluster has older nodes, and names them.
//  4. Events that older nodes understand must have the same result there. So a rule applies
//     only if one of the new fields is set, and the Leader adds new fields to its own events
//     only if State.Format allows it.
//  5. Where possible, decide on the leader and log the result, so that the rule can change without
//     a new format. Consult stopRule before stopping instances that no user named. Give a stored
//     message a messageCode.
//  6. Add the event to the generator of TestLongHistories, and its command and rules to the
//     simulation in test/cluster.
//
// The package deliberately contains no I/O and no placement logic (see package place).
//
// # Design notes
//
//   - A grant of the restart budget is in the log, but its lifetime is on the leader's clock. A
//     new leader gives each inherited grant a full lifetime, so no clocks are compared.
//   - After a preemption, the preempting job has an earmark (earmarks.go). Otherwise the victims'
//     replacements could take the capacity, and be preempted again.
//   - Only the leader computes when a cron job is due, because nodes may have different time zone
//     rules.
//   - A deleted volume's disk stays reserved until the next offer proves the deletion. Whatever
//     an offer reserves beyond an instance's needs is released, which undoes repeated operations.
package core
