package oneoff

import (
	"encoding/json"
	"slices"
	"strings"

	"github.com/dewarhq/dewar/task"
)

// MissingStorage, followed by the name of a storage entry, replaces its path in a one-off task. Nothing
// can be created below it, so a write fails instead of being lost.
const MissingStorage = "/dev/null/storage."

// WithoutStorage returns a deep copy of a derived task in which no setting depends on storage. replace
// gets the task as JSON, and must put MissingStorage wherever that refers to a volume.
func WithoutStorage(derived task.Task, replace func(string) string) (task.Task, error) {
	t, err := rewrite(derived, replace)
	if err != nil {
		return t, err
	}
	for _, cwd := range []*string{&t.Cwd, &t.Processes[0].Cwd} {
		if strings.HasPrefix(*cwd, MissingStorage) {
			*cwd = ""
		}
	}
	if i := t.Isolation; i != nil {
		i.Volumes = slices.DeleteFunc(i.Volumes, func(v task.Volume) bool { return strings.HasPrefix(v.Source, MissingStorage) })
	}
	return t, nil
}

// WithStorage returns a deep copy of a derived task that has the storage of its original. replace gets
// the task as JSON, and must adapt the paths in it.
func WithStorage(derived task.Task, storage []task.Storage, replace func(string) string) (task.Task, error) {
	derived.Storage = slices.Clone(storage)
	hasRootFS := derived.Isolation != nil && derived.Isolation.RootFS != ""
	if !hasRootFS && len(derived.ImageNames()) == 0 { // only other processes have an image
		for i := range derived.Storage {
			derived.Storage[i].Path = ""
		}
	}
	return rewrite(derived, replace)
}

// rewrite returns the task that results from applying replace to the JSON of t.
func rewrite(t task.Task, replace func(string) string) (result task.Task, err error) {
	data, err := json.Marshal(t)
	if err == nil {
		err = json.Unmarshal([]byte(replace(string(data))), &result)
	}
	return result, err
}
