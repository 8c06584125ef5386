// Package taskctl gives commands access to the tasks on this host.
//
// A Finder resolves command-line arguments to task directories and reads them; it changes
// nothing but the user's cache of statuses.
//
// A Controller sends requests to supervisors and waits for their effect. If a task
// has neither a shim nor a supervisor, the Controller starts a shim first, so commands that
// change a task recover it and commands that only read do not.
//
// A command that stops a task in order to start one retries each step in between; see retry.go.
//
// Errors carry the exit status of the command; see cmdio.ExitCode.
package taskctl
