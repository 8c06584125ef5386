// Package machine is the pure part of the supervisor: it decides how one task runs.
//
// The input is a task and the records of its journal, one by one (Apply). At any time the
// machine returns the records to write next and the acts that follow them (Decide), the
// time at which that result changes without a new record (Deadline), the acts that may be
// outstanding after a recovery (Outstanding), a view of the whole state (State) and the
// failures that explain it (Why). Deliberately absent: clocks, goroutines, logs, files,
// processes.
//
// The supervisor, which decides, and the observer and the CLI, which only read, fold
// records with the same code. That is why this is a separate package and not
// a file of package supervisor. It imports only task, healthcheck/judge and internal/health,
// which are pure as well, and the standard library; a test checks that.
//
//	           the loop (package supervisor)                 machine
//	notification, request,
//	timer ─────────────────▶ read the actual state
//	                         Judge / HandleRequest ────────▶ which record
//	                         journal.Append(Encode(record))
//	                         Apply(at, record) ────────────▶ fold
//	                    ┌──▶ Decide(now) ──────────────────▶ []Decision{Record, Action}
//	                    │    journal.Append(records)
//	                    │    Apply each ───────────────────▶ fold
//	                    └─── perform the acts, until Decide is empty
//	                         set the timer to Deadline()
//
// Every start is a recovery: New(task); Replay(payload) of every record, or a Created if
// there is none; Attached; Judge for the runs that have ended meanwhile; perform
// Outstanding(); continue with Decide. Readers only Replay (or Decode and Fold).
//
// Decide and HandleRequest change nothing. If the disk is full and a proposed record cannot be
// written, the loop does not apply it, and Decide proposes it again later. After
// SetDiskFull(true) Decide starts nothing, but still stops, kills and ends runs. Apply returns
// an error for a record that is invalid in the present state, and then has changed
// nothing.
//
// # What the loop has to do
//
//   - After a Attached with a new boot id all processes of the old boot are dead. The loop
//     calls Judge for every run of Live(), with its status file or as Lost. The fold itself
//     sets deadlines and floors of the old boot to the past, and forgets the descendants
//     that its runs had left.
//   - After the shim has died and its processes have been killed: Judge (Lost) for every
//     run of Live(), and OrphansExited for every run of Orphans().
//   - Before Cleared: an Ended for every run of Live(). Apply requires it. Runs of Orphans()
//     need no OrphansExited then, because Cleared covers them.
//   - Outstanding may repeat acts that have been performed. Spawn, Kill and Clear are
//     idempotent. The loop must not repeat a Stop or Signal whose signal is in the run's
//     status file. (If that entry is from an earlier request for the same signal, the kill
//     after the stop still comes in time.)
//   - Outstanding returns no Spawn for a run whose Forking is recorded but which was told
//     to stop before it was spawned. If the shim does not know the run and there is no
//     status file, the loop judges it as Exit{Unspawned: true}.
//   - After every record the loop freezes or thaws the task according to Paused. It tries a
//     ResizeRequested or a PauseRequested before it records it. After a recovery Limits and Paused
//     define what must be in effect.
//   - If an OOM kill ended the run, the OOM field of its Ended names the limit. An
//     OOM kill that the run survives is an OOMKilled. Unkillable names processes that were
//     killed and still live; the loop records it again after each Attached.
//
// # Edges
//
// An edge delays the start of its successor. It is evaluated before each run of the
// successor. It stops a running successor only if on_lost requires it. The required state of
// the predecessor at that moment:
//
//	           no run yet  live                   between runs,  finished         failed
//	                                              or held
//	started    no          yes, permanently, as soon as a Started has ever been recorded
//	ready      no          the live run has       no             if its last run  no
//	                       reported readiness                    had been ready
//	                       and is not being
//	                       stopped
//	healthy    no          it has passed all its  no             no               no
//	                       checks and is not
//	                       being stopped
//	success    no          no                     no             yes (1)          no
//	exit       no          no                     no             yes              yes
//
// (1) An ephemeral process that gave up after max_failures counts as finished for the plan
// and for exit, but it has not succeeded, so it does not satisfy success. A step whose failure
// is tolerated after an undo satisfies ready and success; see steps.go.
//
// A finished or failed process that a user restarts is no longer finished or failed. The
// table then applies to its new state. Running successors are not affected.
//
// A live run can lose its readiness or health. With on_lost: stop the successor's run is
// then stopped at once; with restart it is stopped as soon as all such edges of the
// successor are satisfied again. Neither counts as a failure, and the next run waits for
// its edges as usual. In a paused task the run is stopped only after the task continues.
//
// ready_timeout applies only to a process for which a successor waits with an edge "ready"
// or "healthy". It counts from the start of the run until the run has been ready or healthy
// once; 0 means no limit. It does not count time during which the task was paused or, if
// health is required, one of the checks was snoozed; overlapping times are subtracted once.
// An Extended gives a run more time to become ready, or to end after it was signaled to stop.
//
// max_runtime counts from the start of a run, without the same times. A run that lasts longer
// is stopped, and has FAILED however it ends.
//
// # Checks
//
// The machine reports which checks to probe (ActiveChecks, and ActiveChecksVersion, so that the loop need
// not compare), judges the results (EvaluateResults) and acts on the verdicts:
//
//	ActiveChecks ──▶ probe them repeatedly ──▶ results, collected in the loop
//	              EvaluateResults(check, run, all since the last record) ──▶ Probed, or not yet
//	              journal.Append, Apply ──▶ the verdict ──▶ Decide
//
// Which checks are probed, which results count, and what they lead to:
//
//   - The checks of a process belong to a run, which starts without any results. They are
//     probed from Started until the run is to be stopped: first the startup checks, and the
//     others when all of these have passed.
//   - The task's own check is probed from the first start of an ordinary process on, with run
//     number 0. Like everything else it restarts after a reboot.
//   - No check is probed and no result counts while the task is paused, is ending or is to be
//     killed, nor for a run that is being stopped or has ended.
//   - A record is written when something changes that may affect the next verdict, or when
//     ten results have been collected. So if a supervisor dies, only results without effect
//     are lost, never a failure or a grace period. A new supervisor does not change a
//     verdict before it has its own result.
//   - An unhealthy verdict with the action fail_task ends the ordinary plan as FAILED. With
//     restart the run is stopped; if that ends it, it is FAILED with the verdict as its
//     reason, and no further verdict is made for it. With none the verdict is only
//     reported, and edges take it into account. A check that is misconfigured fails
//     the task, whatever its action, unless this or an earlier run has passed it: then
//     something that it needs was removed, and it counts as an ordinary failure.
//   - While a check is snoozed, all its results are recorded as Snoozed. A snooze ends at a
//     boot time and does not survive a reboot. A second snooze of the same process and
//     check replaces the first.
//
// # Restart budget
//
// With a restart budget (NewForLaunch), the action of a liveness check waits for the scheduler's
// permission. The task has one request, for all its checks, which Health reports. Each arrow is
// a PermissionChanged record:
//
//		none ─ requested ─▶ waiting ─ granted, timed_out ─▶ restarting ─ released ─▶ none
//		                     │ ↺ deferred, renewed
//		                     └ withdrawn ─▶ none
//
//	  - While the task waits, its checks are probed as before. The request is withdrawn when
//	    DeferredVerdicts is empty: the checks have recovered or are snoozed, the runs are being
//	    stopped or have ended, or the task is paused.
//	  - HandleRestartReply accepts only replies to the current ID. One record both uses a grant and
//	    makes the verdicts take effect, so a crash can neither repeat nor lose the restart.
//	  - After a grant, verdicts take effect at once until the task is listed. After a timeout, the
//	    next verdict makes a new request.
//	  - A check that was healthy stays so for edges, and for service discovery unless the
//	    scheduler unlists the task. Otherwise a shared cause would still take down every instance.
//
// # Health
//
// Health derives the task's health.Summary from the folded state; docs/reference/tasks/health.md
// defines its terms. A process becomes up by staying alive, for which no record is written.
// Health is therefore a function of the boot time, which the supervisor and the readers of
// a journal evaluate alike, and NextChange tells the loop when to evaluate it again.
//
// # Before the signal
//
// When the ordinary plan of a task with lifecycle calls is over and an ordinary process
// is still alive, the machine makes these calls first. The reason does not matter: a kill, a
// check, a failure, or the end of all processes that the plan waits for. Until the calls
// are over no run is signaled to stop (a run that was signaled earlier is killed at its deadline).
//
//	Cleaning ─▶ Calling graceful ─▶ Calling shutdown ─▶ HooksDone ─▶ Stopping …
//	               └ until no ordinary process runs, its wait is over, or Called
//	                 says that the call had no effect; likewise for the second
//
// Thermos made the calls only when it was signaled to stop: when a plan was over, it sent
// signals at once to the processes that still ran.
//
//   - A call is Delivered if a process may act on it. A 404, 405 or 501 response, or a refused
//     connection, means that none does. If there is no response, or the connection breaks
//     after the request was sent, a process may have received it, and the wait continues.
//     The machine waits for a response for at least a second, however short the wait is.
//   - A run that ends during a call has ended by itself, so its exit status counts.
//   - A run with a pre_stop that is RUNNING gets it before its stop signal, whatever the
//     reason for the stop, but never before a kill. Its stop_timeout begins with the
//     signal. A run that ends after its PreStopping counts as stopped by us: it is KILLED,
//     or whatever a stop for that cause makes of it.
//   - Once a pre_stop has begun, the stop signal always follows, even if the reason for the
//     stop disappears. From its beginning on the run does not count as ready.
//   - If task.Validate accepts a task, there is time for each part in full: the calls, the
//     pre_stops, and the stop_timeouts of processes that are stopped one after another. If
//     there is less time, for example because a kill has a shorter grace, each part gets
//     its share (task.StopShare), so that there is always time for the signal. A kill that
//     shortens the budget also shortens the parts that are in progress. When the budget is
//     exhausted, all parts end.
//   - The deadlines are in the records. After a recovery Outstanding repeats a call or a
//     pre_stop that is not known to be over. So each is made at least once, and possibly
//     once more for each supervisor that dies meanwhile.
//
// # Rules that the specification leaves open
//
//   - backoff: the floor is the shortest time between the end of a run and the next start.
//     After n failed runs in a row it is min_duration × 2ⁿ, at most backoff.max. A run that
//     lasted backoff.reset resets it, even if the run failed itself. KILLED, LOST and short
//     successful runs do not change it. A run's length and the floor are computed from the
//     run's end by the shim's clock.
//   - A user's restart of a live run has the same effect as a request just after that run's
//     end, whatever the end was: there is no floor, and if the run finished or failed the
//     process permanently, the process becomes runnable again with 0 failures. Start does the
//     same and releases a held process. Edges, max_concurrency, orphans and a full
//     disk still delay the next run.
//   - A user's stop holds the process. If its run ends by itself before the signal is
//     delivered, its exit status counts as usual. Finished and failed processes are not
//     held.
//   - The descendants that a stopped run has left are signaled to stop as well, and killed at
//     the end of the same stop_timeout; the next run waits for that. After a user's restart
//     the same is done with what is left of a run that had ended by itself. Before a next
//     run that no user has requested, they are killed at once. With leave none of this is
//     done.
//   - A run that ended by a signal which a user had sent is KILLED.
//   - A plan is stuck if no process that it waits for (a non-ephemeral one that is not
//     finished or failed) runs, may start, is held, or waits only for time, for
//     max_concurrency or for orphans. An ephemeral process counts only while such
//     a process waits for it, directly or through other ephemeral processes.
//   - max_failures of the task ends only the ordinary plan. The final plan ends when it is
//     complete or stuck, or when the budget is exhausted.
//   - In CLEANING, descendants that ended runs have left are stopped in the same order as
//     their processes would be.
//   - A finalization_wait of 0, like a kill with grace 0, is a budget that is exhausted at
//     once: everything is killed and the finalizers are skipped.
//   - max_concurrency counts only runs, not the descendants that ended runs have left. No
//     slot is reserved for a process whose orphans are being killed.
//   - While the task is paused, nothing is started and no ready_timeout expires. A kill, or
//     any other end of the ordinary plan, unpauses the task.
//   - Denied, DiskExceeded (unless the task requested only a warning) and, with oom: task, an
//     OOM kill end the ordinary plan as FAILED. So does a fatal StorageDetached.
//   - After StorageWaiting nothing is started, and a task that ends skips its finalizers.
//   - Restart, stop and start apply to ordinary processes while the task is ACTIVE. A
//     signal may be sent to any live run.
//
// # Cost
//
// The cost of an event depends on what it changes: the process, the successors whose edges
// it satisfies, and O(log n) in two heaps. Decide visits only the processes that may start
// or have to be stopped. The beginning of a phase visits all processes once, and so does
// each call of State or Health, and Decide while the plan waits only for ephemeral processes.
//
// Replaying 100,000 records of 33,000 processes takes 0.2 s of CPU time (speed_test.go;
// one core of an x86 server), half of it for decoding them (decode_run.go).
package machine
