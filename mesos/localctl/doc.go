// Package localctl lets other processes control a `dewar local` cluster through a socket that is
// associated with the cluster's scheduler.
//
//	Send("127.0.0.1:8081", "kill-agent 2") ─ a line ─▶ the cluster's process
//	                                       ◀─ a line ─ "+" and the result, or "-" and the error
//
// The socket is an abstract Unix socket named after the scheduler's port, so it leaves no file
// behind. A local process that can reach the scheduler's API can also reach the socket, because
// both belong to the same network namespace. The kernel reports the peer's user ID.
//
// Package local implements the commands.
package localctl
