package launch

import (
	"encoding/json"
	"fmt"
	"maps"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/dewarhq/dewar/internal/oneoff"
	"github.com/dewarhq/dewar/sandbox"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/taskdir"
)

// PrepareOneOff returns a launch that runs argv once, with the settings of one process of the
// launch in dir. Of the request, only EnterScope is used. Errors are as for Prepare.
func PrepareOneOff(req Request, dir task.Dir, original *task.Launch, process string, argv []string, now time.Time) (l task.Launch, err error) {
	l = *original
	if l.Task, err = oneoff.Derive(&original.Task, process, argv); err != nil {
		return l, err
	}
	l.ID = task.NewID(l.Task.Name, now, randomNumber())
	if original.Sandbox != "" {
		l.Sandbox = task.Dir(filepath.Join(filepath.Dir(string(dir)), l.ID)).Sandbox()
	}
	l.Task, err = oneoff.WithoutStorage(l.Task, func(data string) string {
		return storageReplacer(dir, &original.Task).Replace(replaceSandbox(data, original, l.Sandbox))
	})
	if err != nil {
		return l, err
	}
	l.Task.Processes[0].Argv = argv // the user may name any path
	l.Launched = now.UnixNano()
	l.OneOff = true
	l.Service = false
	l.Ports = nil
	l.StrictStorage = false
	l.MappedUser = ""
	l.Images = maps.Clone(original.Images)
	maps.DeleteFunc(l.Images, func(name string, _ task.Image) bool { return !slices.Contains(l.Task.ImageNames(), name) })
	if original.Groups == task.CgroupsNone {
		return l, nil
	}
	req.EnterScope(sandbox.TaskWeights(&l.Task, l.Task.Limits()))
	l.Groups, l.GroupsWhy, err = req.cgroups()
	return l, err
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
