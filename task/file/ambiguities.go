package file

import (
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/task/shipped"
)

// ambiguities returns the settings with which an entry could run the wrong code, or use the wrong data.
// They are not part of task.Task.Validate, because a task or job that an earlier release has stored may
// have them, and must keep running.
func (f *File) ambiguities(e locatedEntry, mode decodeMode) (problems task.Problems) {
	var taskPath task.Path
	if e.Job != nil {
		taskPath = task.Path{"task"}
	}
	isForScheduler := e.Job != nil && (mode == validateMode || mode == jobsMode) // which rejects any relative cwd
	if !isForScheduler {
		problems = f.relativeCwds(&e.Task, taskPath)
	}
	return slices.Concat(problems, sharedStorageVariables(&e.Task, taskPath), f.unnamedStorage(e, taskPath))
}

// relativeCwds rejects a relative cwd in a task with artifacts. It would name a directory next to the
// file, where the author may well mean the shipped copy.
func (f *File) relativeCwds(t *task.Task, taskPath task.Path) (problems task.Problems) {
	if len(t.Artifacts) == 0 {
		return nil
	}
	check := func(at task.Path, cwd string) {
		isBoundLater := strings.HasPrefix(cwd, "{{")
		if cwd == "" || filepath.IsAbs(cwd) || isBoundLater {
			return
		}
		problems = append(problems, task.Problem{Path: at.With("cwd"), Sentence: fmt.Sprintf(
			"cwd %s is ambiguous in a task with artifacts: write %s for the shipped copy, or an absolute path for the directory next to this file",
			task.Quote(cwd), shipped.CwdField(f.shippedDir(t, cwd)))})
	}
	check(taskPath, t.Cwd)
	for i, p := range t.Processes {
		check(taskPath.With("processes", i), p.Cwd)
	}
	return problems
}

// shippedDir returns the directory in the sandbox that a relative cwd stands for: the one with the same
// path, unless cwd is not an artifact's dest and names a directory that is copied elsewhere.
func (f *File) shippedDir(t *task.Task, cwd string) string {
	if slices.ContainsFunc(t.Artifacts, func(a task.Artifact) bool { return a.Target() == filepath.Clean(cwd) }) {
		return cwd
	}
	if source, err := filepath.Abs(f.ResolvePath(cwd)); err == nil {
		if dir, isShipped := shipped.BypassedCopy(t, task.Process{}, source); isShipped {
			return dir
		}
	}
	return cwd
}

// sharedStorageVariables rejects storage names that differ only in dashes and underscores.
func sharedStorageVariables(t *task.Task, taskPath task.Path) (problems task.Problems) {
	names := make(map[string]string) // by variable
	for i, s := range t.Storage {
		if other, taken := names[s.Variable()]; taken && other != s.Name {
			problems = append(problems, task.Problem{Path: taskPath.With("storage", i, "name"), Sentence: fmt.Sprintf(
				"storage names %s and %s share the variable %s: rename one, which gives it a new, empty volume", task.Quote(other), task.Quote(s.Name), s.Variable())})
		}
		names[s.Variable()] = s.Name
	}
	return problems
}

// unnamedStorage rejects storage in a task or job that has only the name of its first process. Volumes
// belong to that name, so two unrelated files that both begin with "migrate" would share them.
func (f *File) unnamedStorage(e locatedEntry, taskPath task.Path) task.Problems {
	hasJobName := e.Job != nil && f.top.follow(e.path).field("name") != nil
	if len(e.Task.Storage) == 0 || !e.Unnamed || hasJobName {
		return nil
	}
	return task.Problems{{Path: taskPath.With("storage"), Sentence: fmt.Sprintf(
		"storage requires a name, because volumes belong to it: choose a unique one or, to keep the volumes that this file already has, add name: %s", task.Quote(e.Task.Name))}}
}
