package protocol

import (
	"slices"
	"strings"
	"syscall"
)

// smallPages is the GODEBUG value that keeps transparent huge pages out of the shim and the
// supervisor. Where the kernel uses them by default, they more than double a task's memory.
//
//   - disablethp covers the heap.
//   - memprofilerate omits the profiler's table of 1.4 MB. Together with the runtime's other
//     tables, it would form a mapping that is large enough for a huge page.
//   - dewar distinguishes this value from an operator's own. The runtime ignores it.
//
// It has to be in the environment: a go:debug directive does not accept these settings, and the
// task's processes would inherit PR_SET_THP_DISABLE.
const smallPages = "disablethp=1,memprofilerate=0,dewar=1"

// withSmallPages returns a copy of env whose GODEBUG starts with smallPages. The operator's
// settings follow, and so take precedence.
func withSmallPages(env []string) []string {
	env = slices.Clone(env)
	for i, entry := range env {
		if original, ok := strings.CutPrefix(entry, "GODEBUG="); ok {
			env[i] = "GODEBUG=" + smallPages + "," + original
			return env
		}
	}
	return append(env, "GODEBUG="+smallPages)
}

// RestoreGODEBUG removes what TunedEnv has added to GODEBUG from the supervisor's environment, so
// that nothing inherits it. The runtime reads these settings only at startup, so they still apply.
func RestoreGODEBUG() error {
	value, _ := syscall.Getenv("GODEBUG")
	if value == smallPages {
		return syscall.Unsetenv("GODEBUG")
	}
	if original, ok := strings.CutPrefix(value, smallPages+","); ok {
		return syscall.Setenv("GODEBUG", original)
	}
	return nil
}
