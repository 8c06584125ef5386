// Package supervisor runs one task to its end. It is a thin loop around a pure state
// machine (supervisor/machine). The loop reads what has happened from status files and
// from the kernel, writes it into the journal, and then tells the machine. What the
// machine decides is written into the journal, too, and then carried out.
//
//	shim: notifications ──▶ ┌───────────────────────────────────────────┐
//	   control requests ───▶│ loop   learn: read status files           │──▶ journal
//	   alarm: deadline ────▶│        record: journal, then machine      │──▶ shim: spawn,
//	                        │        decide: record, then act ─┐        │    signal, kill,
//	                        │              ▲───────────────────┘        │    seen, clear
//	                        └───────────────────────────────────────────┘
//
// The input is a task's directory with its task.json; the output is a finished journal.
// The supervisor may die at any instant, and the next one goes on, because there is
// only one way to start, and that is recovery:
//
//	lock ─ task.json ─ replay the journal ─ shim's greeting ─ compare ─ repeat
//	unfinished acts ─ hello ─ loop
//
//	no shim lives    what its runs have left is killed, a new shim is started, and
//	                 this supervisor ends when the new shim keeps the next one
//	a run the shim   a final status counts. Without any status, the run was never
//	does not know    started. Else what is left of it is killed, and it is LOST
//	a run the        the end of the journal was lost. What lives of the run is killed.
//	journal does     When the machine comes to this run, it is not started a second
//	not know         time: its status says how it ended
//	a journal or     quarantine: nothing is decided any more, but the task is shown,
//	task.json that   and can be killed. Likewise if it is not a regular file
//	cannot be used
//
// The order is: record, act, tell. After a death of the supervisor, acts that may have
// been performed are repeated. They are idempotent, except for signals: a signal is
// sent again only if the run's status does not show it as delivered.
//
// The status lists a signal once, without the time and the reason. That matters if a
// run already had a TERM from a user, and the supervisor dies after it recorded a stop
// and before it asked the shim for the stop's TERM. The next supervisor cannot tell the
// two apart and sends no TERM, so the run is killed at its stop_timeout. The
// alternative is worse: it would send a second TERM, which means "now" to many
// programs, whenever a supervisor dies during such a stop, which lasts seconds and not
// an instant.
//
// A full disk prevents starts, and nothing else: facts and kills are written from the
// journal's reserve. If even the reserve has no room for a fact, the shim keeps it,
// because the shim is told to forget a run only when the run's end is recorded. The
// loop polls only while the disk is full, or while dewar-container is missing because
// its package was removed; then it looks every few seconds.
//
// The caller of Run may pass callbacks (callbacks.go). They are told the state of the
// task, and the shim may exit only when the callback for the task's end has returned.
// Where the shim is the first process of a container, its death ends the task
// (shim_lost.go).
//
// On request the supervisor ends in favour of the program that is installed now, after
// that program has said that it can take the task over (upgrade.go).
//
// A user who can write task.json or the journal can have any program run as the
// supervisor's user. The supervisor therefore refuses a task directory, a task.json or
// a journal that belongs to another user.
//
// The runs of each process are born in a control group of their own. A run is over only
// when the shim says so and that group is empty, too. What is left in the group is
// killed (group_kill.go) and waited for, and recorded by name if it does not die. Limits and
// pauses are tried before they are recorded, because only trying shows whether the
// kernel accepts them. If the supervisor dies in between, the next one restores what
// the journal says.
//
// Health checks are asked beside the loop as well (health.go, healthcheck/watch). The
// loop is notified of answers, collects them, and records them when the machine says
// so. An answer from an earlier run is dropped. Decide acts on a verdict as on any
// other record. While the disk is full, answers that change nothing wait in memory, the
// last thousand of each check.
//
// One goroutine owns all state; there is no lock. The control server, the alarm, the
// shim's connection, each kill of a control group, the watches of memory and disk, and
// each attempt of a check have goroutines of their own. Run waits for all of them; for an
// attempt that does not end when it is told to, it waits no longer than 150 ms.
//
// What has state of its own is a type of its own, which knows nothing of the loop. It
// returns what is to be recorded:
//
//	taskJournal      the journal, with the machine that has all of its records
//	shimLink         the connection with the shim, and the requests to it
//	starts           runs to be started, and what some of them wait for
//	controlGroups    the groups of the task's processes: made, limited, killed, removed
//	oomWatch         which runs have lost processes for want of memory
//	healthChecks     the checks that are being asked, and their answers
//	lifecycleHooks   life-cycle calls and pre_stops in progress
//	askers           how a check, a call or a pre_stop reaches its target
//	evidenceBundles  what is saved of a run before it is killed
//	notifier         who is notified that the task fails or is well again, and when
//	diskLimit        how much the sandbox may hold, by a quota or a watch
//	controlServer    the requests of users
//	upgrade          whether the installed program can take the task over
//	cleanup          what is left to do when the task is over, or its shim has died
//	quarantined      a task that cannot be driven, only killed
//	launched         task.json, and what follows from it alone, such as a run's spec
//
// Only a part changes its fields. The loop may read them; another part calls a method, except
// that all read launched, and that quarantined embeds cleanup. TestSupervisorParts checks it.
//
// Deliberately absent: the rules (supervisor/machine), the files' formats
// (supervisor/journal, supervisor/shim), any knowledge of Mesos, and recovery from a
// panic: the shim starts the next supervisor.
package supervisor
