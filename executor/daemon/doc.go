// Package daemon implements dewar-executor. It parses the settings and runs the supervisor of
// one task, either for a task directory or for a Mesos agent.
//
// It parses its flags without a library, because flag and pflag stop at the first error. The
// executor reports all errors, and still uses the valid settings while it does.
package daemon
