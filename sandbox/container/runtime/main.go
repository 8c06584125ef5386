//go:build linux && cgo

// Package runtime implements dewar-container, which isolates one run with libcontainer and
// starts the run's command in that environment. It is the only Dewar program that needs cgo,
// because namespaces cannot be changed once the Go runtime has threads. It is not built without
// cgo, and only tasks with isolation need it.
//
//	dewar-container run RUNDIR              executed by the shim instead of the run's command
//	dewar-container enter [--beside] RUNDIR [NAME[=VALUE]… --] CMD…
//	                                        run another command inside a live run
//	dewar-container --version
//
// RUNDIR/walls describes the isolation, and RUNDIR/unstarted records why setup failed. Package
// sandbox/container writes the first and reads the second.
//
//	shim ── dewar-container run ──▶ (setup) ─── execve ──▶ @hold      the run's main process, C, outside
//	                                  └─ libcontainer's init ─ execve ▶ @init    pid 1, C, the user's IDs
//	                                                                    └─ the command
//
// With "pid: host" or "pid1: true" there is no @init, and the command is a direct child of
// @hold. @hold and @init live as long as the run; they are modes of this binary in which the Go
// runtime never starts (start.c).
//
// # Signals
//
// A signal sent to all processes of the run (the shim's "group") reaches the command directly
// and is not forwarded. A signal for the main process alone, whether queued by the shim or sent
// by another process, is forwarded, and so is one that a process in an image sends to @init.
// @hold exits as the command did: with the same status, or by
// raising the same fatal signal. Processes that the command leaves behind get SIGTERM, and
// SIGKILL one second later. If the run was asked to stop, only processes that existed then and
// were not signaled get SIGTERM or Setup.LeftoverSignal, and SIGKILL follows at the time that the
// shim wrote to RUNDIR/status (stop_until, stop_tick, stop_heard), or after one second if an older shim wrote
// none. If @hold or @init dies, SIGKILL is immediate, through the parent-death signal or the end
// of the pid namespace.
//
// # Enter
//
// enter runs CMD (default /bin/sh) with the run's user, IDs, capabilities, seccomp filter,
// environment (plus the caller's TERM), working directory, namespaces and cgroups. The caller
// provides descriptors 0 to 2; if 0 is a terminal without a session, it becomes the controlling
// terminal of CMD. The exit status or signal is that of CMD; 100 means misuse and 111 a failure
// before CMD ran, with a message on stderr. CMD is killed when the pid namespace ends or
// dewar-container exits. DEWAR_PID is the pid of the run's main process in its namespace. Each
// NAME overrides a variable of the run; without a VALUE, see container.ValuePrefix.
//
// With --beside, CMD stays in the caller's cgroups, which are those of a check or hook. On cgroup
// v2, that also requires container.KeepCgroupEnv.
//
// The exit status of run is the command's, or 100 or 111 if the unstarted file exists.
package runtime

import (
	"fmt"
	"os"
	"runtime"

	_ "github.com/opencontainers/runc/libcontainer/nsenter" // its constructor enters namespaces before Go has threads
)

const (
	exitMisuse = 100
	exitSystem = 111
)

// The kernel sends the parent-death signal when the forking thread exits, so forks must come
// from the main thread, which continues as @hold. Only an init function is guaranteed to run on
// it.
func init() { runtime.LockOSThread() }

// Main runs dewar-container with the arguments of this process and does not return.
func Main(version string) {
	if len(os.Args) == 2 && os.Args[1] == "init" {
		initMain()
	}
	os.Exit(dispatch(os.Args[1:], version))
}

func dispatch(args []string, version string) int {
	switch {
	case len(args) == 2 && args[0] == "run":
		return runMain(args[1])
	case len(args) >= 3 && args[0] == "enter" && args[1] == "--beside":
		return enterMain(parseEnterRequest(args[2], args[3:], true))
	case len(args) >= 2 && args[0] == "enter":
		return enterMain(parseEnterRequest(args[1], args[2:], false))
	case len(args) == 1 && (args[0] == "version" || args[0] == "--version"):
		fmt.Println("dewar-container", version)
		return 0
	}
	fmt.Fprintln(os.Stderr, "dewar-container is started by dewar-shim (run RUNDIR) and dewar exec (enter RUNDIR -- CMD)")
	return exitMisuse
}
