// Package fsm is the scheduler's replicated state: its jobs, tasks and volumes, and the rules by which
// events change them. It is pure: its only input is an event, which includes the time.
//
//	request ──▶ log ──▶ State.Apply(event) ──▶ Outcome, with a Delta for package leader
//
// Every node runs Apply, and runs it again when it replays the log. So assume that an edit of this
// package changes the replay of stored logs: a rule may depend only on the State and the event, and
// a released rule can change only with a new format (format.go). Rules that can change in any release
// belong in package leader, which proposes events, or in package query, which only reads. This package
// imports neither. Package wording has the stored messages.
//
// Only Apply changes a State that is in use. The values in its maps are immutable: code copies a value,
// changes the copy and stores it. Comments such as "in a copy of a task" mean that the caller does the
// copying and storing.
//
// An event changes the desired state of an instance, or reports the status of a task. Afterward,
// settle reconciles the two: a wanted instance without an active task gets a new one, and surplus
// tasks are killed. A new kind of event therefore needs no rules for replacing tasks.
//
// For updates, start with the map under "Updates" in package leader.
//
// # Terms
//
// Names such as start_timeout and sla_policy are fields of a job file; see task.Job.
//
// Jobs and tasks:
//
//   - A job has numbered instances. A Slot names one, and an Instance is its desired state. An
//     instance is wanted if it should run.
//   - A service is a job whose tasks are always replaced. Any other job is a batch job, including a
//     cron job. A batch of an update is unrelated: it is the instances that are replaced together.
//   - A task is one attempt to run an instance. Its replacement is the next task of that instance,
//     and its ancestor the previous one. Siblings are tasks of other instances of the same job.
//   - A revision is a numbered configuration of a job (Config).
//   - A host is a machine, identified by its name. An agent is its Mesos agent, identified by an
//     ID. A host can return under a new agent ID.
//   - A session is one subscription to the Mesos master.
//   - A report is a status update of a task. It comes from the task's executor, which adds a health
//     summary, or from the master, which does not.
//
// What is known about a task:
//
//   - Active: its status is not terminal. This includes tasks that are not placed yet.
//   - Live: it is ASSIGNED, STARTING or RUNNING, so it is placed, reachable and not being stopped.
//   - Listed: it belongs in service discovery. A listed task serves.
//   - Ready: it is RUNNING, its checks pass and none of its processes is down, apart from ephemeral
//     ones. A task that is listed but not ready is degraded.
//   - Unreachable: the master has lost contact with its agent. It is PARTITIONED, and may later be
//     given up as LOST while it still runs.
//   - Unreported: it may be running, but the master has not reported it in this session. A live
//     unreported task is unconfirmed.
//   - Unrecorded: it runs, but the State does not have it, as after a restore.
//
// These kinds of doubt differ in how they end, and in what they block:
//
//   - An unreachable task blocks its replacement until it is LOST, after the delay_secs of its
//     partition_policy. With reschedule: false, that is never.
//   - An unreported task does not count as serving until any report arrives, even if it is
//     unreachable or LOST already. If it is unconfirmed, it can neither pass its watch nor be
//     promoted as a canary, and eventually becomes unreachable (leader/unconfirmed.go).
//   - An unknown instance has no timer. It limits what a rollout stops (leader/unknown.go).
//   - A LOST task blocks nothing, and is active again if it is reported running. A task that is
//     being killed is also LOST when it becomes unreachable, or has not exited after KillTimeout.
//
// Replacing tasks:
//
//   - A rollout is an update, its rollback, or a rolling restart. It is paced if the leader, and
//     not Apply, chooses the instances to replace. Every new update is.
//   - An instance is in flight from when an update starts on it until it passes, fails or is
//     skipped.
//   - The watch is the time for which a new task must stay ready in order to pass.
//   - A pulse is a heartbeat that a client sends to an update with a pulse_interval. Without a
//     recent one, the update starts on no further instance.
//   - In an overlap, an instance has two tasks: the old one, its predecessor, stays until the
//     replacement has passed. In an update, the old revision is the instance's Fallback.
//   - An instance is held while it keeps its old revision only because the new one lacks capacity.
//   - An instance is unknown if it is not known to serve, but has an unreachable or unreported
//     task that may. It may return while nothing has killed or superseded that task, which would
//     keep running if its host returned.
//   - An update skips an instance that has no host, for one of two reasons: the host of its volumes
//     cannot be used, or no host has the capacity.
//   - To move an instance is to replace its task on another host, because of a drain or of
//     reschedule_after.
//   - To supersede a task is to raise Instance.First above its number, so that it is no longer
//     wanted. First is lowered again only to keep an old task, as in cancelOverlap.
//   - A grant is the permission for an executor to restart a process. An instance has its grant,
//     which counts toward the restart budget, until it has recovered.
//
// Resources:
//
//   - The leader keeps an offer from its arrival until it is used, rescinded or declined. To revive is to
//     ask the master to repeat the declined ones.
//   - An earmark sets free resources aside for an instance or a job. It exists only in the leader.
//   - To gather is to earmark the resources that batch tasks free on one agent until a larger task
//     fits.
//   - A reservation is a Mesos dynamic reservation. Only instances with storage have one, on the
//     host of their volumes.
//   - A job is charged quota for the instances that it may run, whether or not they are placed.
//   - A victim is a task that is stopped to make room for a preemptor.
//
// # Files, in reading order
//
// A file of package leader with the same name has the leader's part of the feature.
//
// The state machine:
//
//	key.go, state.go, event.go    the State and its events
//	table.go                      task statuses; also the source of docs/reference/states.md
//	task.go, serving.go           what is known about a task
//	apply.go, settle.go           applying an event; creating and killing tasks
//	delta.go, change.go           what Apply reports to the leader, and to users
//	requests.go, remove.go        creating, scaling, killing and removing jobs
//	report.go, ready.go           status updates, and the health that they carry
//	task_exit.go                  failures and backoff
//	timeouts.go, clock.go         deadlines, and a clock that is set back
//	history.go                    how long tasks and jobs are stored
//	format.go, codec.go           compatibility between releases
//	snapshot.go, invariants.go    saving and loading; recover.go is for after a panic
//	restore.go, evict.go          a state from a backup, and the tasks that it has lost track of
//	indexes.go, lookups.go        lookup structures, and how other packages read them
//
// Replacing tasks:
//
//	update.go, update_events.go   the record of an update, and its start
//	update_rules.go               its progress; then update_failures.go, update_canaries.go
//	                              and update_end.go
//	update_unpaced.go             replaying the updates that earlier releases drove in Apply
//	update_paced.go               applying the leader's steps; the other update_*.go record
//	                              what the leader's rules require
//	overlap.go, watch_report.go   two tasks for one instance; the end of a watch
//	overlap_fallback*.go          replacing the old task of an overlap
//	unconfirmed.go                tasks on hosts that may be dead
//	revisions.go, same_tasks.go   results of revisions; see also manual_scale.go and deployments.go
//	rolling_restart*.go           restarts that a user requests
//	drain.go, sla.go              emptying a host; the policy of a job
//	restart_state.go              per-task state of the next two features
//	restart_budget.go             restart_budget: restarts that an executor requests
//	reschedule.go                 reschedule_after: leaving a host after a crash loop
//
// The rest:
//
//	agent_failures.go             hosts on which tasks fail
//	quota.go, preempt.go          quotas and preemption
//	every_host.go, absent.go      jobs with instances: all
//	volume*.go                    volumes; start with volume.go and volume_events.go
//	cron*.go                      cron jobs
//	min_run.go, format3_*.go      old rules, only for replaying old logs; so is most of
//	                              update_coordinator.go
//
// To add an event, follow "Add a scheduler event" in docs/contributing/releases.md.
//
// The scheduler is divided by what affects the replay of a log, and not by feature, which would only
// add exported names and callbacks. The rules of old formats stay next to the current ones, because
// each would otherwise need its own dispatch.
package fsm
