package launch

import (
	"fmt"
	"path/filepath"

	"github.com/dewarhq/dewar/task"
)

// sourceDir returns the base directory for the request's relative paths: the task file's
// directory, or the working directory if there is no file.
func (r *Request) sourceDir() (string, error) {
	dir := "."
	if r.File != nil {
		dir = r.File.ResolvePath(".")
	}
	dir, err := filepath.Abs(dir)
	if err != nil {
		return "", &SystemError{fmt.Errorf("resolve the task file's directory: %w", err)}
	}
	return dir, nil
}

// resolveCwd makes the working directories of a bound task absolute.
func (r *Request) resolveCwd(t *task.Task) error {
	dir, err := r.sourceDir()
	if err != nil {
		return err
	}
	resolve := func(a *task.Attributes) {
		if a.Cwd != "" && !filepath.IsAbs(a.Cwd) {
			a.Cwd = filepath.Join(dir, a.Cwd)
		}
	}
	resolve(&t.Attributes)
	for i := range t.Processes {
		resolve(&t.Processes[i].Attributes)
	}
	return nil
}
