package claim

import (
	"os"
	"path/filepath"

	"github.com/dewarhq/dewar/sandbox"
	"github.com/dewarhq/dewar/sandbox/cgroup"
	"github.com/dewarhq/dewar/sandbox/container"
	"github.com/dewarhq/dewar/task"
)

// RemoveAbandonedShm frees the private /dev/shm of this user's Mesos tasks whose containers were
// destroyed. own is the task whose locks the caller holds, or "": querying them would release them.
func RemoveAbandonedShm(own task.Dir) error {
	return container.SweepShm(func(dir string) bool {
		return filepath.Clean(dir) != filepath.Clean(string(own)) && isDestroyed(task.Dir(dir))
	})
}

// isDestroyed reports whether dir is, or was, the directory of a Mesos task that has no shim, no
// supervisor and no process in its cgroups. It returns false if that cannot be determined.
func isDestroyed(dir task.Dir) bool {
	agentDir := AgentDir(dir)
	if agentDir == "" {
		return false // the task can be resumed
	}
	if _, err := os.Stat(filepath.Join(agentDir, "slaves")); err != nil {
		return false // the caller's mounts may hide the task's locks
	}
	if supervised, err := isSupervised(dir); supervised || err != nil {
		return false
	}
	groups, found, err := sandbox.ReadCgroups(dir)
	if err != nil {
		return false
	}
	if !found || !groups.Used() {
		return true
	}
	populated, err := cgroup.Open(groups.Location).All().Populated()
	return err == nil && !populated
}
