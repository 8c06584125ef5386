// Package taskdir finds the tasks on this host and reads their state from their directories
// alone. It does not need a supervisor: it replays the journal itself, queries the kernel for
// the lock holders, and reports which parts of a directory are invalid.
//
// Its input is a task root or a task directory. Its output is views, records, changes and log
// lines. A damaged or incomplete task directory yields a View that describes the problem; it
// never causes a panic or affects other tasks. The package sends no requests to a shim or
// supervisor, and writes nothing but stop requests. The rules for running a task are in
// supervisor/machine, which folds the journal, and formatting is in view/taskview.
//
//	                 shim.lock, lock ── F_GETLK ──▶ PIDs of shim and supervisor
//	<task dir>/      task.json ───┐
//	                 journal ─────┴─ fold ────────▶ machine.State         ──▶ View
//	                 brain-failing, shutdown ─────▶ CrashLoop, StopRequest
//	                 runs/<process>/<n>/status ───▶ Statuses, on request
//	                 sandbox/.logs/… ─────────────▶ Tail, Lines, ReadChunk, LastLine
//
// # Read order
//
// The locks are read before the journal. A task whose locks are free no longer writes, so a
// task that just finished is never mistaken for an orphan (Unsupervised). However, the locks
// are also free for a few milliseconds between one shim exiting and the next starting.
//
// # Repeated reads
//
// Decoding JSON dominates the cost of Read. A Rereader decodes only what is new in an active task.
// What a caller derives from a Settled View can be kept under the task's Stamp.
//
// # Following
//
// Follow, Tail and Lines wait on inotify for journal appends and replacement, released locks (their
// files are closed), and files that are created, removed or renamed. The journal may be created
// after Follow is called. Follow returns when the directory is removed. At the user's limits for
// inotify, they poll.
//
// ReadChunk is for remote readers, which poll. It keeps no state between calls.
//
// # Untrusted files
//
// The sandbox belongs to the task's user. Every path component inside it is opened without
// following symlinks, and non-regular files are rejected before opening them could block.
//
// Querying a lock holder opens and closes the lock file, which releases any POSIX lock that the
// calling process holds on it. A process that holds a task's locks must therefore use ReadLocked.
package taskdir
