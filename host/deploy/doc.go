// Package deploy replaces a task on this host with a new one, for "dewar run --replace". It also
// waits for a task that "dewar run --detach" has started, and goes back to an earlier task for
// "dewar start --replace" (go_back.go, restoration.go).
//
// "dewar deploy" is an atomic replacement that a comparison with the running task precedes (plan.go,
// dry_run.go).
//
// # Terms
//
// The previous task is the one with the new task's name that is active, or else waits to be resumed
// after a shutdown. With --task-id, it is the one with that ID. The new task is also called the next
// one. The two never run together, so the service is down from the stop until the new task is ready.
//
// A task is ready if its processes pass their checks. A process without checks only has to run for a
// second, or for five after a failure. A process is in a crash loop if three runs in a row have failed
// within a minute each. Package machine has the exact rules.
//
// The worker is a second process (package worker). It continues if the command is killed, also by
// Ctrl-C, and its output is then lost.
//
// A mark (launch.Pending) is a locked file in a task's directory, which keeps "dewar gc" away. Any other
// command that stops the task deletes the mark, and taskctl.Switch then starts nothing.
//
// The undo file (launch.Undo) says that the previous task is the one to start after a reboot.
//
// # Phases
//
// Deployer.Replace performs phases 1 and 7 in the command, and Replacement.Run the others in the worker.
//
//	phase                                      what is stored
//
//	1 Prepare (replace.go, previous.go).       The new task's directory, under a
//	  Download, lock the name, and choose      temporary name.
//	  the previous task. An error stops
//	  nothing.
//
//	2 Stop the previous task                   Its mark, the undo file, and then the
//	  (replacement.go).                        stop in its journal.
//
//	3 Create and start the new task. If        Its directory, and its mark.
//	  that fails, restore the previous one,
//	  even without Atomic.
//
//	4 With Atomic, wait until the new task     At that moment, its supervisor syncs the
//	  is ready or has succeeded.               work of its steps and removes the undo file.
//
//	5 With Atomic, hold the trial              Nothing. After an acceptance, the work of
//	  (trial.go).                              the steps is synced.
//
//	6 If phase 4 or 5 has failed, undo         The undo file again, the stop of the new
//	  (undo.go): stop the new task, and        task, and a new start in the journal of
//	  start the previous one again.            the previous one.
//
//	7 After an undo, wait for the previous     Nothing. The worker has removed the undo
//	  task. Without Atomic, wait for the new   file and the marks, and unlocked the name.
//	  one (detach.go).
//
// Another replacement or a restart of the task waits for the lock of the name, whereas a Restoration
// interrupts its holder as "dewar stop" does. ReplaceInForeground only prepares,
// stops and creates, without a lock, a worker or an undo.
//
// From the stop to the start, an error of the host does not end the work: each step is repeated until
// the error ends (taskctl.Controller.Retry). Only the creation of the new task is not, because the previous
// one is then restored. The worker gives up only on a disk that must be unmounted for a repair.
//
// An undo gives the previous task its sandbox and ports back, but not the data that its volumes had. Its
// steps, such as a migration, run again. One that now fails despite its retries only causes a warning.
//
// # Where success is decided
//
// Phase 4 fails if the task fails, enters a crash loop or reaches the timeout, or if a check stops a process
// that has never passed a probe. Otherwise trial.judge decides, without I/O. A task that fails either phase is
// stopped, even if there is no previous one.
//
//	exit status   with Atomic
//
//	0             The release is accepted, possibly with warnings.
//	1             It has failed. The last line says whether the previous task is ready again.
//	3             Another command, or a shutdown, has stopped the new task.
//	5             Another command has stopped the previous task in phase 2; or the host is
//	              shutting down, or a third task has a volume.
//	100, 111      Invalid input; a failure of the host, or the death of the worker.
//
// # Interruptions
//
// Killing the command in phase 1 changes nothing, and killing it later does not affect the worker.
//
//	in phase  "dewar stop NAME"            the host goes down,     the worker is killed
//	                                       and then resumes
//
//	2         nothing runs; status 5       the previous task       nothing is started
//	3, 4      nothing runs; status 3       the previous task       the new task stays, if it exists
//	5         nothing runs; status 3       the new task            the new task stays
//	6         nothing runs; status 1       the previous task       nothing more is started
//
// An undo file that has outlived its worker is settled by the next "dewar resume" or replacement
// (interrupted.go): the new task is stopped, and the previous one is resumed or replaced. That cannot
// happen in phase 5, or once an abandoned new task has been ready, because the file is gone. Without
// Atomic, it is removed as soon as the new task has started a process.
package deploy
