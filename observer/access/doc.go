// Package access controls who may see a task in the web UI: the owner of the task's files, and
// root. A browser does not identify its local user, so users authenticate with tokens.
//
//	dewar open ── DIR/<port> (Unix socket) ──▶ dewar-observer identifies the user (SO_PEERCRED)
//	           ◀── http://alice:TOKEN@127.0.0.1:1338 ──
//	browser ───── GET /, Authorization: Basic ──▶
//
// A token is a UID signed with a key that only the observer's user can read. Tokens are not
// stored, and remain valid until the observer starts without the key, usually at the next boot.
// So no stream outlives its token.
package access
