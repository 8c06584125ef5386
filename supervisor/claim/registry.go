package claim

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/dewarhq/dewar/internal/proc"
	"github.com/dewarhq/dewar/internal/safefile"
	"github.com/dewarhq/dewar/sandbox/cgroup"
	"github.com/dewarhq/dewar/task"
)

// Registration is the record of a running Mesos task in the runtime directory. Its file name has
// the PID and the start time of the shim, so finding orphaned tasks reads no record of a healthy
// task, and none of the agent's directories. Fields may be added, but not changed.
type Registration struct {
	Holder
	Ports   []int    `json:"ports,omitempty"`
	Volumes []string `json:"volumes,omitempty"` // IDs of the persistent volumes that are not storage

	path string // empty if there is no file
}

const registrationPrefix = "task-"

// Register records a Mesos task that has cgroups. Each of its supervisors calls it before it
// starts a process.
func Register(dir task.Dir, l task.Launch, shimPid int, cgroups cgroup.Location, volumes []string) (*Registration, error) {
	h, err := NewHolder(dir, l, cgroups.Boot, shimPid, &cgroups)
	if err != nil {
		return nil, err
	}
	if err := os.Mkdir(runtimeDir(), 0o700); err != nil && !errors.Is(err, fs.ErrExist) {
		return nil, err
	}
	if err := checkRuntimeDir(); err != nil {
		return nil, err
	}
	r := &Registration{Holder: h, Ports: slices.Sorted(maps.Values(l.Ports)), Volumes: volumes}
	r.path = fmt.Sprintf("%s/%s%d-%d", runtimeDir(), registrationPrefix, shimPid, h.ShimStart)
	data, err := json.Marshal(r)
	if err != nil {
		return nil, err
	}
	return r, safefile.Replace(r.path, append(data, '\n'), 0o600, safefile.NoSync)
}

// Remove removes the registration of a task that has no processes. r may be nil.
func (r *Registration) Remove() {
	if r != nil && r.path != "" {
		_ = os.Remove(r.path) // FindOrphanedTasks removes what is left
	}
}

// FindOrphanedTasks returns the registered tasks of this user that are orphaned. If agentDir is not
// empty, it omits tasks outside that directory. It removes the cgroups and registrations of tasks
// of which nothing else is left. The result may be partial if there is an error.
func FindOrphanedTasks(ctx context.Context, agentDir string) ([]*OrphanedTask, error) {
	if err := checkRuntimeDir(); errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	} else if err != nil {
		return nil, err
	}
	entries, err := os.ReadDir(runtimeDir())
	errs := []error{err}
	var orphaned []*OrphanedTask
	for _, e := range entries {
		if !hasDeadShim(e.Name()) {
			continue
		}
		o, err := readOrphanedTask(ctx, filepath.Join(runtimeDir(), e.Name()), agentDir)
		errs = append(errs, err)
		if o != nil {
			orphaned = append(orphaned, o)
		}
	}
	return orphaned, errors.Join(errs...)
}

// hasDeadShim reports whether a file name is that of a registration whose shim has exited.
func hasDeadShim(name string) bool {
	shim, isRegistration := strings.CutPrefix(name, registrationPrefix)
	pidText, startText, _ := strings.Cut(shim, "-")
	pid, pidErr := strconv.Atoi(pidText)
	start, startErr := strconv.ParseUint(startText, 10, 64)
	wellFormed := isRegistration && pidErr == nil && startErr == nil
	return wellFormed && !proc.Alive(pid, start)
}

// readOrphanedTask returns the task of a registration if FindOrphanedTasks should, and otherwise nil.
func readOrphanedTask(ctx context.Context, path, agentDir string) (*OrphanedTask, error) {
	data, err := os.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	boot, err := proc.BootID()
	if err != nil {
		return nil, err
	}
	o := &OrphanedTask{Registration: Registration{path: path}}
	if json.Unmarshal(data, &o.Registration) != nil || o.Cgroups == nil || !o.Cgroups.IsFor(string(o.Dir), boot) {
		o.Remove() // the directory has survived a reboot
		return nil, nil
	}
	selected := agentDir == "" || isBelow(string(o.Dir), agentDir)
	if _, err := os.Stat(AgentDir(o.Dir)); err == nil && !selected { // that agent's executors clean up
		return nil, nil
	}
	if supervised, err := isSupervised(o.Dir); supervised || err != nil {
		return nil, nil // the error means that the holder is in another PID namespace, or may be
	}
	if o.Pids, err = o.survivors(); err != nil {
		return nil, err
	}
	if len(o.Pids) == 0 {
		o.discard(ctx)
	}
	if len(o.Pids) == 0 || !selected {
		return nil, nil
	}
	return o, nil
}

// AgentDir returns the agent's work directory for the directory of a container, or "".
func AgentDir(dir task.Dir) string {
	const depth = 8 // slaves/ID/frameworks/ID/executors/ID/runs/ID
	parts := strings.Split(filepath.Clean(string(dir)), "/")
	n := len(parts) - depth
	if n < 1 || parts[n] != "slaves" {
		return ""
	}
	return strings.Join(parts[:n], "/") + "/"
}

// isBelow reports whether dir is an ancestor of path, which need not exist.
func isBelow(path, dir string) bool {
	want, err := os.Stat(dir)
	for ; err == nil && len(path) > 1; path = filepath.Dir(path) {
		if info, err := os.Stat(path); err == nil && os.SameFile(info, want) {
			return true
		}
	}
	return false
}
