// Package clusterdeploy deploys the jobs of a file to a cluster, for "dewar job run".
//
// It is a client of the scheduler's ordinary API. It stores nothing locally and takes no lock. Every action
// is planned from the state of the cluster, so the command can be killed at any point and repeated on any
// host. The scheduler holds no lock either, and undoes no deployment by itself, so an abandoned one cannot
// block a fix. The price is that the command must keep running to start later jobs.
//
// # Terms
//
// A job is a service, a batch job or a cron job. Each configuration that is submitted for it is a numbered
// revision; scaling and stopping create none. A step is the deployment of one job. An attempt is one call of
// Run, and all attempts with the same jobs and configurations belong to one deployment until that is
// finished (records.go).
//
// An update replaces the tasks of a service. The scheduler drives it, whether or not the command is alive.
// Each new task must become ready within start_timeout (10 minutes by default), and stay so for watch (45
// seconds). Otherwise the scheduler rolls the update back or, with rollback_on_failure: false, leaves it
// failed. An update with canaries pauses after them until a user promotes them. A task is ready if its
// processes run and pass their checks, if they have any.
//
// A rollback thus concerns one update. An undo is this package's own work, with Options.Atomic: it reverts
// the other jobs that the failed deployment has changed.
//
// # Phases
//
//	phase                                    what the scheduler stores
//
//	1 Check (plan.go). Load all jobs,        Nothing.
//	  and choose an action for each.
//
//	2 Resume (resume.go), with Atomic.       If the earlier deployment is over, its
//	  Take over the changes of earlier       records are deleted. If it has failed,
//	  attempts.                              its undo is completed.
//
//	3 Deploy (deploy.go). Check the quota    A revision for each job that is created
//	  for all jobs together; a dry run       or updated. With Atomic, that of a service
//	  ends here. Then start or update each   or cron job comes with a record of what it
//	  job, and wait for it.                  replaces, in the same request.
//
//	4 After a success, finish                All records are deleted, in one request.
//	  (keepChanges).
//
//	5 After a failure, with Atomic, undo     A revision for each revert, recorded as an
//	  (undo.go), and then finish.            undo. Then the records are deleted.
//
// # Where success is decided
//
// The first error ends phase 3, and a deployment succeeds if there is none. These functions decide, and
// perform no I/O:
//
//	step.chooseAction      what a job requires, or that it is in conflict with the file
//	step.judgeUpdate       whether an update has succeeded
//	readiness.judge        whether a service works
//	step.judgeProgress     whether a batch job has succeeded
//	judgeOutcome           whether the release is kept, undone, or left to another attempt
//	judgeEarlierAttempts   whether it was deployed or has failed before this attempt
//
// outcome.go lists the exit statuses.
//
// # Interruptions
//
// SIGKILL, Ctrl-C, a timeout and an outage of the scheduler all leave the same state. Requests that the
// scheduler has received take effect, and updates and batch jobs run to their end. No further job is deployed
// or reverted. A repeated command skips the jobs that are done, joins what is in progress, and tries again
// what has failed. Without Atomic, that is all. With it:
//
//	interrupted in   state at the repetition        the repeated command
//
//	phase 1 or 2     as before                      is the same as the first
//	phase 3          work is left to do or to       continues; a failure undoes the
//	                 join                           changes of all attempts
//	phase 3          an update is rolling back      only undoes; exit status 1
//	phase 3          that rollback has ended        continues, and repeats the update
//	phase 3 or 4     no work is left                is a new deployment; a failure
//	                                                undoes only what it changes itself
//	phase 5          no revert was sent             acts as after phase 3
//	phase 5          the undo is incomplete, and    only completes it; exit status 1
//	                 a job is updating
//	phase 5          the undo is incomplete, and    completes it, and is then a new
//	                 no job is updating             deployment; exit status 1 instead
//	                                                if a revert fails meanwhile
//	phase 5          every revert has ended         is a new deployment
//
// A command that stops at canaries is like one that is interrupted in phase 3. A command with other jobs,
// or more than a day after the last change, is a new deployment, and undoes nothing of the earlier one.
package clusterdeploy
