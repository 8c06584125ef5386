// Package cmdio is how an operation on a host reports to the command that has requested it: the standard
// streams and the exit statuses. It also has the values of flags that such an operation receives.
//
// Requested output goes to stdout and everything else to stderr. A command returns
// its error instead of printing it; the root command prints it once and exits with
// ExitCode(err).
package cmdio
