package launch

import (
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/dewarhq/dewar/internal/filelock"
	"github.com/dewarhq/dewar/sandbox"
	"github.com/dewarhq/dewar/sandbox/cgroup/scope"
	"github.com/dewarhq/dewar/task"
)

// ScopedTasks returns the caller's tasks that run in a systemd scope, under any task root. At
// shutdown systemd would kill all their processes at once; tasks in a service are stopped by
// that service instead. For a non-root user, only scopes of the user's own systemd instance
// count, because a login session may outlive it.
func ScopedTasks() ([]task.Dir, error) {
	comms, err := filepath.Glob("/proc/[0-9]*/comm")
	if err != nil {
		return nil, err
	}
	var dirs []task.Dir
	for _, comm := range comms {
		pid, err := strconv.Atoi(filepath.Base(filepath.Dir(comm)))
		if err != nil {
			return nil, err
		}
		if !isShim(pid) {
			continue
		}
		unit, err := scope.UnitOf(pid)
		if err != nil || !strings.HasSuffix(unit, ".scope") || os.Geteuid() != 0 && !scope.IsOwn(unit) {
			continue
		}
		cwd, err := os.Readlink(fmt.Sprintf("/proc/%d/cwd", pid)) // a shim's working directory is its task's directory
		if err != nil {
			continue
		}
		if dir := task.Dir(cwd); isShimOf(pid, dir) {
			dirs = append(dirs, dir)
		}
	}
	return dirs, nil
}

// isShim reports whether pid is a live shim.
func isShim(pid int) bool {
	name, err := os.ReadFile(fmt.Sprintf("/proc/%d/comm", pid))
	return err == nil && string(name) == "dewar-shim\n"
}

// isShimOf reports whether pid is the shim of the task in dir, and the caller owns that task.
func isShimOf(pid int, dir task.Dir) bool {
	if err := CheckOwner(dir); err != nil {
		return false
	}
	holder, err := filelock.Holder(dir.ShimLock())
	return err == nil && holder == pid
}

// ServiceOf returns the systemd service in which a task was started, or "" if there is none.
// That service starts a new task after a host crash.
func ServiceOf(g *sandbox.Cgroups) string {
	if g == nil {
		return ""
	}
	dirs := []string{g.Location.Unified}
	if g.Location.Unified == "" { // on cgroup v1, a service has cgroups for only some controllers
		dirs = slices.Sorted(maps.Values(g.Location.V1))
	}
	for _, dir := range dirs {
		if unit := scope.Unit(dir); strings.HasSuffix(unit, ".service") && !strings.HasPrefix(unit, "user@") {
			return unit
		}
	}
	return ""
}

// RequireScopes makes subsequent calls to Wake start each task in its own scope or fail.
// Otherwise the task would be stopped along with the service that runs this program.
func RequireScopes() error {
	if _, err := os.Lstat("/run/systemd/system"); err != nil {
		return errors.New("resuming tasks at boot requires systemd, which is not running")
	}
	scopeState.Lock()
	defer scopeState.Unlock()
	scopeState.entered = true
	scopeState.required = true
	return nil
}
