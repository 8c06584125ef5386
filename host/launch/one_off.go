package launch

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/dewarhq/dewar/sandbox"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/task/oneoff"
	"github.com/dewarhq/dewar/taskdir"
)

// OneOff describes a command that runs once, with the settings of one process of another task.
type OneOff struct {
	Dir      task.Dir     // of the other task
	Original *task.Launch // its launch
	Process  string       // may be empty if all processes have the same settings
	Argv     []string
	Storage  bool // the command gets the volumes of the other task
}

// Prepare returns the launch of the command's task. Of the request, only EnterScope is used. Errors are
// as for the function Prepare.
func (o OneOff) Prepare(req Request, now time.Time) (l task.Launch, err error) {
	original := o.Original
	l = *original
	if l.Task, err = oneoff.Derive(&original.Task, o.Process, o.Argv); err != nil {
		return l, err
	}
	l.ID = task.NewID(l.Task.Name, now, randomNumber())
	dir := task.Dir(filepath.Join(filepath.Dir(string(o.Dir)), l.ID))
	if original.Sandbox != "" {
		l.Sandbox = dir.Sandbox()
	}
	if o.Storage {
		err = o.keepStorage(&l, dir)
	} else {
		err = o.dropStorage(&l)
	}
	if err != nil {
		return l, err
	}
	l.Task.Processes[0].Argv = o.Argv // the user may name any path
	l.Launched = now.UnixNano()
	l.OneOff = true
	l.Service = false
	l.Ports = nil
	l.Images = maps.Clone(original.Images)
	maps.DeleteFunc(l.Images, func(name string, _ task.Image) bool { return !slices.Contains(l.Task.ImageNames(), name) })
	if original.Groups == task.CgroupsNone {
		return l, nil
	}
	req.EnterScope(sandbox.TaskWeights(&l.Task, l.Task.Limits()))
	err = req.setCgroups(&l)
	return l, err
}

// keepStorage gives l, the launch for dir, the volumes of the original task.
func (o OneOff) keepStorage(l *task.Launch, dir task.Dir) (err error) {
	if len(o.Original.Task.Storage) == 0 {
		return errors.New("--storage requires a task with storage")
	}
	l.VolumesOf = o.Original.VolumeOwner()
	l.MappedUser = sandbox.MappedUser(o.Original) // it may be the user of another process's image
	if audience := sandbox.FindAudience(o.Original, sandbox.LookupUser); audience.ClosesVolumes {
		l.AllowedUIDs = append(audience.UIDs, 0) // so that they stay as they are, even if the command is root's
	}
	// A path in the original's directory leads to its sandbox, or to one of its links to a volume.
	oldPrefix := escapeJSON(string(o.Dir) + "/")
	newPrefix := escapeJSON(string(dir) + "/")
	l.Task, err = oneoff.WithStorage(l.Task, o.Original.Task.Storage, func(data string) string {
		return strings.ReplaceAll(data, oldPrefix, newPrefix)
	})
	return err
}

// dropStorage removes all references to the volumes of the original task from l.
func (o OneOff) dropStorage(l *task.Launch) (err error) {
	l.VolumesOf = ""
	l.MappedUser = ""
	l.StrictStorage = false
	l.Task, err = oneoff.WithoutStorage(l.Task, func(data string) string {
		return storageReplacer(o.Dir, &o.Original.Task).Replace(replaceSandbox(data, o.Original, l.Sandbox))
	})
	return err
}

// CreateDir is the function CreateDir for the launch that Prepare has returned. It prepares the volumes
// as a start of the original task would, because their owners and modes depend on all of its processes.
func (o OneOff) CreateDir(l task.Launch, populate func(task.Dir) error) (task.Dir, error) {
	dir, err := CreateDir(filepath.Dir(string(o.Dir)), l, populate)
	if err != nil || !o.Storage {
		return dir, err
	}
	sandbox.RestoreUsers(dir, o.Original)
	if err := sandbox.ChownStorage(dir, o.Original); err != nil {
		return "", errors.Join(err, os.RemoveAll(string(dir)))
	}
	return dir, nil
}

// storageReplacer replaces, in JSON, the paths to which {{storage.NAME}} was bound for the task in dir.
func storageReplacer(dir task.Dir, t *task.Task) *strings.Replacer {
	var pairs []string
	for name, path := range sandbox.StoragePaths(dir, t, sandbox.VolumePath) {
		pairs = append(pairs, escapeJSON(path), oneoff.MissingStorage+name)
	}
	return strings.NewReplacer(pairs...)
}

// replaceSandbox replaces, in JSON, the path to which {{task.sandbox}} was bound for the original task
// with that of the one-off task. The entries of the sandbox that lead to storage become
// oneoff.MissingStorage.
func replaceSandbox(data string, original *task.Launch, replacement string) string {
	if original.Sandbox == "" {
		return data
	}
	old := escapeJSON(original.Sandbox)
	withEntry := regexp.MustCompile(regexp.QuoteMeta(old) + `(/[\w.-]+)?`)
	return withEntry.ReplaceAllStringFunc(data, func(path string) string {
		entry := strings.TrimPrefix(path, old)
		for _, s := range original.Task.Storage {
			if entry == "/"+s.Name {
				return oneoff.MissingStorage + s.Name
			}
		}
		return escapeJSON(replacement) + entry
	})
}

// escapeJSON returns s as it appears inside a JSON string.
func escapeJSON(s string) string {
	quoted, _ := json.Marshal(s) // a string cannot fail
	return string(quoted[1 : len(quoted)-1])
}

// CheckSameArtifacts returns an error if an artifact without sha256 was downloaded into dir with other
// content than into original. For a task of an earlier release, that is unknown.
func CheckSameArtifacts(dir, original task.Dir, artifacts []task.Artifact) error {
	got := taskdir.ReadArtifactDigests(dir)
	want := taskdir.ReadArtifactDigests(original)
	for i := range min(len(got), len(want), len(artifacts)) {
		if got[i] != want[i] {
			return fmt.Errorf("artifact %s has changed since task %s downloaded it, so the command would run another release; use \"dewar exec\" without --new, or deploy with a URL that does not change",
				artifacts[i], filepath.Base(string(original)))
		}
	}
	return nil
}
