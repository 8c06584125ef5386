// Package enter runs a command in the context of a task's process: with its user, working
// directory, environment, umask, limits and cgroups. It also signals the server in that process.
//
// It takes a View of a task with a running process and returns the command's exit status. The
// kernel enforces permissions: the package does nothing that the caller could not do without
// it.
//
//	dewar exec ─┬─ fork ▶ dewar exec-step ─ joins the cgroups, switches user ─ execve ▶ CMD
//	            │            ▲ fd 3: request           │ fd 4: R, or an error
//	            └────────────┴─────────────────────────┘
//
// The step re-executes this binary because Go's fork cannot perform this setup. After joining
// the task's cgroups it makes only raw system calls: if it exceeded a limit there, the Go
// runtime would crash with its own error messages.
//
// # Ownership of the command
//
// The command is a child of this program, not of the shim. It has its own session and is
// neither a run nor a descendant of one, so the shim ignores it and its exit does not affect
// the task. It is, however, in the process's cgroup: it shares the limits, is frozen with the
// cgroup, and is killed with it when the run is cleaned up or the task terminates. A task is
// therefore never reported as terminated while the command is alive. Its environment contains
// the run's markers, so a supervisor that cleans up after a dead shim also finds it. It is
// killed when this program dies. Without cgroups only the last two apply, and this program
// kills the command's session when the shim exits.
//
// For an isolated task, "dewar-container enter" does all of this, and the command's output passes
// through this program; see outputPipe.
//
// If the shim has its own PID namespace, as under some Mesos agents, the step starts there; see
// shimNamespaces. This program stays outside, so it outlives the container and restores the terminal.
//
// The package does not parse flags or look up tasks.
package enter
