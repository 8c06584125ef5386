//go:build linux

package userns

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"github.com/dewarhq/dewar/internal/safefile"
	"github.com/dewarhq/dewar/sandbox/mounts"
)

// RemoveAll is os.RemoveAll for a directory that a task has written. For an unprivileged user, it also
// removes read-only directories, and files owned by the user's subordinate IDs. If something is mounted
// at or below path, it removes nothing and returns a *mounts.MountedError.
func RemoveAll(path string) error {
	if err := mounts.CheckNone(path); err != nil {
		return err
	}
	err := os.RemoveAll(path)
	if !errors.Is(err, fs.ErrPermission) || os.Geteuid() == 0 {
		return err
	}
	if parent, err := os.OpenRoot(filepath.Dir(path)); err == nil {
		makeDirsWritable(parent, filepath.Base(path))
		parent.Close()
	}
	err = os.RemoveAll(path)
	if !errors.Is(err, fs.ErrPermission) {
		return err
	}
	var output bytes.Buffer
	if RunOuter(nil, &output, "/bin/rm", "-rf", "--", path) == nil {
		return nil
	}
	if line, _, _ := strings.Cut(output.String(), "\n"); line != "" {
		return fmt.Errorf("%w (with subordinate IDs: %s)", err, line)
	}
	return err
}

// makeDirsWritable gives the caller full access to its own directories at and below name. It follows no
// symlinks. It ignores errors, because the removal that follows reports what is still in its way.
func makeDirsWritable(parent *os.Root, name string) {
	info, err := parent.Lstat(name)
	if err != nil || !info.IsDir() {
		return
	}
	_ = safefile.ChmodDir(parent, name, info.Mode()|0o700)
	dir, err := parent.OpenRoot(name)
	if err != nil {
		return
	}
	defer dir.Close()
	entries, _ := fs.ReadDir(dir.FS(), ".")
	for _, e := range entries {
		makeDirsWritable(dir, e.Name())
	}
}
