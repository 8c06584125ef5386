package cgroup

import (
	"errors"
	"io/fs"
	"os"
	"path"
	"slices"
	"time"
)

// IsFor reports whether Host.Locate returned l for key during the given boot.
func (l Location) IsFor(key, boot string) bool {
	dirs := Open(l).hierarchies()
	foreign := func(dir string) bool { return path.Base(dir) != taskGroupName(key) }
	return l.Boot == boot && len(dirs) > 0 && !slices.ContainsFunc(dirs, foreign)
}

// stopMark returns the directory of an empty cgroup whose modification time is the result of
// MarkStopping. Unlike a file, it is removed with the tree.
func (t *Tree) stopMark() string { return path.Join(t.hierarchies()[0], "stopping") }

// MarkStopping lets the programs that stop a task without a supervisor agree on which of them
// sends the stop signal. first is true for one caller, and for any that cannot use the mark. The
// others get the time since that call. Create resets the mark.
func (t *Tree) MarkStopping() (first bool, elapsed time.Duration) {
	mark := t.stopMark()
	err := os.Mkdir(mark, 0o755)
	if err == nil {
		now := time.Now()
		_ = os.Chtimes(mark, now, now) // otherwise the kernel may report a later time, which only delays the kill
	}
	if !errors.Is(err, fs.ErrExist) {
		return true, 0
	}
	info, err := os.Stat(mark)
	if err != nil {
		return false, 0 // the tree is being removed
	}
	return false, max(0, time.Since(info.ModTime()))
}
