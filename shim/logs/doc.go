// Package logs forwards the output of runs from their pipes to log files and the console. The
// shim uses it for every run, and the supervisor to save what is left in the pipes after the
// shim has died.
//
//	process ── write(2) ──▶ pipe ── splice(2) ──▶ sandbox/.logs/<process>/<n>/stdout
//	                         ▲                    indexed by .stdout.times
//	                         └ the supervisor has this end too, and does not read it
//
// A process has pipes for stdout and stderr, not files, because a process that opens the
// file again by the name /dev/stderr could erase it. O_APPEND does not prevent that, and
// with an append-only inode such an open would fail. The pipes belong to the run's user and
// have mode 0622, so that the run's processes can open them even after they have changed
// their user.
//
// The kernel moves bytes from the pipe to the file in one call, so if the shim is killed,
// each byte is in one of the two. Once all processes of the run have exited, the supervisor
// appends what is left in the pipe (SaveRemaining) before it records the run as lost. On
// file systems without splice(2), and for console output, up to 64 KB may be written twice.
// splice(2) rejects files opened with O_APPEND, so the shim checks the file size before each
// write, since users truncate logs that have grown too large (append.go).
//
// A pipe is read until it has no writers, even after its run has ended and been forgotten:
// an untracked daemon started by the run must not die of SIGPIPE.
//
// .stdout.times, and .stdout.1.times for stdout.1, record when each part of a log was
// written, for programs that merge logs or seek by time. They consist of 12-byte records:
// the time in ms since 1970 and the offset written at that time, 6 bytes each, big endian,
// both nondecreasing (times.go). Slow lines get one record each, and a busy log at most one
// per 1200 bytes. The file is created with the second record, so a log that was written at a
// single time has none. Package taskdir reads it.
//
// The pipes have a price: the shim handles no requests while it writes to a slow disk, and a process
// blocks when its pipe is full.
package logs
