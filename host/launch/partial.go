package launch

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/dewarhq/dewar/internal/filelock"
	"github.com/dewarhq/dewar/internal/peercred"
	"github.com/dewarhq/dewar/internal/safefile"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/taskdir"
)

// A partial directory is named with its final name, a separator that is invalid in task IDs,
// and a random suffix (see randomString).
const (
	partialSep       = "+"
	partialAlphabet  = "abcdefghijklmnopqrstuvwxyz234567"
	partialSuffixLen = 6
)

// maxCreateTime bounds the time between creating a directory and locking it.
const maxCreateTime = time.Minute

func partialName(name string) string { return name + partialSep + randomString(partialSuffixLen) }

// ListPartial returns the directories under root whose creation or removal was interrupted: those
// that have a temporary name from CreateDir or Remove, belong to the caller, contain only task
// files, are not locked, and are not needed for an undo.
func ListPartial(root string, now time.Time) ([]string, error) {
	entries, err := os.ReadDir(root)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, fmt.Errorf("list incomplete task directories: %w", err)
	}
	undos, err := ListUndos(root)
	if err != nil {
		return nil, err
	}
	var out []string
	for _, e := range entries {
		if slices.ContainsFunc(undos, func(u *Undo) bool { return u.Aside == e.Name() }) {
			continue
		}
		if checkPartial(root, e.Name()) != nil {
			continue // not created by Dewar
		}
		info, err := e.Info()
		if err != nil || now.Sub(info.ModTime()) < maxCreateTime {
			continue // already removed, or possibly still being created
		}
		dir := task.Dir(filepath.Join(root, e.Name()))
		holder, err := filelock.Holder(dir.Lock())
		if err == nil && holder == 0 && checkNotPending(dir) == nil {
			out = append(out, e.Name())
		}
	}
	return out, nil
}

// ListSetAside reads the tasks under root that have a temporary name, among them those that an undo
// may bring back. The caller should hold LockSwitch if it also lists the other tasks.
func ListSetAside(root string) (views []*taskdir.View) {
	entries, _ := os.ReadDir(root) // listing the other tasks reports the error
	for _, e := range entries {
		if checkPartialName(e.Name()) != nil {
			continue
		}
		if v, err := taskdir.ReadLocked(task.Dir(filepath.Join(root, e.Name()))); err == nil && v.Launch != nil {
			views = append(views, v)
		}
	}
	return views
}

// RemovePartial locks and removes a directory returned by ListPartial. It rejects any other
// directory.
func RemovePartial(root, name string) error {
	err := checkPartial(root, name)
	if err == nil {
		err = removePartial(root, name)
	}
	if err != nil {
		return fmt.Errorf("remove incomplete task directory %s: %w", name, err)
	}
	return nil
}

func removePartial(root, name string) error {
	lock, err := filelock.Lock(task.Dir(filepath.Join(root, name)).Lock())
	if err != nil {
		return err
	}
	r, err := os.OpenRoot(root)
	if err != nil {
		return errors.Join(err, lock.Close())
	}
	err = checkPartial(root, name)
	if err == nil {
		err = removeTree(r, name)
	}
	return errors.Join(err, r.Close(), lock.Close())
}

// checkPartial returns an error unless the directory was left behind by CreateDir or Remove.
func checkPartial(root, name string) error {
	if err := checkPartialName(name); err != nil {
		return err
	}
	path := filepath.Join(root, name)
	info, err := os.Lstat(path)
	if err != nil {
		return err
	}
	if !info.IsDir() {
		return fmt.Errorf("%s is not a directory", path)
	}
	if uid := safefile.Owner(info); uid != os.Geteuid() {
		return fmt.Errorf("%s belongs to user %s", path, peercred.UserName(uid))
	}
	entries, err := os.ReadDir(path)
	if err != nil {
		return err
	}
	for _, e := range entries {
		// Released versions first write shutdown+abcdef, and then rename it to shutdown.
		if !task.IsInDir(e.Name()) && (!strings.HasPrefix(e.Name(), "shutdown"+partialSep) || checkPartialName(e.Name()) != nil) {
			return fmt.Errorf("%s contains unexpected file %s", path, task.Quote(e.Name()))
		}
	}
	return nil
}

func checkPartialName(name string) error {
	i := strings.LastIndex(name, partialSep)
	if i < 0 || len(name)-i-1 != partialSuffixLen || strings.Trim(name[i+1:], partialAlphabet) != "" {
		return fmt.Errorf("%s is not the name of an incomplete task directory", task.Quote(name))
	}
	return task.CheckID(name[:i])
}
