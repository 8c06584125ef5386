package observer

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/dewarhq/dewar/internal/safefile"
	"github.com/dewarhq/dewar/task"
)

// Places are the directories in which the tasks of a machine are. The zero value has none.
type Places struct {
	Root  string // directory whose subdirectories are named after their tasks' ids
	Mesos string // work directory of a Mesos agent, whose executors' directories may contain tasks; empty: none
}

// Found is a task that was found. Only its names have been read.
type Found struct {
	ID      string // the container's id, if the task belongs to an agent and cannot be read
	KnownAs string // the scheduler's name of the task, if that is not a valid id
	Name    string // the name in the task's file; empty for a task under Root, see named
	Hidden  bool   // the task may not be read: its names are unknown
	Dir     task.Dir
}

// String returns Root, and the agent's directory with a remark if it cannot be used. If the agent's
// directory is the usual one and does not exist, it is left out, because most machines have no
// agent.
func (p Places) String() string {
	if p.Mesos == "" {
		return p.Root
	}
	both := p.Root + " and " + p.Mesos
	if p.agents() != nil {
		return both
	}
	_, err := os.Lstat(filepath.Join(p.Mesos, "slaves"))
	switch {
	case errors.Is(err, fs.ErrPermission):
		return both + " (which is another user's)"
	case p.Mesos != UsualMesosRoot:
		return both + " (where no Mesos agent works)"
	}
	return p.Root
}

// Tasks returns all tasks, sorted by id. A place that does not exist has none. Links, names that
// are not valid ids, and other executors of an agent are skipped.
func (p Places) Tasks() ([]Found, error) {
	ids, err := IDs(p.Root)
	if err != nil {
		return nil, err
	}
	all := make([]Found, len(ids))
	for i, id := range ids {
		all[i] = Found{ID: id, Dir: task.Dir(filepath.Join(p.Root, id))}
	}
	contained, err := p.contained()
	if err != nil || len(contained) == 0 {
		return all, err
	}
	all = append(all, contained...)
	slices.SortStableFunc(all, func(a, b Found) int { return cmp.Compare(a.ID, b.ID) })
	return all, nil
}

// agents returns the directories that have the layout of an agent's: the work directory, or its
// subdirectory "agent" if a master uses the same work directory.
func (p Places) agents() (all []string) {
	if p.Mesos == "" {
		return nil
	}
	for _, dir := range []string{p.Mesos, filepath.Join(p.Mesos, "agent")} {
		if info, err := os.Lstat(filepath.Join(dir, "slaves")); err == nil && info.IsDir() {
			all = append(all, dir)
		}
	}
	return all
}

// Dirs returns the directories of all tasks. Unlike Tasks it reads no file in them.
func (p Places) Dirs() (all []task.Dir, err error) {
	ids, err := IDs(p.Root)
	if err != nil {
		return nil, err
	}
	for _, id := range ids {
		all = append(all, task.Dir(filepath.Join(p.Root, id)))
	}
	containers, err := p.containers()
	for _, dir := range containers {
		if _, err := os.Lstat(task.Dir(dir).TaskJSON()); !errors.Is(err, fs.ErrNotExist) {
			all = append(all, task.Dir(dir))
		}
	}
	return all, err
}

// containers returns the directories of an agent's containers:
// slaves/<agent>/frameworks/<framework>/executors/<executor>/runs/<container>. They exist until the
// agent removes them, so there may be thousands.
func (p Places) containers() ([]string, error) {
	dirs := p.agents()
	for _, level := range []string{"slaves", "frameworks", "executors", "runs"} {
		var next []string
		for _, dir := range dirs {
			entries, err := os.ReadDir(filepath.Join(dir, level))
			if err != nil && !errors.Is(err, fs.ErrNotExist) && !errors.Is(err, fs.ErrPermission) {
				return nil, fmt.Errorf("look for tasks of a Mesos agent: %w", err)
			}
			for _, e := range entries {
				if e.IsDir() { // runs/latest is a link
					next = append(next, filepath.Join(dir, level, e.Name()))
				}
			}
		}
		dirs = next
	}
	return dirs, nil
}

// contained returns the tasks of an agent. Of each, the beginning of task.json is read.
func (p Places) contained() ([]Found, error) {
	dirs, err := p.containers()
	if err != nil {
		return nil, err
	}
	var all []Found
	for _, dir := range dirs {
		f, err := nameIn(task.Dir(dir))
		if errors.Is(err, fs.ErrNotExist) {
			continue // another kind of executor, or not yet begun
		}
		if f.ID == "" { // Read reports what is wrong with it
			f.ID, f.Hidden = filepath.Base(dir), errors.Is(err, fs.ErrPermission)
		}
		all = append(all, f)
	}
	return all, nil
}

// nameIn reads a task's names from the beginning of its task.json.
func nameIn(dir task.Dir) (Found, error) {
	found := Found{Dir: dir}
	f, err := safefile.Open(string(dir), dir.TaskJSON())
	if err != nil {
		return found, err
	}
	defer f.Close()
	d := json.NewDecoder(io.LimitReader(f, 4<<10))
	if _, err := d.Token(); err != nil { // the opening brace
		return found, err
	}
	for {
		name, err := d.Token()
		if err != nil {
			return found, err
		}
		if name == "job" { // the only one that is no single value
			if err := d.Decode(new(task.JobKey)); err != nil {
				return found, err
			}
			continue
		}
		value, err := d.Token()
		text, isText := value.(string)
		switch {
		case err != nil:
			return found, err
		case name == "id" && isText && task.CheckID(text) == nil:
			found.ID = text
		case name == "known_as" && isText:
			found.KnownAs = text
		case name == "name" && isText: // the first field of the task
			found.Name = text
			return found, nil
		case name != "version" && name != "task": // the names come first
			return found, nil
		}
	}
}

// List reads all tasks, sorted by id. A task that is removed meanwhile is left out. Errors in a
// task are in its View.
func (p Places) List() ([]*View, error) {
	all, err := p.Tasks()
	if err != nil {
		return nil, err
	}
	views := make([]*View, 0, len(all))
	for _, f := range all {
		if v, err := ReadFound(f); err == nil {
			views = append(views, v)
		}
	}
	return views, nil
}

// ReadFound reads a task that was found. The error is fs.ErrNotExist (errors.Is) if it was removed
// meanwhile. All others are in the View.
func ReadFound(f Found) (*View, error) {
	v, err := Read(f.Dir)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return unreadable(f, err), nil
	}
	return v, err
}

// Container says where a Mesos agent runs a task, by the ids of Mesos.
type Container struct {
	Agent     string `json:"agent"`
	Framework string `json:"framework"`
	Executor  string `json:"executor"`
	ID        string `json:"id"`
}

// ContainerOver describes a task in a container that has not ended according to its journal, and
// whose shim and supervisor do not live.
const ContainerOver = "its container has ended, and only the Mesos agent starts another"

// ContainerOf returns the Mesos container to which a task's directory belongs, judged by the path
// alone; nil if the path is not an agent's.
func ContainerOf(dir task.Dir) *Container {
	part := strings.Split(filepath.Clean(string(dir)), "/")
	n := len(part) - 8
	if n < 0 || part[n] != "slaves" || part[n+2] != "frameworks" || part[n+4] != "executors" || part[n+6] != "runs" {
		return nil
	}
	return &Container{Agent: part[n+1], Framework: part[n+3], Executor: part[n+5], ID: part[n+7]}
}
