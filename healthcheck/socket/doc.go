// Package socket implements the http, tcp and grpc checks, and the file check, which tests the
// age of a heartbeat file.
//
//	task.Check, ProcessContext ──New──▶ Prober ──Probe(deadline)──▶ Result
//
//	          dial (context, families)         exchange (http, tcp, grpc)
//	deadline ─────────────────────▶ probeConn ───────────────────────────▶ Result
//	                                 └─ lingeringClose, in the background
//
// Each probe has its own connection and a single absolute deadline, so a target that trickles
// bytes gains no time. A response must be complete, except that a very large one is read only
// up to a limit. A redirect is followed only on the same server, each on a new connection
// (redirect.go); any other counts as a response.
//
// "localhost" means 127.0.0.1 and ::1. The address that last accepted a connection is tried
// first, then the other. The request is sent once, to the address that accepted the connection.
//
// Sockets are opened and connected, and files are examined, with the IDs of the checked process
// and inside its isolation: see ProcessContext.
//
// An http check uses http.ReadResponse rather than http.Client, which would use 24 to 29% of a
// core at a thousand checks per second; the system calls alone use about 10%.
//
// A target never sees a connection reset, whether or not it has responded. A gRPC call is
// canceled first; then the prober shuts down its write side (TLS, TCP), reads until the target
// closes or 100ms have passed, and closes. The result does not wait for that. The kernel keeps
// such connections in TIME_WAIT for a minute, which is harmless because it reuses their ports.
//
// Local resource exhaustion (ports, descriptors, memory), name resolution failures and
// unreadable certificate files are inconclusive: they say nothing about the target.
package socket
