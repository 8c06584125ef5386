// Package admintoken manages the token of a scheduler that has no token file.
//
//	dewar-scheduler ─ Ensure ─▶ DIR/admin-token ─ Find ─▶ a client that runs as root
//
// The file is the only way to obtain the token, so its mode decides who is an administrator. It
// belongs to one node and is not part of the replicated state or of backups.
package admintoken
