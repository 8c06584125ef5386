package protocol

import (
	"strings"
	"syscall"
)

// runtimeEnv is the prefix of the shim's environment, added by the program that starts the shim
// or else by the shim itself. One P is enough (each costs 13 KB, and the default is one per
// CPU). The shim runs the garbage collector explicitly, because the collector's timer would
// wake it.
var runtimeEnv = [...]string{"GOMAXPROCS=1", "GOGC=off", "DEWAR_SHIM_TUNED=1"}

// TunedEnv returns env with the Go runtime settings that a shim requires. A shim that is
// started without them re-executes itself.
func TunedEnv(env []string) []string {
	return append(runtimeEnv[:len(runtimeEnv):len(runtimeEnv)], withSmallPages(env)...)
}

// ContainerDir returns the directory of a Mesos container, given its environment. That is
// $MESOS_SANDBOX, the path inside a container with an image. If that directory does not exist
// (the image may apply to the task only), it is $MESOS_DIRECTORY, the path on the host.
func ContainerDir(env []string) string {
	var sandbox, directory string
	for _, e := range env {
		if v, ok := strings.CutPrefix(e, "MESOS_SANDBOX="); ok {
			sandbox = v
		}
		if v, ok := strings.CutPrefix(e, "MESOS_DIRECTORY="); ok {
			directory = v
		}
	}
	var st syscall.Stat_t
	if directory != "" && sandbox != "" && syscall.Stat(sandbox, &st) == nil && st.Mode&syscall.S_IFMT == syscall.S_IFDIR {
		return sandbox
	}
	return directory
}

// OpenFiles is the directory in which a run finds its in-memory secret files, named by
// descriptor number.
const OpenFiles = "/proc/self/fd/"

// CutTunedEnv returns env without the settings that TunedEnv adds for the shim alone, and reports
// whether it had them. GODEBUG stays, because it is meant for the supervisor too.
func CutTunedEnv(env []string) (rest []string, found bool) {
	n := len(runtimeEnv)
	if len(env) < n || env[n-1] != runtimeEnv[n-1] {
		return env, false
	}
	return env[n:], true
}
