// Package machine is the state machine that decides how one task runs: which process to start or
// stop, when a check has failed, and when and how the task ends.
//
// The supervisor can be killed at any moment, and its successor must neither repeat nor forget
// anything. So the state of a task is computed from a journal, and each action is written to the
// journal before it is performed. The observer and the CLI read the journal with the same code.
// The package has no clocks, goroutines, logs, files or processes: time is an argument, and
// effects are return values.
//
// # Terms
//
// The journal:
//
//   - A record (Record) is one entry of the journal. It states a fact, a user's request or a
//     decision.
//   - To fold a record is to update the Machine with it. Folding all records in order gives the
//     task's state.
//   - An action (Action) is a side effect, such as sending a signal. A Decision is a record with
//     the action that follows it.
//   - The loop is the event loop of package supervisor, which writes the records and performs the
//     actions. The shim is the parent of the task's processes. It outlives supervisors, and
//     reports each exit in a status file.
//   - Boot time is nanoseconds since the host booted. Every deadline is a boot time. A deadline of
//     0 means none, and the constant past is one that has always expired.
//
// Processes and runs:
//
//   - A process is an entry in the task file, not an OS process. A run is one execution of its
//     command. Runs are numbered from 0.
//   - A run is live from the decision to start it until its end is recorded. Its orphans are the
//     descendants that outlive it in other sessions. A process is alive if it has a live run or
//     orphans.
//   - To stop a run is to send it its stop signal, and to kill it if it is still live after
//     stop_timeout. To kill it is to send SIGKILL to it and all its descendants.
//   - A process is retired if it will not run again unless a user restarts it: it has finished, or
//     has failed with no retries left. It is held if a user has stopped it and not started it
//     again.
//   - A daemon runs again after it succeeds. It is periodic if it does not serve, that is, if it
//     has no check and uses no named port. An ephemeral process is a helper that the task does not
//     wait for. A final process runs only when the task ends; all others are ordinary. A process
//     is required if it is ordinary and not ephemeral.
//   - A one-shot process is one that is expected to finish while the task continues, such as a
//     migration. A step is an ordinary process that has in fact finished successfully. A one-off
//     is unrelated: it is a task that runs a user's command at most once.
//   - An edge is a dependency: its successor may start only when its predecessor has met a
//     condition.
//   - A plan is a set of processes that run together. The ordinary plan comes first, and then the
//     final plan.
//
// The end of a task:
//
//   - The stop deadline is the time by which the task must have stopped its ordinary processes and
//     run its final ones.
//   - To clear a task is to kill all its processes and to wait until none is left.
//   - A kill of the task is a request to end it. Unlike the kill of a run, it is graceful until
//     the stop deadline.
//   - A lifecycle call is a request that precedes the stop signals of a task, such as a POST that
//     asks a server to exit.
//   - A finished task starts over when it gets a new ACTIVE state with the same history, for
//     example after a shutdown of its host.
//
// Checks and health:
//
//   - A probe is one attempt of a check, and has a result. Package judge turns the results into
//     the check's verdict: starting, healthy or unhealthy. A snooze suspends a check for a while.
//   - A check has a role. A startup check must pass once before the other checks of its process
//     begin. A liveness check, the default, triggers its action when it is unhealthy. A readiness
//     check may change back and forth, and stops nothing unless it is misconfigured.
//   - A run is ready once it has sent READY=1, and healthy while all its checks pass. Edges can
//     wait for either.
//   - A process is up while it counts as working. A task is ready when it works as a whole, and
//     listed while it belongs in service discovery. A task's readiness does not depend on READY=1.
//   - A deployment replaces a task with a new version, and waits until that is ready. To undo a
//     deployment is to bring back the previous task.
//   - In a cluster, the scheduler runs jobs. A job has instances, which are replicas that each run
//     as one task at a time. A restart budget is the scheduler's limit on how many tasks of a job
//     may restart at once because of their checks.
//
// # The loop
//
//	an exit, request, probe      ExitRecord, HandleRequest,
//	result or scheduler reply ─▶ EvaluateResults, HandleRestartReply ─▶ a record
//	                             append it to the journal, Apply it
//	a timer ───────────────┬───▶ Decide(now) ─▶ decisions
//	                       │     append their records, Apply them
//	                       └──── perform their actions, until Decide returns nothing
//	                             set the timer to Deadline()
//
// Only SetDiskFull and Apply, which Replay and Fold call, change a Machine. If the loop cannot
// write the record of a decision, it does not apply it, and Decide proposes it again later.
//
// Every supervisor begins with recovery. It calls NewForLaunch, replays the journal or writes
// Created, writes Attached, records the runs that have ended meanwhile, and performs the
// Outstanding actions. Readers only replay. They too call NewForLaunch, because the fold depends
// on its settings. The loop also has these duties:
//
//   - After a reboot, it records the end of every run in Live, from the run's status file or as
//     lost. After the death of the shim it does the same, and also writes OrphansExited for every
//     run in Orphans.
//   - It records the end of every live run before it writes Cleared. Orphans need no record then.
//   - After every record, it freezes or thaws the task according to Paused. It tries a resize or a
//     pause before it records the request, and enforces Limits and Paused again after recovery.
//   - It writes Unkillable again after each Attached, if there still are such processes.
//
// # Files
//
// In reading order:
//
//	record.go, action.go   the input and the output; more records in record_*.go
//	machine.go             Machine, and the states of a task
//	process.go, state.go   the state of a process and of a run; State, for readers
//	validate.go, fold.go   Apply: which records are valid, and what they change
//	decide.go              Decide, Deadline and Outstanding
//	plan.go, reason.go     when a plan is over; the task's result and its reason
//	edges.go               when an edge is satisfied, and what losing one does
//	exit.go                the result of a run, retries and backoff
//	stop.go, timeouts.go   which runs are stopped or killed, and in which order
//	lifecycle.go           calls and pre_stop hooks; sharing the time for a stop
//	index.go, sets.go      the sets and counters that keep Decide cheap
//	request.go             users' requests: kill, restart, stop, start and signal
//	sandbox.go             pauses, resizes, and the disk and memory limits
//	checks.go              which checks are probed, and when results are recorded
//	checks_fold.go         acting on verdicts; snoozes
//	budget.go              the restart budget; its records are in budget_fold.go
//	health_roles.go        which processes serve, and which are one-shot
//	health_process.go      when a process is up
//	health_failures.go     failure counts, and crash loops as Health reports them
//	health.go              when the task is ready and listed
//	streak.go              consecutive failures, as users see them
//	condition.go           when to send a notification
//	snapshot.go            compacting the journal
//	after_shutdown.go      starting over after a shutdown or an undone deployment
//	steps.go               steps that fail when the task starts over
//	fold_task_state.go     how a task has ended, if its processes are unknown
//	codec.go               the encoding of records; a fast path in decode_fast.go,
//	                       which uses scanner.go
//	evidence.go            which bundles of evidence a run has
//	view.go, queries.go,   read-only views
//	diagnosis.go
//	why.go, *_why.go,      sentences for users
//	output.go
package machine
