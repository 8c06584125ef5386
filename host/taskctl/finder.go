package taskctl

import (
	"errors"
	"fmt"

	"github.com/dewarhq/dewar/host/cmdio"
	"github.com/dewarhq/dewar/internal/text"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/taskdir"
)

// Finder locates tasks by name, ID or ID prefix.
type Finder struct {
	Root      string // value of --root; "" selects the default
	MesosRoot string // value of --mesos-root; "" selects the default
	Getenv    func(string) string
}

// RootDir returns the directory of standalone tasks: those that dewar, rather than a Mesos
// agent, starts and removes.
func (f *Finder) RootDir() (string, error) {
	root, err := taskdir.Root(f.Root, f.Getenv)
	if err != nil {
		return "", cmdio.UsageError(err)
	}
	return root, nil
}

// Locations returns the directories that are searched for tasks.
func (f *Finder) Locations() (taskdir.Locations, error) {
	root, err := f.RootDir()
	return taskdir.Locations{Root: root, Mesos: taskdir.MesosRoot(f.MesosRoot, f.Getenv)}, err
}

// Flags returns the flags that another command needs to find the same tasks, quoted for a
// shell and each preceded by a space.
func (f *Finder) Flags() string {
	var flags string
	if f.Root != "" {
		flags += " --root " + text.ShellQuote(f.Root)
	}
	if f.MesosRoot != "" {
		flags += " --mesos-root " + text.ShellQuote(f.MesosRoot)
	}
	return flags
}

// Find returns the directory of the task that query refers to in a command that only reads; see
// taskdir.ToRead.
func (f *Finder) Find(query string) (task.Dir, error) {
	return f.find(query, taskdir.ToRead)
}

// FindActive is Find for commands that change, enter, stop or remove a task; see taskdir.ToChange.
func (f *Finder) FindActive(query string) (task.Dir, error) {
	return f.find(query, taskdir.ToChange)
}

func (f *Finder) find(query string, purpose taskdir.Purpose) (task.Dir, error) {
	locations, err := f.Locations()
	if err != nil {
		return "", err
	}
	dir, err := locations.Lookup(query, purpose)
	if notFound, ok := errors.AsType[*taskdir.NotFoundError](err); ok {
		if notFound.Active {
			err = fmt.Errorf("%w; specify the task ID", err)
		}
		return "", cmdio.UsageError(err)
	}
	return dir, err
}

// FindAll calls Find for each query. The error lists every query that failed.
func (f *Finder) FindAll(queries []string) ([]task.Dir, error) {
	return f.findEach(queries, taskdir.ToRead)
}

// FindAllToWait is FindAll for commands that wait for tasks; see taskdir.ToWait.
func (f *Finder) FindAllToWait(queries []string) ([]task.Dir, error) {
	return f.findEach(queries, taskdir.ToWait)
}

// FindAllActive is like FindAll but uses FindActive.
func (f *Finder) FindAllActive(queries []string) ([]task.Dir, error) {
	return f.findEach(queries, taskdir.ToChange)
}

func (f *Finder) findEach(queries []string, purpose taskdir.Purpose) ([]task.Dir, error) {
	dirs := make([]task.Dir, len(queries))
	errs := make([]error, len(queries))
	for i, query := range queries {
		dirs[i], errs[i] = f.find(query, purpose)
	}
	if err := errors.Join(errs...); err != nil {
		return nil, err
	}
	return dirs, nil
}

// View finds a task and reads it.
func (f *Finder) View(query string) (*taskdir.View, error) {
	dir, err := f.Find(query)
	if err != nil {
		return nil, err
	}
	return Read(dir)
}

// ViewActive is like View but uses FindActive.
func (f *Finder) ViewActive(query string) (*taskdir.View, error) {
	dir, err := f.FindActive(query)
	if err != nil {
		return nil, err
	}
	return Read(dir)
}

// List reads all tasks.
func (f *Finder) List() ([]*taskdir.View, error) {
	locations, err := f.Locations()
	if err != nil {
		return nil, err
	}
	return locations.List()
}

// ListStandalone reads all tasks except Mesos tasks.
func (f *Finder) ListStandalone() ([]*taskdir.View, error) {
	root, err := f.RootDir()
	if err != nil {
		return nil, err
	}
	return taskdir.Locations{Root: root}.List()
}
