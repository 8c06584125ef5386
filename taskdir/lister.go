package taskdir

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"golang.org/x/sys/unix"

	"github.com/dewarhq/dewar/task"
)

// Lister lists task directories repeatedly. A Mesos agent keeps thousands of exited executors, and
// Lister needs only one system call for each that has the same containers as before.
//
// The zero value is ready to use. It is not safe for concurrent use.
type Lister struct {
	executors map[string]executorTasks // by directory
}

// executorTasks lists the containers of one executor that have a task.
type executorTasks struct {
	dirs    []task.Dir
	changed unix.Timespec // change time of their parent directory; zero if dirs must not be reused
}

// Dirs is like Locations.Dirs.
func (l *Lister) Dirs(locations Locations, now time.Time) (dirs []task.Dir, err error) {
	ids, err := IDs(locations.Root)
	if err != nil {
		return nil, err
	}
	for _, id := range ids {
		dirs = append(dirs, task.Dir(filepath.Join(locations.Root, id)))
	}
	executors, err := listLevels(locations.agentDirs(), "slaves", "frameworks", "executors")
	if err != nil {
		return dirs, err
	}
	next := make(map[string]executorTasks, len(executors))
	for _, executor := range executors {
		tasks, err := l.listExecutor(executor, now)
		if err != nil {
			return dirs, err
		}
		next[executor] = tasks
		dirs = append(dirs, tasks.dirs...)
	}
	l.executors = next
	return dirs, nil
}

func (l *Lister) listExecutor(executor string, now time.Time) (tasks executorTasks, err error) {
	var st unix.Stat_t
	if unix.Stat(executor+"/runs", &st) == nil && now.Sub(time.Unix(st.Ctim.Unix())) >= minStampAge {
		if known, ok := l.executors[executor]; ok && known.changed == st.Ctim {
			return known, nil
		}
		tasks.changed = st.Ctim
	}
	containers, err := listLevels([]string{executor}, "runs")
	for _, dir := range containers {
		if _, err := os.Lstat(task.Dir(dir).TaskJSON()); errors.Is(err, fs.ErrNotExist) {
			tasks.changed = unix.Timespec{} // the container may yet get a task
			continue
		}
		tasks.dirs = append(tasks.dirs, task.Dir(dir))
	}
	return tasks, err
}

// listLevels descends from dirs through the given levels of an agent's layout, which is
// slaves/<agent>/frameworks/<framework>/executors/<executor>/runs/<container>.
func listLevels(dirs []string, levels ...string) ([]string, error) {
	for _, level := range levels {
		var next []string
		for _, dir := range dirs {
			parent := filepath.Join(dir, level)
			entries, err := os.ReadDir(parent)
			if err != nil && !errors.Is(err, fs.ErrNotExist) && !errors.Is(err, fs.ErrPermission) {
				return nil, fmt.Errorf("list the Mesos agent's tasks: %w", err)
			}
			for _, e := range entries {
				if e.IsDir() { // runs/latest is a symlink
					next = append(next, parent+"/"+e.Name())
				}
			}
		}
		dirs = next
	}
	return dirs, nil
}
