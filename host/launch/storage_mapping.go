package launch

import (
	"fmt"
	"os"
	"path/filepath"

	"github.com/dewarhq/dewar/sandbox/userns"
	"github.com/dewarhq/dewar/task"
)

// UnmappedStorageWarning returns a warning, or "", if a task under root will be unable to write to
// its storage. With private users, a task whose user is root has no ID that exists on the host, so it
// owns its volumes only through an ID-mapped mount.
func UnmappedStorageWarning(root string, l *task.Launch) string {
	if os.Geteuid() != 0 || l.User != "root" || !l.Task.PrivateUsers() {
		return ""
	}
	for _, s := range l.Task.Storage {
		if s.User != "" {
			continue
		}
		path := Volume{Root: root, Task: l.Task.Name, Name: s.Name}.Path()
		for _, err := os.Stat(path); err != nil && path != filepath.Dir(path); _, err = os.Stat(path) {
			path = filepath.Dir(path) // a new volume does not exist yet
		}
		if mapped, err := userns.MapsMounts(path); err == nil && !mapped { // the task's runs report an error
			return fmt.Sprintf("the task cannot write to storage %s, because ID-mapped mounts are unavailable; "+
				"use Linux 5.12 or later with ext4, XFS or Btrfs, or run the task as an ordinary user with --user", s.Name)
		}
	}
	return ""
}
