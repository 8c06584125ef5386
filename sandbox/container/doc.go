// Package container is the supervisor's side of isolation. It describes what dewar-container
// must set up for one run, and reads whether that succeeded. It sets up nothing itself and
// imports none of the libraries that do.
//
// Its input is a run: its command, its user and the task's Isolation. Its output is two files
// in the run directory, and the command that the shim executes in place of the user's, as the
// shim's own user, in the run's cgroup:
//
//	runs/<process>/<n>/walls       the Setup, as JSON
//	runs/<process>/<n>/unstarted   an error message; exists until the user's command may run
//
//	dewar-container run <task dir>/runs/<process>/<n>
//
// # Start failures
//
// For an isolated run, the shim's response R and the status running mean only that
// dewar-container was executed. The supervisor therefore writes the unstarted file before it
// requests the run. dewar-container replaces the message with a more specific one when it can,
// and removes the file after the last step that can fail, immediately before it executes the
// user's command. If the file exists after the run has exited, whatever the cause (a library
// calling exit, out of memory, SIGKILL), the run failed to start and the file holds the reason.
// Otherwise the exit status is that of the user's command. The file is recreated only if execve
// fails.
//
// # Lifetimes
//
// Nothing outlives the runs, so there is nothing to recover:
//
//	per task      /tmp (sandbox/.tmp), /dev/shm (a directory in the host's), the unpacked
//	              root file system, and the user, ipc, uts and network namespaces: a run
//	              joins those of another live run of the task, or creates them
//	per process   its runs' writes to the image: rootfs/<process> in the task directory
//	per run       pid and mount namespaces, init, RunFiles; leftover processes exit with the run
//
// The run's main process, whose pid the shim knows, stays outside these namespaces. Use Inside
// to find a process that shares the command's view.
//
// In /proc a process sees itself and its children, but not the task's other processes.
// dewar-container also forwards signals; see package sandbox/container/runtime.
//
// Cgroups (the run starts in its own, which is at most readable from inside), ID ranges
// (sandbox/userns) and pasta (supervisor/network) are handled elsewhere.
//
// # Design notes
//
//   - Each run has its own pid namespace, because a shared one would end with its first process.
//   - Cgroups are mounted read-only, because libcontainer leaves them alone only if it cannot
//     write to them. No cgroup restricts devices, so root lacks CAP_MKNOD by default.
//   - Mounts are made read-only before they are attached. In a shared root file system, one run
//     could otherwise move the target while the next is being set up.
//   - An extracted tar is under a directory that only root can enter, so that host users cannot
//     run its setuid programs.
//   - A /dev that is bound from the host is not populated, which would replace the host's
//     devices.
//   - Rlimits apply only to the command, because a Go runtime cannot start under tight ones.
package container
