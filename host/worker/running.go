package worker

import (
	"bytes"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"

	"github.com/dewarhq/dewar/internal/safefile"
	"github.com/dewarhq/dewar/sandbox/cgroup/scope"
)

// AnyInScope reports whether a worker of this user runs in a systemd scope. It may be about to start a
// task there.
func AnyInScope() bool { return len(findInScopes()) > 0 }

// AnnounceShutdown tells this user's workers in systemd scopes that the host is shutting down; see Sleep.
func AnnounceShutdown() {
	for _, pid := range findInScopes() {
		_ = syscall.Kill(pid, shutdownSignal) // it may have exited
	}
}

// findInScopes returns the PIDs of this user's workers in systemd scopes.
func findInScopes() (pids []int) {
	prefix := []byte(programName + "\x00" + StepName + "\x00")
	dirs, _ := filepath.Glob("/proc/[0-9]*") // the pattern is valid
	for _, dir := range dirs {
		if comm, _ := os.ReadFile(dir + "/comm"); string(comm) != "exe\n" { // reading the cmdline of a stuck process can block
			continue
		}
		info, err := os.Stat(dir)
		if err != nil || safefile.Owner(info) != os.Geteuid() {
			continue
		}
		if cmdline, _ := os.ReadFile(dir + "/cmdline"); !bytes.HasPrefix(cmdline, prefix) {
			continue
		}
		pid, _ := strconv.Atoi(filepath.Base(dir))
		if unit, err := scope.UnitOf(pid); err == nil && strings.HasSuffix(unit, ".scope") {
			pids = append(pids, pid)
		}
	}
	return pids
}
