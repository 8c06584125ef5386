// Package shim is the resident parent of a task's processes. It starts runs when the
// supervisor asks for them, waits for them, records how they end, carries their logs, reaps
// orphans, and keeps the supervisor running. The package also contains the protocol and the
// file formats that shim and supervisor share. The protocol and the names of files call the
// supervisor "brain" and a notification "bell".
//
// In: the files spec and shutdown, requests on shim.sock, signals, the ends of children.
// Out: the files status, brain-failing, brain.log, logs; answers and notifications on
// shim.sock.
//
// Deliberately absent: decisions. The shim knows no task file, no journal, no order of
// processes and no retries. It never starts a run by itself. It signals processes by itself
// only in two cases: to end what is left of a session, and to end the task while no
// supervisor works or answers. The shim must not die, so it is one loop on one thread with
// one epoll set and one deadline (loop.go), and nothing in it can block.
//
// # The protocol, version 1
//
// The socket is <task>/shim.sock, a stream socket with mode 0600, for one supervisor at a
// time. A new connection of our own uid closes the previous one, whose unread requests are
// dropped. A frame is a length (4 bytes, big endian, of what follows, at most 4092) and
// fields, each terminated by a NUL. Anything else is answered with no, and the connection
// is closed.
//
//	supervisor                                shim
//	  │ ───────────── connect ────────────────▶ │
//	  │ ◀─ hello VERSION PID START BRAIN ────── │  the shim's pid and start time, its supervisor's pid
//	  │ ◀─ run DIR STATE PID ────────────────── │  one for each run that is not yet seen
//	  │ ◀─ strays N ─────────────────────────── │  number of orphans that belong to no known run
//	  │ ◀─ listed ───────────────────────────── │
//	  │ ── hello VERSION ─────────────────────▶ │  this supervisor works   ok
//	  │ ── spawn DIR ─────────────────────────▶ │  start it, once          ok | no: could not be started
//	  │ ── signal DIR NUMBER group|main [UNTIL] ▶ │  record, deliver         ok | no
//	  │ ── kill DIR ──────────────────────────▶ │  until nothing of it lives  ok | no
//	  │ ── clear ─────────────────────────────▶ │  until nothing of the task lives  ok
//	  │ ── seen DIR ──────────────────────────▶ │  forget it               ok | no: it has not ended
//	  │ ── list ──────────────────────────────▶ │  hello, run …, strays, listed
//	  │ ── end ───────────────────────────────▶ │  end after the supervisor  ok | no: something lives
//	  │ ── pipes ─────────────────────────────▶ │  send the read ends of log pipes, now and later  ok
//	  │ ── next ──────────────────────────────▶ │  start another supervisor at once after this one  ok
//	  │ ◀─ ok │ no SENTENCE ─────────────────── │  in the order of the requests
//	  │                                         │
//	  │ ◀─ bell started DIR ─────────────────── │  execve has succeeded
//	  │ ◀─ bell ready DIR ───────────────────── │  READY=1 or EXTEND_TIMEOUT_USEC on $NOTIFY_SOCKET (not for WATCHDOG=1: file watchdog)
//	  │ ◀─ bell ended DIR ───────────────────── │  the status is final
//	  │ ◀─ bell emptied DIR ─────────────────── │  the descendants that it had left are gone
//	  │ ◀─ bell cleared ─────────────────────── │  clear is done
//	  │ ◀─ bell shutdown ────────────────────── │  the file shutdown exists: answer with any request
//	  │ ◀─ pipes DIR ────────────────────────── │  with two descriptors, before the run executes anything
//	  │ ◀─ bell list ────────────────────────── │  notifications were dropped: ask for a list
//
// Requests may be added without a new version: a shim answers no to a request that it does
// not know, and the supervisor continues without it. next and pipes were added that way. A
// supervisor that does not ask for pipes gets no frame of that name.
//
// A signal with UNTIL, a boot time in ns, asks the run to stop. Processes of its session
// that are left when the main process has exited then get no second signal, and have until
// that time. Older shims ignore the field, and treat these processes as after an end
// without a request.
//
// Every request may be repeated. Notifications may be lost: if a supervisor leaves 32 KB
// unread, further ones about runs are dropped until it reads again, and then it gets bell
// list. They carry no information of their own; the status files do. If a run ends before
// the shim has noticed its start, only bell ended is sent; its status has started_boot.
// Answers are never dropped: while 128 KB are unread, the shim reads no further requests.
//
// # The files
//
// Both consist of fields key=value, each terminated by a NUL. Empty fields are padding, and
// unknown keys are skipped. version=1 comes first and end=1 last, so that a truncated file
// is recognized.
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
//	backups      files beside that one, in mode rotate
//	notify       1: make a $NOTIFY_SOCKET
//	watchdog     1: write the file watchdog
//	cwd          absolute
//	user         name, for error messages
//	umask        decimal
//	nnp          1: no_new_privs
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
//	boot         the machine's boot id; the three together are unique for ever
//	shim, shim_start   the shim that started it
//	started_wall, started_boot   when its command was executed, ns; 0 before
//	ready        1: it sent READY=1
//	times        1: the logs have an index of times, unless they were written at a single time
//	signals      that the supervisor asked for, each once, recorded before delivery
//	stop_until   boot time in ns by which it has to end, after it was asked to stop
//	stop_heard   clock tick at which all its processes got the signal; 0: only the main process did
//
// and for an ended run also one of error, signal with core, and exit:
//
//	error        a sentence: why it could not be started
//	signal, core
//	exit
//	ended_wall, ended_boot   when its main process and its session were gone, ns
//	utime_ns, stime_ns, maxrss (bytes)
//	left         number of live descendants in sessions of their own; 0 when emptied
//	dropped      log bytes that could not be written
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
// brain-failing says why no supervisor works: exit, signal or error of the last one; wall,
// the time; count, the number of deaths in a row; next, when another is started; stderr,
// the last 2 KB of brain.log. The file shutdown has: grace (seconds, a decimal fraction),
// by, reason, wall.
//
// console is our stdout and stderr, if these are the task's file of that name. When it
// exceeds 16 MiB, it is renamed to console.1. Logs and their directories belong to the
// run's user, with modes 0640 and 0750.
//
// When the task's directory is deleted, the shim kills the supervisor, which cannot record
// anything any more, sends the runs TERM, gives them ten seconds, and ends (removed.go).
//
// # Logs
//
//	process ── write(2) ──▶ pipe ── splice(2) ──▶ sandbox/.logs/<process>/<n>/stdout
//	                         ▲                    beside it .stdout.times
//	                         └ the supervisor has this end too, and does not read it
//
// A process has pipes for stdout and stderr, not files, because a process that opens the
// file again by the name /dev/stderr could erase it. O_APPEND does not prevent that, and
// with an append-only inode such an open would fail. The pipes belong to the run's user and
// have mode 0622, so that the run's processes can open them even after they have changed
// their user.
//
// The kernel moves the bytes from the pipe to the file in one call, so if the shim is
// killed, each byte is in one of the two. When nothing of the run lives, the supervisor
// appends what is left in the pipe (SaveRemainingLogs), before it records that the run is lost. On
// file systems without splice(2), and on the way to the console, up to 64 KB may be written
// twice. splice(2) needs a file that is not open for appending. So the shim asks for the
// file's end before each write, since users empty logs that have grown too large
// (append.go).
//
// A pipe is read until it has no writer any more, even if its run has ended and was
// forgotten: a daemon that has left the run untracked must not die of SIGPIPE.
//
// .stdout.times, and .stdout.1.times beside stdout.1, say when each part of a log was
// written. They are for programs that merge logs or look for a time. They consist of
// records of 12 bytes: the time in ms since 1970 and the offset that was written at that
// time, 6 bytes each, big endian, neither ever decreasing (times.go). Lines that come
// slowly have one record each, a busy log at most one for 1200 bytes. The file is made with
// the second record, so a log that was written at a single time has none. Package observer
// reads it.
//
// # The environment
//
// These are for tests: DEWAR_BRAIN_RETRY (delays before the next supervisor: 0,1s,5s),
// DEWAR_BRAIN_WORKED (how long after a supervisor's hello brain-failing is removed: 10s),
// DEWAR_SHUTDOWN_PATIENCE (30s), DEWAR_SHIM_SCAN=1 (behave as if the kernel did not list
// children). XDG_RUNTIME_DIR is where the notify sockets of an ordinary user are made, if
// possible. A run starts without a socket if none can be made anywhere. The supervisor
// inherits the whole environment.
//
// # Contained
//
// As the first process of a Mesos container, started as dewar-shim -- BRAIN …, the shim
// uses the container's directory as the task's (contained.go). It moves what the fetcher
// has put there into the sandbox. Mesos' own stdout and stderr, which are ours as well,
// stay where they are. So do the volumes, for which it makes links in the sandbox. Mesos
// tells the framework how the container's first process has ended, so the exit code is
//
//	the supervisor's  when it had asked the shim to end: 0 if it has reported everything
//	100          the supervisor can never work, and there is no task yet
//	128 + n      signal n, and there is no task yet; later a signal is a request to end the task
//	111          no supervisor worked, and the shim has ended the task itself
//
// # A run, from spawn to reaping
//
//	shim                                       its child
//	read the spec; make status.next with its
//	blocks, logs, pipes, sockets, the list
//	block signals, fork ────────────────────▶  setsid; descriptors 0 to 2 into place, close all others
//	status: forked, pid, start
//	G ──────────────────────────────────────▶  waits for this byte before anything else
//	                                           cwd; limits; ids, umask, no_new_privs;
//	                                           parent-death signal, check that the parent still lives;
//	                                           default signal actions, none blocked
//	  ◀────────────────────────────────────────  R
//	                                           execve: closes the handshake
//	status: running; bell started
//	                                           … exits: a zombie
//	wait until its session is empty. What is left of it has, after exit status 0, one
//	  second to leave it; then it gets TERM and CONT, and after 1 s KILL. If the run was
//	  asked to stop, only processes that have not had the signal get TERM, and KILL comes
//	  at UNTIL
//	drain the log pipes and the notify socket
//	write the final status; then reap; then bell ended
//
// The handshake is a pair of seqpacket sockets. If it ends without R, the run could not be
// started, whatever its exit status is. If a system call fails (after R that can only be an
// execve), the child sends E with the number of the call in the list and the errno (op.go).
// The shim then makes the list again from the spec, to find the sentence for that call.
// Errors in a spec or a log directory are found before the fork, and are returned as the
// answer to spawn.
//
// # The step between fork and command
//
// What the child does is data: a list of system calls with their arguments, made by the
// parent (step.go) and executed by a few dozen instructions of assembly (fork_*.s). The
// child executes no other program of ours and no Go code. So it is small, with few pages of
// its own, and fast, and it works under limits of one process or of half a megabyte, under
// which a Go program cannot even start.
//
// After a fork in a program with several threads, the child has one thread, and the locks
// that other threads held stay locked in its memory for ever. So the child must not
// allocate, grow its stack (which calls the scheduler), execute a write barrier, run a
// signal handler of the runtime's, or call anything that might do so. The assembly
// satisfies that: it needs only 8 bytes of its stack frame, does not use g, and takes no
// lock. The scheduler cannot preempt it, because its signals go to the threads of the
// parent. All signals are blocked from before the fork (as in package syscall) until each
// has its default action; otherwise a handler of Go's could run. Synchronous signals kill a
// process that blocks them. What the list points to is in the parent's heap or in a
// mapping, of which the child has a copy. It stays valid until the fork has returned.
//
// The memory is copied on write and not shared (CLONE_VM), although sharing would be
// faster: processes that share memory also share oom_score_adj, and a waiting child may be
// stopped for a long time. Until its second system call the child holds copies of all our
// descriptors. So a descriptor that must not stay open in it, such as the connection with
// the supervisor, is shut down as well as closed.
//
// Descendants in sessions of their own become our children when their parents die, because
// we are the subreaper. They are attributed to a run by their session, or else by
// DEWAR_PROCESS and DEWAR_RUN in the environment with which they were executed, or else
// only to the task.
//
// # Alternatives, and measurements
//
// On 2 cores of a virtual machine, kernel 6.18, Go 1.26, stripped binaries. Memory is given
// as private anonymous / PSS of a single resident process; MB are the size of the program.
//
//   - Signals come from os/signal, system calls from x/sys/unix. With a signal handler in
//     assembly, raw system calls and no package os, a task with one process took 0.2 MB less
//     of its 5 MB, and the program was 1.7 MB instead of 1.95. The runtime's monitor thread
//     is slowed down instead (sysmon.go): 1,000 runs of `true` then take 30,000 context
//     switches, not 59,000, and a sixth less CPU. signalfd cannot work, because the runtime
//     unblocks SIGCHLD on every thread that it starts. A thread blocked in waitid cannot see
//     other children behind the zombies that we keep.
//   - GOMAXPROCS=1 is worth 0.3 MB of private memory on 2 cores (0.55 instead of 0.81), 0.6 on
//     16 and 1.5 on 64. Setting it later does not help, so it has to be in the environment
//     before the runtime starts. A shim that was started without it executes itself again,
//     which costs 1.5 ms. With two contexts a run of `true` takes 15 % more CPU.
//   - The garbage collector would first run at 4 MB, and every two minutes from then on. It
//     is switched off, and runs leave hardly any garbage, because the next run reuses their
//     memory, and paths are not copied for system calls. With 1 kB of garbage for each run,
//     and collections, private memory was 1.6 MB after 3,000 runs instead of 0.8: the
//     collector's own tables grow, and stay so. The shim still collects the garbage of runs
//     that cannot be started, and of starts of the supervisor (collect.go).
//   - After 0.2 s of rest the shim gives back the pages of its program text (trim.go): 1.6 MB
//     (PSS) instead of 2.5.
//   - The step between fork and command used to be a program, the shim once more. It took
//     0.9 ms of CPU, mostly for the start of the runtime (threads, page faults, cpuid,
//     which a virtual machine traps). As a list it is a fork, an execve and 20 calls.
//   - If a process writes its log file itself, each byte is copied once; with a pipe it is
//     copied twice. When lines come in quick succession, the shim waits for a millisecond
//     before it reads them: with a wake-up for each, a process that prints lines of 100
//     bytes cost twice as much (BenchmarkPrinting).
//   - Waiting for R and for execve separately woke the shim twice for each run; it now
//     waits only for the end of the handshake.
//   - A run costs seven inodes (directories, spec, status with status.next, logs). ext4 makes
//     one in 6 µs, but in 370 µs in a block group where thousands have just been removed, as
//     in /tmp after tests, because it looks at each of these first. So measure elsewhere.
//   - Removing status.next at the end of a run takes little CPU time, but waits for the disk
//     where freed blocks are discarded at once. 1,000 runs, 64 at a time, took a quarter
//     longer there.
//
// Result for a task with one sleeping process, in kB: private anonymous memory 780, PSS 1620;
// no context switch of any thread while nothing happens. After 100 and 1,000 runs that have
// ended, 8 at a time, private memory is 796 and 808.
package shim
