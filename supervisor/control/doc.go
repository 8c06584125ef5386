// Package control defines the requests that users can send to a task's supervisor, and a client
// for them.
//
//	dewar ──▶ <task dir>/control.sock ──▶ dewar-executor
//
// The Path constants list the requests. On a full disk, the socket may be at FallbackPath instead.
//
// The protocol is HTTP, so standard tools work (curl --unix-socket). The response is sent once
// the request is in the task's journal, which may be before it has been executed. Rejected
// requests get a 4xx status and internal errors a 5xx status, both with an ErrorResponse body.
// The supervisor accepts requests only from its own user and root, based on the socket's peer
// credentials.
//
// The server is in package supervisor, whose controlRoutes has one row for each request.
package control
