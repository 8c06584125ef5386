// Package service implements the operations of the scheduler, independently of any protocol.
// Packages api (JSON), web (HTML) and thrift (Aurora) are transports over it.
//
//	token ─▶ Authenticate ─▶ Principal ─▶ Authorize ─▶ validate ─▶ admit ─▶ store.Propose
//	         tokens.go       principal.go                      role_limits.go   store.View ─▶ Redact
//
// Every operation takes a Principal and calls Principal.Authorize with the required role and
// the key of the job. Results contain only the secrets that the principal may see. A transport
// that builds its own views of the state gets a Reader, and must call Redact itself.
//
// A token can be limited to the jobs of some roles. Authorize enforces that, and checkPrivileges
// keeps such a token from starting a task that has more privileges than its role's user.
//
// A response of unlimited duration is written inside RunStream, which ends it if its token changes.
//
// A mutating operation appends at most one event to the log, so it is never applied partially.
// Only the leader serves it; other nodes return a *NotLeaderError. Any other expected failure is
// an *Error, whose Code the transport maps to its own status.
//
// DescribeRequest words such an event for the audit log. The few changes that append no event, such as
// a restore, log their Request themselves.
//
// The package contains neither the rules for jobs, which are in fsm, nor anything specific to
// Mesos.
package service
