// Package worker runs the part of a command that must finish even if the command is killed.
//
// The worker is the dewar binary, started again. It has its own session and only the environment
// that Dewar reads, and is not a descendant of the command, so that neither a terminal nor a CI
// runner kills it together with the command. It stays in the command's cgroup.
//
// The command sends one request as JSON, and prints the worker's output until the result arrives.
// The worker holds none of the command's streams, which callers wait for, and exits when it is done.
// An operation that may last indefinitely calls Release, so that the command returns before that.
//
// Restarts and replacements run in a worker, and not in the supervisor, so that they work on tasks of
// any release and cost an idle task nothing. The price is that a reboot interrupts them.
package worker
