package local

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"github.com/dewarhq/dewar/sandbox/cgroup"
	"github.com/dewarhq/dewar/sandbox/container"
	"github.com/dewarhq/dewar/sandbox/userns"
	"github.com/dewarhq/dewar/supervisor/shim"
	"github.com/dewarhq/dewar/supervisor/shim/client"
	"github.com/dewarhq/dewar/task"
)

// Files in a cluster's directory from which a later cluster learns what to remove.
const (
	lockName   = "lock"   // locked while the cluster runs
	groupsName = "groups" // where its control groups are, as JSON
	prefix     = "dewar-local-"
)

// temporary makes a locked directory. It gets its final name only when it is locked, so
// that clearAway never finds it unlocked.
func temporary() (dir string, lock *os.File, err error) {
	made, err := os.MkdirTemp("", "."+prefix)
	if err != nil {
		return "", nil, err
	}
	if lock, err = lockDir(made); err != nil {
		return "", nil, errors.Join(err, os.RemoveAll(made))
	}
	dir = filepath.Join(filepath.Dir(made), strings.TrimPrefix(filepath.Base(made), "."))
	if err := os.Rename(made, dir); err != nil {
		return "", nil, errors.Join(err, lock.Close(), os.RemoveAll(made))
	}
	return dir, lock, nil
}

// lockDir locks a cluster's directory until the returned file is closed.
func lockDir(dir string) (*os.File, error) {
	lock, err := os.OpenFile(filepath.Join(dir, lockName), os.O_RDWR|os.O_CREATE|syscall.O_NOFOLLOW, 0o600)
	if err != nil {
		return nil, err
	}
	if err := unix.Flock(int(lock.Fd()), unix.LOCK_EX|unix.LOCK_NB); err != nil {
		lock.Close()
		if errors.Is(err, unix.EWOULDBLOCK) {
			return nil, fmt.Errorf("another cluster runs in %s", dir)
		}
		return nil, fmt.Errorf("lock %s: %w", dir, err)
	}
	return lock, nil
}

// clearAway removes what killed clusters have left in temporary directories. It reports
// each removal, and each failure.
func clearAway(say func(string)) {
	at := os.TempDir()
	entries, _ := os.ReadDir(at) // if the directory cannot be read, there is nothing to remove
	for _, e := range entries {
		dir := filepath.Join(at, e.Name())
		info, err := e.Info()
		if err != nil || !e.IsDir() || !strings.HasPrefix(e.Name(), prefix) || info.Sys().(*syscall.Stat_t).Uid != uint32(os.Geteuid()) {
			continue
		}
		if _, err := os.Lstat(filepath.Join(dir, lockName)); err != nil {
			continue // without a lock file we cannot know whether it still runs
		}
		lock, err := lockDir(dir)
		if err != nil {
			continue
		}
		if err := removeDeadCluster(dir); err != nil {
			say(fmt.Sprintf("a cluster that was killed has left %s: %v", dir, err))
		} else {
			say("removed what a killed cluster had left in " + dir)
		}
		lock.Close()
	}
}

// removeDeadCluster kills the remaining processes of a dead cluster, and removes its groups and its
// directory. If it had no groups, its executors end by themselves; until then raze
// returns an error, and the next cluster tries again.
func removeDeadCluster(dir string) error {
	if err := removeGroups(dir); err != nil {
		return err
	}
	tasks, err := tasksOf(dir)
	if err != nil {
		return err
	}
	for _, t := range tasks {
		if pid, err := shim.Holder(filepath.Join(string(t), "shim.lock")); err != nil || pid != 0 {
			return errors.Join(fmt.Errorf("a task of it is still running, under process %d: the next cluster removes it", pid), err)
		}
	}
	return errors.Join(removeSockets(dir), userns.RemoveAll(dir))
}

// tasksOf returns the directories of all tasks that were started in a cluster.
func tasksOf(dir string) (tasks []task.Dir, err error) {
	locks, err := filepath.Glob(filepath.Join(dir, "mesos/agent-*/slaves/*/frameworks/*/executors/*/runs/*/shim.lock"))
	for _, lock := range locks {
		if t := filepath.Dir(lock); filepath.Base(t) != "latest" {
			tasks = append(tasks, task.Dir(t))
		}
	}
	return tasks, err
}

// removeSockets removes the notify sockets and shared memory of dead tasks, which are outside the
// cluster's directory. Their shims cannot do so, because they are killed with their agent.
func removeSockets(dir string) error {
	tasks, err := tasksOf(dir)
	errs := []error{err}
	for _, t := range tasks {
		errs = append(errs, client.RemoveNotify(t), container.Clear(string(t)))
	}
	return errors.Join(errs...)
}

// removeGroups kills all processes in the control groups that a dead cluster has recorded,
// and removes the groups.
func removeGroups(dir string) error {
	text, err := os.ReadFile(filepath.Join(dir, groupsName))
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	var place cgroup.Place
	if err == nil {
		err = json.Unmarshal(text, &place)
	}
	if err != nil {
		return fmt.Errorf("read where its control groups are: %w", err)
	}
	tree := cgroup.Open(place)
	if !tree.Exists() {
		return nil
	}
	ctx, cancel := context.WithTimeout(context.Background(), 5*time.Second)
	defer cancel()
	if err := tree.Task().Kill(ctx); err != nil {
		return err
	}
	return tree.RemoveAll(ctx)
}

// note records where the groups are going to be, before they are made. If an earlier
// cluster recorded another place, its groups are removed.
func note(dir string, place cgroup.Place) error {
	path := filepath.Join(dir, groupsName)
	text, err := json.Marshal(place)
	if err != nil {
		return err
	}
	if was, err := os.ReadFile(path); err == nil && bytes.Equal(was, text) {
		return nil
	}
	if err := removeGroups(dir); err != nil {
		return err
	}
	return os.WriteFile(path, text, 0o600)
}
