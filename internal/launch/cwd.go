package launch

import (
	"fmt"
	"path/filepath"

	"github.com/dewarhq/dewar/task"
)

// sourceDir returns the directory to which the order's paths are relative: that of its file, or ours
// if it has none.
func (o *Request) sourceDir() (string, error) {
	name := ""
	if o.File != nil {
		name = o.File.Name
	}
	dir, err := filepath.Abs(filepath.Dir(name))
	if err != nil {
		return "", &SystemError{fmt.Errorf("find the directory of the task's file: %w", err)}
	}
	return dir, nil
}

// settleCwd makes the working directories of a bound task absolute.
func (o *Request) settleCwd(t *task.Task) error {
	dir, err := o.sourceDir()
	if err != nil {
		return err
	}
	settle := func(a *task.Attributes) {
		if a.Cwd != "" && !filepath.IsAbs(a.Cwd) {
			a.Cwd = filepath.Join(dir, a.Cwd)
		}
	}
	settle(&t.Attributes)
	for i := range t.Processes {
		settle(&t.Processes[i].Attributes)
	}
	return nil
}
