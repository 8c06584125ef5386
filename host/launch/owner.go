package launch

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/dewarhq/dewar/internal/peercred"
	"github.com/dewarhq/dewar/internal/safefile"
	"github.com/dewarhq/dewar/task"
)

// OwnerError reports that a task belongs to another user. The owner of a task directory
// controls what the task runs, so no other user, especially root, may run it under their own
// UID.
type OwnerError struct {
	ID    string
	Owner int // uid
}

func (e *OwnerError) Error() string {
	return fmt.Sprintf("task %s belongs to user %s; run the command as that user", e.ID, peercred.UserName(e.Owner))
}

// NotTaskError reports that a directory was not created by CreateDir. Without task.json, a shim
// would restart supervisors forever.
type NotTaskError struct{ Dir task.Dir }

func (e *NotTaskError) Error() string {
	return fmt.Sprintf("%s is not a task directory: task.json is missing", e.Dir)
}

// CheckOwner returns an error if the caller must not start the shim for dir: an *OwnerError if
// another user owns the directory, or a *NotTaskError if it is not a task directory.
func CheckOwner(dir task.Dir) error {
	info, err := os.Lstat(string(dir))
	if err != nil {
		return fmt.Errorf("check task owner: %w", err)
	}
	if uid := safefile.Owner(info); uid != os.Geteuid() {
		return &OwnerError{ID: filepath.Base(string(dir)), Owner: uid}
	}
	if !info.IsDir() {
		return fmt.Errorf("check task owner: %s is not a directory", dir)
	}
	if _, err := os.Lstat(dir.TaskJSON()); errors.Is(err, fs.ErrNotExist) {
		return &NotTaskError{dir}
	}
	return nil
}
