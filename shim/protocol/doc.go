// Package protocol defines the wire protocol and the file formats that the shim shares with the
// supervisor and with readers of task directories. In the protocol and in file names, "brain"
// means the supervisor and "bell" a notification.
//
// The shim links this package, so it imports little.
//
// # Protocol, version 1
//
// The socket is <task>/shim.sock, a stream socket with mode 0600 that serves one supervisor
// at a time. A new connection from the shim's uid closes the previous one and drops its
// unread requests. A frame is a length prefix (4 bytes, big endian, at most 4092) followed
// by NUL-terminated fields. Anything else is rejected with "no", and the connection is
// closed.
//
//	supervisor                                shim
//	  │ ───────────── connect ────────────────▶ │
//	  │ ◀─ hello VERSION PID START BRAIN ────── │  the shim's pid and start time, its supervisor's pid
//	  │ ◀─ run DIR STATE PID ────────────────── │  one for each run that is not yet seen
//	  │ ◀─ strays N ─────────────────────────── │  number of orphans that belong to no known run
//	  │ ◀─ listed ───────────────────────────── │
//	  │ ── hello VERSION ─────────────────────▶ │  supervisor is running   ok
//	  │ ── spawn DIR ─────────────────────────▶ │  start it, once          ok | no: could not be started
//	  │ ── signal DIR NUMBER group|main [UNTIL] ▶ │  record, deliver         ok | no
//	  │ ── kill DIR ──────────────────────────▶ │  until all have exited  ok | no
//	  │ ── clear ─────────────────────────────▶ │  kill every process of the task  ok
//	  │ ── seen DIR ──────────────────────────▶ │  forget it               ok | no: it has not ended
//	  │ ── list ──────────────────────────────▶ │  hello, run …, strays, listed
//	  │ ── end ───────────────────────────────▶ │  exit after the supervisor  ok | no: processes remain
//	  │ ── pipes ─────────────────────────────▶ │  send the read ends of log pipes, now and later  ok
//	  │ ── next ──────────────────────────────▶ │  start another supervisor at once after this one  ok
//	  │ ── rotate DIR STREAM true|false ──────▶ │  rotate the log after its current line  ok | no: it is not open
//	  │ ◀─ ok │ no MESSAGE ──────────────────── │  in the order of the requests
//	  │                                         │
//	  │ ◀─ bell started DIR ─────────────────── │  execve has succeeded
//	  │ ◀─ bell ready DIR ───────────────────── │  READY=1 or EXTEND_TIMEOUT_USEC on $NOTIFY_SOCKET (not for WATCHDOG=1: file watchdog)
//	  │ ◀─ bell ended DIR ───────────────────── │  the status is final
//	  │ ◀─ bell emptied DIR ─────────────────── │  its remaining descendants have exited
//	  │ ◀─ bell cleared ─────────────────────── │  clear is done
//	  │ ◀─ bell shutdown ────────────────────── │  the shutdown file exists: respond with any request
//	  │ ◀─ pipes DIR ────────────────────────── │  with two descriptors, before the run executes anything
//	  │ ◀─ bell list ────────────────────────── │  notifications were dropped: request a list
//
// Requests can be added without a new version: a shim rejects an unknown request, and the
// supervisor continues without it. "pipes" and "rotate" were added that way. A
// supervisor that does not request pipes receives no "pipes" frames.
//
// "rotate" applies in either mode. With true, for urgent, a repeated request does not wait for the
// end of the line.
//
// A signal with UNTIL, a boot time in ns, is a stop request. Processes that remain in the
// session after the main process has exited then get no second signal, and have until that
// time to exit. Processes that start after the request get only SIGKILL. Older shims ignore
// the field and treat these processes as if no stop had been requested.
//
// Any request may be repeated. Notifications can be lost: once 32 KB are unread,
// notifications about runs are dropped until the supervisor reads again, and it then
// receives "bell list". Notifications carry no state; the status files do. If a run exits
// before the shim has noticed its start, only "bell ended" is sent, and its status has
// started_boot. Responses are never dropped: while 128 KB are unread, the shim stops reading
// requests.
//
// # Files
//
// Each file consists of NUL-terminated key=value fields. Empty fields are padding, and
// unknown keys are ignored. version=1 comes first and end=1 last, so that truncation is
// detected.
//
// runs/<process>/<n>/spec, written by the supervisor:
//
//	version      1
//	uid, gid     numbers
//	logdir       directory of stdout and stderr, relative to the task's
//	log_uid, log_gid  owner of these and of the notify socket, if not uid and gid; else 0
//	dest         file, console, both or none
//	mode         standard (a file grows without bound) or rotate
//	log_size     bytes of one file, in mode rotate
//	backups      number of rotated files to keep
//	trimmed      1: start a new log also if another program moves it and puts a file in its place; older shims ignore this
//	notify       1: create a $NOTIFY_SOCKET
//	notify_shared 1: give it mode 0666, in a directory with mode 0700; older shims ignore this
//	watchdog     1: write the watchdog file
//	server       1: the task does not serve while this process is down; older shims ignore this and the next two
//	daemon       1: the process is down even after an exit with status 0
//	ephemeral    1: the process does not keep the task alive
//	all_cpus     1: reset the CPU affinity after joining the cgroups; older shims ignore this
//	cwd          absolute
//	user         name, for error messages
//	umask        decimal
//	nnp          1: no_new_privs
//	new_keyring  1: join a new session keyring; older shims ignore this
//	groups       supplementary groups, separated by spaces
//	arg          repeated; the first is looked up in env's PATH if it has no slash
//	env          repeated; NAME=value; the complete environment
//	end          1
//
// runs/<process>/<n>/status, replaced as a whole at every change. The shim writes
// status.next and exchanges the two files. status.next exists from the spawn on, with its
// blocks allocated:
//
//	version      1
//	state        forked: its process exists; running: its command was executed; ended
//	pid, start   of the main process; clock ticks since boot
//	boot         the host's boot ID; the three together are globally unique
//	shim, shim_start   the shim that started it
//	started_wall, started_boot   when its command was executed, ns; 0 before
//	ready        1: it sent READY=1
//	times        1: the logs have a timestamp index, unless they were written at a single time
//	secrets_fd   the shim's descriptor of a memfd that is named after the run's directory and holds the
//	             secrets that the run got, each after its length (4 bytes, big-endian); absent from older shims
//	signals      that the supervisor requested, each once, recorded before delivery
//	stop_until   boot time in ns by which it must exit, after a stop request
//	stop_tick    clock tick at which the stop began; absent from older shims
//	stop_heard   clock tick at which all its processes got the signal; 0: only the main process did
//	dropped      bytes that could not be written; the first such byte causes a new status, except in older shims
//	console_dropped   the part of these that was for the console; absent from older shims
//
// and for an ended run also one of error, signal with core, and exit:
//
//	error        message: why it could not be started
//	signal, core
//	exit
//	ended_wall, ended_boot   when its main process and its session were gone, ns
//	utime_ns, stime_ns, maxrss (bytes)
//	left         number of live descendants in other sessions; 0 when emptied
//	stdout_bytes, stderr_bytes   written to each log, in all its files; absent from older shims
//	lingered     1 if the rest of the session had to be terminated, a second after exit status 0
//	tail         up to 4096 bytes of the end of stderr, unless exit is 0
//	end          1
//
// runs/<process>/<n>/watchdog exists from the start. It is overwritten in place whenever
// the run sends WATCHDOG=1 on its $NOTIFY_SOCKET, before anything else is received there.
// There is no notification for it:
//
//	version      1
//	socket       the $NOTIFY_SOCKET
//	at           boot time in ns of the last WATCHDOG=1, 20 digits; 0: none yet
//	again        the same: if a reader sees two different numbers, the file was being written, and it reads again
//	end          1
//
// brain-failing records why the supervisor keeps failing: exit, signal or error of the last
// one; wall, the time; count, the number of consecutive failures; next, the time of the next
// start; stderr, the last 2 KB of brain.log. The shutdown file has the keys grace (seconds,
// a decimal fraction), by, reason and wall.
//
// The console file holds the shim's stdout and stderr, if they are redirected to it. When it
// exceeds 16 MiB, it is renamed to console.1. Logs and their directories are owned by the
// run's user, with modes 0640 and 0750.
//
// When the task directory is deleted, the shim kills the supervisor, which can no longer
// record anything, sends SIGTERM to the runs, gives them ten seconds, and exits.
package protocol
