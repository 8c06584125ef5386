package launch

import (
	"os"
	"path/filepath"

	"github.com/dewarhq/dewar/internal/safefile"
	"github.com/dewarhq/dewar/taskdir"
)

// createRoot creates a task root, unless it exists. A task's files hold its environment and are
// readable by their group, which an ordinary user may share with others. The default root of such
// a user is therefore closed to the group, in case a task's directory cannot be closed for lack of ACLs.
// Other users, such as a web server, may need to reach a volume.
func createRoot(root string) error {
	defaultRoot, _ := taskdir.DefaultRoot(os.Getenv) // "" if the user has none
	if os.Geteuid() == 0 || root != defaultRoot {
		return safefile.MkdirSearchable(root)
	}
	if err := safefile.MkdirSearchable(filepath.Dir(root)); err != nil {
		return err
	}
	return os.MkdirAll(root, 0o705)
}
