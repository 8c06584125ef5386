// Package container is the supervisor's side of isolation. It describes for dewar-container what to
// set up for one run, and reads whether that succeeded. It sets up nothing itself, and imports none
// of the libraries that do.
//
// Its input is a run: its command, its user, and the task's Isolation. Its output is two files in
// the run's directory, and the command that the shim executes instead of the user's, as its own user, in
// the run's group:
//
//	runs/<process>/<n>/walls       JSON, Setup: what is to be set up
//	runs/<process>/<n>/unstarted   a sentence; exists until the user's command may run
//
//	dewar-container run <task dir>/runs/<process>/<n>
//
// # Runs that could not be started
//
// For an isolated run, the shim's answer R and the status running only mean that dewar-container
// was executed. The supervisor therefore writes the file unstarted before it asks for the run.
// dewar-container replaces the sentence in it by a better one where it can. It removes the file
// when everything that can fail has been done, directly before it executes the user's command. If
// the file exists when the run has ended, whatever the cause (a library's exit status, lack of
// memory, SIGKILL), the run "could not be started", and the file says why. If the file does not
// exist, the end is that of the user's command, whatever its status. Only if execve fails is the
// file written again.
//
// # Lifetimes
//
// Nothing lives longer than the runs, so there is nothing to recover:
//
//	of the task   /tmp (its sandbox/.tmp), /dev/shm (a directory in the machine's), the
//	              unpacked root file system, and the user, ipc, uts and network namespaces: a run
//	              joins those of another live run of the task, or creates them
//	of a process  what its runs have written into its image: rootfs/<process> in the task's directory
//	of the run    pid and mount namespace, init; processes that it leaves behind end with it
//
// The run's main process, whose pid the shim knows, stays outside of these namespaces. To see what
// the command sees, use Inside.
//
// In /proc a process sees itself and its children, but not the task's other processes.
// dewar-container also has to forward signals: see package main of cmd/dewar-container.
//
// Not in this package: control groups (the run is started in its own; from inside they can be read
// at most), ranges of ids (sandbox/userns), and pasta (supervisor/network).
package container
