package launch

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/dewarhq/dewar/internal/sourceurl"
	"github.com/dewarhq/dewar/sandbox"
	"github.com/dewarhq/dewar/task"
)

// The permissions of accounts that are neither the owner of a file nor in its group.
const (
	otherRead   fs.FileMode = 0o004
	otherSearch fs.FileMode = 0o001
)

// ExposedSourceWarnings returns a warning for each local artifact that other accounts of the host
// cannot read at its source, but will be able to read in the sandbox. It considers modes, and not ACLs.
// The launch's images must be resolved.
func ExposedSourceWarnings(root string, l *task.Launch) (warnings []string) {
	p := sandbox.SharingProcess(l)
	if p == nil || !othersCanEnter(root) {
		return nil
	}
	for _, a := range l.Task.Artifacts {
		source, isLocal := sourceurl.Path(a.URL)
		if !isLocal || !copyExposes(a, source) {
			continue
		}
		warnings = append(warnings, fmt.Sprintf(
			"%s: warning: other accounts cannot read this source, but can read its copy, because process %s runs as another user than the task, which opens the sandbox; "+
				"set user on the task instead of on processes, or move passwords from the source into secrets", source, task.Quote(p.Name)))
	}
	return warnings
}

// copyExposes reports whether a source is closed to other accounts, and its copy has a file that is
// not. A copy keeps the modes inside a directory, but not those of the directories that lead to it.
func copyExposes(a task.Artifact, source string) bool {
	source, err := filepath.EvalSymlinks(source)
	if err != nil {
		return false // copying the source reports this
	}
	info, err := os.Stat(source)
	if err != nil {
		return false
	}
	if info.IsDir() {
		return !othersCanEnter(source) && hasFileForOthers(source)
	}
	isPrivate := info.Mode()&otherRead == 0 || !othersCanEnter(filepath.Dir(source))
	copyIsReadable := a.IsArchive() || fs.FileMode(a.Mode.OrDefault())&otherRead != 0
	return isPrivate && copyIsReadable
}

// othersCanEnter reports whether a directory and its ancestors admit every account. A directory that
// does not exist yet counts as open, because that is how a task root is created.
func othersCanEnter(dir string) bool {
	resolved, err := filepath.EvalSymlinks(dir)
	if errors.Is(err, fs.ErrNotExist) {
		return othersCanEnter(filepath.Dir(dir))
	}
	if err != nil {
		return false
	}
	info, err := os.Stat(resolved)
	if err != nil || info.Mode()&otherSearch == 0 {
		return false
	}
	return resolved == "/" || othersCanEnter(filepath.Dir(resolved))
}

// hasFileForOthers reports whether an account that can enter dir can read one of the files that are
// shipped from it.
func hasFileForOthers(dir string) (found bool) {
	_ = filepath.WalkDir(dir, func(path string, entry fs.DirEntry, err error) error {
		if err != nil || path == dir {
			return nil // copying the source reports what cannot be read
		}
		info, err := entry.Info()
		switch {
		case err != nil:
		case info.IsDir() && (info.Mode()&otherSearch == 0 || path == filepath.Join(dir, ".git")):
			return fs.SkipDir
		case info.Mode().IsRegular() && info.Mode()&otherRead != 0:
			found = true
			return fs.SkipAll
		}
		return nil
	})
	return found
}
