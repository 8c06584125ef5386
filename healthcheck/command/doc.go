// Package command runs commands in the execution context of a task's processes: exec checks, a
// process's pre_stop, and the capture before a kill.
//
// Given an ExecContext (user, directory, environment, isolation) and a Command, it returns a Result,
// or a probe result, by the deadline, whatever the command does.
//
//	Runner ── fork ▶ (in checks/p-<name>) ─ becomes the user ─ execve ▶ the command
//	   ▲  tail of its output ◀── pipe ── stdout, stderr of all its descendants
//	   └─ on exit or timeout, the cgroup is killed and verified to be empty
//
// A command is started with the same sequence of system calls as a run, but as a child of the
// supervisor and in its own session. It runs in a cgroup under checks/, next to the task's, so
// its usage does not count against the task's limits and is bounded by Command.Budget,
// and by the memory that the task leaves unused in its container (cgroup.Tree.FitChecks).
// When its main process exits or times out, the whole cgroup is killed. The supervisor reaps
// the process that it forked; the shim reaps that process's orphans. If the supervisor dies,
// the kernel kills the main process, and the next supervisor kills the rest before its first
// command. Command.Budget describes the one case in which a command leaves that cgroup.
//
// Without cgroups, a command's processes are those in its session and those that were executed
// with its DEWAR_COMMAND marker in their environment.
//
// A command gets the secrets that its run was started with. Once their files differ, a probe that
// fails is repeated with the new values (secrets.go).
//
// # Outcomes
//
//	ok             exit status 0; any remaining processes are killed
//	fail           another exit status, a signal, out of memory, or a timeout
//	inconclusive   the command could not be started (the supervisor is out of processes,
//	               memory or descriptors, or the run is exiting), or processes of the
//	               previous attempt have not exited yet or left it too little time
//	misconfigured  the program does not exist or is not executable, and no process of
//	               the task can change that. If its path is in the sandbox or relative
//	               to it, the task may still create it, and the outcome is fail
//
// Package watch schedules probes, package judge interprets their results, and the caller
// chooses the ExecContext.
package command
