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
func WithoutStorage(derived task.Task, replace func(string) string) (t task.Task, err error) {
	data, err := json.Marshal(derived)
	if err != nil {
		return t, err
	}
	if err := json.Unmarshal([]byte(replace(string(data))), &t); err != nil {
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
