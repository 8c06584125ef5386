// Package shim implements the long-running parent of a task's processes. It starts runs at
// the supervisor's request, waits for them, records how they exit, forwards their logs,
// reaps orphans, and keeps the supervisor running.
//
// Only cmd/dewar-shim imports it. Package protocol describes its socket and its files,
// package spawn what happens between fork and exec, and package logs how output is forwarded.
//
// The shim reads the spec and shutdown files, and handles requests on shim.sock, signals,
// and child exits. It writes the status, brain-failing and brain.log files and the logs, and
// sends responses and notifications on shim.sock.
//
// The shim has no policy. It knows nothing about task files, the journal, process order or
// retries, and never starts a run on its own. It signals processes on its own in only two
// cases: to stop the remainder of a session, and to stop the task when no supervisor can
// (shutdown.go, removed.go and failed_disk.go). The shim must not die, so it is one non-blocking
// loop on one thread, with one epoll set and one deadline (loop.go).
//
// # Environment
//
// These variables are for tests: DEWAR_BRAIN_RETRY (supervisor restart delays: 0,1s,5s),
// DEWAR_BRAIN_WORKED (time from a supervisor's hello until brain-failing is removed: 10s),
// DEWAR_MAX_SUSPENSION (time until a supervisor that got SIGSTOP is resumed: 30s),
// DEWAR_SHUTDOWN_PATIENCE (30s), DEWAR_SHIM_SCAN=1 (behave as if the kernel did not list
// children). An unprivileged user's notify sockets are created in XDG_RUNTIME_DIR if
// possible. A run starts without a socket if none can be created anywhere. The supervisor
// inherits the whole environment.
//
// # Running in a Mesos container
//
// When started as "dewar-shim -- SUPERVISOR …", as the first process of a Mesos container,
// the shim uses the container directory as the task directory (contained.go). It moves the
// fetcher's files into the sandbox. The stdout and stderr files of Mesos, which are also the
// shim's, stay in place. So do volumes, which get symlinks in the sandbox. Mesos reports to
// the framework how the container's first process exited, so the exit code is:
//
//	the supervisor's  after an end request: 0 if it has reported everything
//	100          the supervisor failed permanently, and there is no task yet
//	128 + n      signal n, and there is no task yet; later a signal is a request to stop the task
//	111          no supervisor was responsive, and the shim stopped the task
//
// # A run, from spawn to reaping
//
//	shim                                       its child
//	read the spec; create status.next with its
//	blocks, logs, pipes, sockets, the list
//	block signals, fork ────────────────────▶  setsid; descriptors 0 to 2 into place, close all others
//	status: forked, pid, start
//	G ──────────────────────────────────────▶  waits for this byte before anything else
//	                                           cwd; limits; ids, umask, no_new_privs;
//	                                           parent-death signal, check that the parent is alive;
//	                                           default signal actions, none blocked
//	  ◀────────────────────────────────────────  R
//	                                           execve: closes the handshake
//	status: running; bell started
//	                                           … exits: a zombie
//	wait until its session is empty. What is left of it has, after exit status 0, one
//	  second to leave it; then it gets TERM and CONT, and after 1 s KILL. If the run was
//	  asked to stop, only processes that existed then and have not had the signal get TERM,
//	  and KILL comes at UNTIL
//	drain the log pipes and the notify socket
//	write the final status; then reap; then bell ended
//
// The handshake uses a seqpacket socket pair. If it closes without R, the run failed to
// start, regardless of its exit status. If a system call fails (after R, only execve can),
// the child sends E with the index of the call and the errno (spawn/failure.go). The shim then rebuilds
// the list from the spec to describe that call. Errors in a spec or a log directory are
// detected before the fork and returned in the response to spawn.
//
// The shim is a subreaper, so descendants in other sessions become its children when their
// parents die. They are attributed to a run by their session, or else by DEWAR_PROCESS and
// DEWAR_RUN in their initial environment, or else only to the task.
//
// # Alternatives and measurements
//
// On 2 CPUs of a virtual machine, kernel 6.18, Go 1.26, stripped binaries. Memory is given
// as private anonymous / PSS of a single resident process; MB are the size of the program.
//
//   - Signals come from os/signal, system calls from x/sys/unix. With a signal handler in
//     assembly, raw system calls and no package os, a task with one process took 0.2 MB less
//     of its 5 MB, and the program was 1.7 MB instead of 1.95. The runtime's monitor thread
//     is slowed down instead (sysmon.go): 1,000 runs of `true` then take 30,000 context
//     switches, not 59,000, and a sixth less CPU. signalfd cannot work, because the runtime
//     unblocks SIGCHLD on every thread that it starts. A thread blocked in waitid cannot see
//     other children behind the zombies that the shim keeps.
//   - GOMAXPROCS=1 is worth 0.3 MB of private memory on 2 CPUs (0.55 instead of 0.81), 0.6 on
//     16 and 1.5 on 64. Setting it later does not help, so it has to be in the environment
//     before the runtime starts. A shim that was started without it executes itself again,
//     which costs 1.5 ms. With two Ps a run of `true` takes 15 % more CPU.
//   - The garbage collector would first run at 4 MB, and every two minutes from then on. It
//     is switched off, and runs leave hardly any garbage, because the next run reuses their
//     memory, and paths are not copied for system calls. With 1 kB of garbage for each run,
//     and collections, private memory was 1.6 MB after 3,000 runs instead of 0.8: the
//     collector's own tables grow, and stay so. Failures do leave garbage, so the loop
//     watches the heap and starts the collections itself (gc.go).
//   - The runtime crashes if it cannot create a thread, so the shim reserves some at startup
//     (threads.go). That costs 0.1 MB.
//   - After 0.2 s of idle time the shim releases the pages of its program text (proc.TrimText): 1.6 MB
//     (PSS) instead of 2.5.
//   - Running the shim binary again for the setup between fork and exec took
//     0.9 ms of CPU, mostly for the start of the runtime (threads, page faults, cpuid,
//     which a virtual machine traps). As a list it is a fork, an execve and 20 calls.
//   - If a process writes its log file itself, each byte is copied once; with a pipe it is
//     copied twice. When lines come in quick succession, the shim waits for a millisecond
//     before it reads them: with a wake-up for each, a process that prints lines of 100
//     bytes cost twice as much (BenchmarkPrinting).
//   - Waiting for R and for execve separately woke the shim twice for each run; it now
//     waits only for the end of the handshake.
//   - A run costs seven inodes (directories, spec, status with status.next, logs). ext4 creates
//     one in 6 µs, but in 370 µs in a block group where thousands have just been removed, as
//     in /tmp after tests, because it looks at each of these first. So measure elsewhere.
//   - Removing status.next at the end of a run takes little CPU time, but waits for the disk
//     where freed blocks are discarded at once. 1,000 runs, 64 at a time, took a quarter
//     longer there.
//
// Result for a task with one sleeping process, in kB: private anonymous memory 870, PSS 1600;
// no context switch of any thread while nothing happens. After 100 and 600 runs that have
// ended, 8 at a time, private memory is 932 and 936.
package shim
