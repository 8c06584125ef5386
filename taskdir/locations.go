package taskdir

import (
	"cmp"
	"encoding/json"
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/dewarhq/dewar/internal/safefile"
	"github.com/dewarhq/dewar/task"
)

// Locations lists the directories that contain a host's tasks. The zero value contains no tasks.
type Locations struct {
	Root  string // task root, with one subdirectory per task ID
	Mesos string // work directory of a Mesos agent, whose executor directories may contain tasks; optional
}

// TaskRef identifies a task by its names and directory, without its state.
type TaskRef struct {
	ID      string // the container ID if the task belongs to an agent and is unreadable
	KnownAs string // the scheduler's name for the task, if that is not a valid ID
	Name    string // the name in the task file; empty for a task under Root (see matchName)
	Hidden  bool   // permission was denied, so the names are unknown
	Dir     task.Dir
	Job     task.JobKey // zero unless a scheduler launched the task
}

// String returns Root and the agent's directory, with a note if the latter is unusable. A
// missing default agent directory is omitted, because most hosts have no agent.
func (l Locations) String() string {
	if l.Mesos == "" {
		return l.Root
	}
	both := l.Root + " and " + l.Mesos
	if l.agentDirs() != nil {
		return both
	}
	_, err := os.Lstat(filepath.Join(l.Mesos, "slaves"))
	switch {
	case errors.Is(err, fs.ErrPermission):
		return both + " (permission denied)"
	case l.Mesos != DefaultMesosRoot:
		return both + " (not a Mesos agent's work directory)"
	}
	return l.Root
}

// Tasks returns all tasks, sorted by ID. Missing directories, symlinks, names that are not
// valid IDs, and an agent's other executors are skipped.
func (l Locations) Tasks() ([]TaskRef, error) {
	ids, err := IDs(l.Root)
	if err != nil {
		return nil, err
	}
	tasks := make([]TaskRef, len(ids))
	for i, id := range ids {
		tasks[i] = TaskRef{ID: id, Dir: task.Dir(filepath.Join(l.Root, id))}
	}
	onAgent, err := l.agentTasks()
	if err != nil || len(onAgent) == 0 {
		return tasks, err
	}
	tasks = append(tasks, onAgent...)
	slices.SortStableFunc(tasks, func(a, b TaskRef) int { return cmp.Compare(a.ID, b.ID) })
	return tasks, nil
}

// agentDirs returns the directories that have an agent's layout: the work directory, or its
// "agent" subdirectory if a master shares it.
func (l Locations) agentDirs() (dirs []string) {
	if l.Mesos == "" {
		return nil
	}
	for _, dir := range []string{l.Mesos, filepath.Join(l.Mesos, "agent")} {
		if info, err := os.Lstat(filepath.Join(dir, "slaves")); err == nil && info.IsDir() {
			dirs = append(dirs, dir)
		}
	}
	return dirs
}

// Dirs returns the directories of all tasks. Unlike Tasks, it reads no files in them.
func (l Locations) Dirs() ([]task.Dir, error) { return new(Lister).Dirs(l, time.Now()) }

// agentTasks returns an agent's tasks. It reads the beginning of each task.json.
func (l Locations) agentTasks() ([]TaskRef, error) {
	dirs, err := listLevels(l.agentDirs(), "slaves", "frameworks", "executors", "runs")
	if err != nil {
		return nil, err
	}
	var tasks []TaskRef
	for _, dir := range dirs {
		f, err := readNames(task.Dir(dir))
		if errors.Is(err, fs.ErrNotExist) {
			continue // another kind of executor, or not yet started
		}
		if f.ID == "" { // Read reports the error
			f.ID, f.Hidden = filepath.Base(dir), errors.Is(err, fs.ErrPermission)
		}
		tasks = append(tasks, f)
	}
	return tasks, nil
}

// readNames reads a task's names from the beginning of its task.json.
func readNames(dir task.Dir) (TaskRef, error) {
	found := TaskRef{Dir: dir}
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
		if name == "job" { // the only field that is not a scalar
			if err := d.Decode(&found.Job); err != nil {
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

// List reads all tasks, sorted by ID. Tasks that are removed concurrently are omitted. Errors
// within a task are reported in its View.
func (l Locations) List() ([]*View, error) {
	tasks, err := l.Tasks()
	if err != nil {
		return nil, err
	}
	views := make([]*View, 0, len(tasks))
	for _, f := range tasks {
		if v, err := ReadRef(f); err == nil {
			views = append(views, v)
		}
	}
	return views, nil
}

// ReadRef reads the task f. The error matches fs.ErrNotExist if the task has been removed;
// all other errors are reported in the View.
func ReadRef(ref TaskRef) (*View, error) {
	v, err := Read(ref.Dir)
	return orUnreadable(ref, v, err)
}

// orUnreadable converts Read's result to ReadRef's.
func orUnreadable(ref TaskRef, v *View, err error) (*View, error) {
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return unreadableView(ref, err), nil
	}
	return v, err
}

// Container holds the Mesos IDs of the container in which a task runs.
type Container struct {
	Agent     string `json:"agent"`
	Framework string `json:"framework"`
	Executor  string `json:"executor"`
	ID        string `json:"id"`
}

// ContainerExited describes a task in a container whose journal is unfinished, but whose shim and
// supervisor are no longer running.
const ContainerExited = "the task's container has exited; only the Mesos agent can start a new one"

// ContainerOf returns the Mesos container that a task directory belongs to, based only on its
// path. It returns nil if the path is not under an agent's work directory.
func ContainerOf(dir task.Dir) *Container {
	parts := strings.Split(filepath.Clean(string(dir)), "/")
	n := len(parts) - 8
	if n < 0 || parts[n] != "slaves" || parts[n+2] != "frameworks" || parts[n+4] != "executors" || parts[n+6] != "runs" {
		return nil
	}
	return &Container{Agent: parts[n+1], Framework: parts[n+3], Executor: parts[n+5], ID: parts[n+7]}
}
