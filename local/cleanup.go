package local

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"

	"github.com/dewarhq/dewar/internal/filelock"
	"github.com/dewarhq/dewar/local/minimesos/cgroupmgr"
	"github.com/dewarhq/dewar/mesos/localctl"
	"github.com/dewarhq/dewar/sandbox"
	"github.com/dewarhq/dewar/sandbox/container"
	"github.com/dewarhq/dewar/sandbox/userns"
	"github.com/dewarhq/dewar/shim/client"
	"github.com/dewarhq/dewar/task"
)

// Files in a cluster's directory that a later cluster uses to clean up after it.
const (
	lockName       = "lock"             // locked while the cluster is running
	cgroupsName    = "groups"           // location of the cluster's cgroups, as JSON
	tempMarkerName = ".dewar-temporary" // exists if the directory may be removed once it is unlocked
	tempDirPrefix  = "dewar-local-"
)

// makeTempDir creates a locked temporary directory. The directory gets its final name only
// after it is locked, so removeDeadClusters never finds it unlocked.
func makeTempDir() (dir string, lock *dirLock, err error) {
	hidden, err := os.MkdirTemp(localctl.TempRoot(), "."+tempDirPrefix)
	if err != nil {
		return "", nil, err
	}
	if lock, err = lockDir(hidden); err != nil {
		return "", nil, errors.Join(err, os.RemoveAll(hidden))
	}
	if err := os.WriteFile(filepath.Join(hidden, tempMarkerName), nil, 0o600); err != nil {
		return "", nil, errors.Join(err, lock.Close(), os.RemoveAll(hidden))
	}
	dir = filepath.Join(filepath.Dir(hidden), strings.TrimPrefix(filepath.Base(hidden), "."))
	if err := os.Rename(hidden, dir); err != nil {
		return "", nil, errors.Join(err, lock.Close(), os.RemoveAll(hidden))
	}
	return dir, lock, nil
}

// dirLock holds the locks on a cluster's directory.
type dirLock struct {
	file *os.File // excludes other clusters
	dir  *os.File // keeps systemd-tmpfiles from deleting old files in the directory; may be nil
}

// lockDir locks a cluster's directory until the result is closed.
func lockDir(dir string) (*dirLock, error) {
	file, err := filelock.Create(filepath.Join(dir, lockName), 0o600, filelock.Exclusive|filelock.NoWait)
	if errors.Is(err, syscall.EWOULDBLOCK) {
		return nil, fmt.Errorf("another cluster is running in %s", dir)
	}
	if err != nil {
		return nil, err
	}
	lock := &dirLock{file: file}
	lock.dir, _ = filelock.Open(dir, filelock.Shared|filelock.NoWait) // the user may hold it, as with flock(1)
	return lock, nil
}

// Close releases the locks.
func (l *dirLock) Close() error {
	if l.dir != nil {
		l.dir.Close()
	}
	return l.file.Close()
}

// removeDeadClusters cleans up the temporary directories of killed clusters. It calls report
// for each removal and each failure.
func removeDeadClusters(report func(string)) {
	tempDir := localctl.TempRoot()
	entries, _ := os.ReadDir(tempDir) // if the directory cannot be read, there is nothing to remove
	for _, e := range entries {
		dir := filepath.Join(tempDir, e.Name())
		info, err := e.Info()
		if err != nil || !e.IsDir() || !strings.HasPrefix(e.Name(), tempDirPrefix) || info.Sys().(*syscall.Stat_t).Uid != uint32(os.Geteuid()) {
			continue
		}
		if _, err := os.Lstat(filepath.Join(dir, tempMarkerName)); err != nil {
			continue // a user has chosen this name
		}
		lock, err := lockDir(dir)
		if err != nil {
			continue
		}
		if err := removeDeadCluster(dir); err != nil {
			report(fmt.Sprintf("cannot remove %s, left by a killed cluster: %v", dir, err))
		} else {
			report("removed the remains of a killed cluster in " + dir)
		}
		lock.Close()
	}
}

// removeDeadCluster kills the remaining processes of a dead cluster and removes its cgroups and
// directory. If the cluster had no cgroups, its executors exit by themselves. Until they do,
// removeDeadCluster returns an error and the next cluster retries.
func removeDeadCluster(dir string) error {
	if err := removeCgroups(dir); err != nil {
		return err
	}
	tasks, err := taskDirs(dir)
	if err != nil {
		return err
	}
	for _, t := range tasks {
		if pid, err := filelock.Holder(filepath.Join(string(t), "shim.lock")); err != nil || pid != 0 {
			return errors.Join(fmt.Errorf("a task is still running (shim process %d); the next cluster will retry", pid), err)
		}
	}
	return errors.Join(removeSockets(dir), userns.RemoveAll(dir))
}

// taskDirs returns the directories of all tasks that were started in a cluster.
func taskDirs(dir string) (tasks []task.Dir, err error) {
	locks, err := filepath.Glob(filepath.Join(dir, "mesos/agent-*/slaves/*/frameworks/*/executors/*/runs/*/shim.lock"))
	for _, lock := range locks {
		if t := filepath.Dir(lock); filepath.Base(t) != "latest" {
			tasks = append(tasks, task.Dir(t))
		}
	}
	return tasks, err
}

// removeSockets removes the notify sockets, shared memory and TMPDIR links of dead tasks, which are
// outside the cluster's directory. Their shims cannot do so, because they are killed with their agent.
func removeSockets(dir string) error {
	tasks, err := taskDirs(dir)
	errs := []error{err}
	for _, t := range tasks {
		errs = append(errs, client.RemoveNotify(t), container.Clear(string(t)), sandbox.UnlinkTmpDir(t))
	}
	return errors.Join(errs...)
}

// removeCgroups kills all processes in the cgroups that a dead cluster recorded, and removes
// the cgroups.
func removeCgroups(dir string) error {
	data, err := os.ReadFile(filepath.Join(dir, cgroupsName))
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	var root cgroupmgr.Group
	if err == nil {
		err = json.Unmarshal(data, &root)
	}
	if err != nil {
		return fmt.Errorf("read the location of the cgroups: %w", err)
	}
	for _, path := range append(slices.Collect(maps.Values(root.V1)), root.Unified) {
		if path != "" && !strings.HasPrefix(filepath.Base(path), "dewar-") {
			return fmt.Errorf("%s names %s, which is not the cgroup of a local cluster", filepath.Join(dir, cgroupsName), path)
		}
	}
	ctx, cancel := context.WithTimeout(context.Background(), cgroupTimeout)
	defer cancel()
	if err := root.Kill(ctx); err != nil {
		return err
	}
	return root.Remove(ctx)
}

// recordCgroups records the location of the cgroups before they are created. If an earlier
// cluster recorded a different location, its cgroups are removed.
func recordCgroups(dir string, root cgroupmgr.Group) error {
	path := filepath.Join(dir, cgroupsName)
	data, err := json.Marshal(root)
	if err != nil {
		return err
	}
	if previous, err := os.ReadFile(path); err == nil && bytes.Equal(previous, data) {
		return nil
	}
	if err := removeCgroups(dir); err != nil {
		return err
	}
	return os.WriteFile(path, data, 0o600)
}
