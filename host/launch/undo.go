package launch

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/dewarhq/dewar/internal/safefile"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/taskdir"
)

// undoVersion is the version of the format of an undo file.
const undoVersion = 8

// Undo is the content of an undo file (see task.Launch.UndoFile). A replacement stops one task and starts
// another, and the host can go down at any point in between. The file is on disk before the stop, so
// that a resume or the next deployment can bring the previous task back.
//
// Invariant: while the file exists, the previous task is the one that a resume starts. The file is
// removed when the next task is ready (or, without --atomic, has started), when the previous task is
// back, and when a user stops either of them. A host shutdown leaves it.
//
// No single record says what should run under a name: the journal marks a task that awaits its resume,
// and this file an unfinished replacement. A resume must be deferred and canceled without a free block
// or inode, and supervisors of earlier releases complete a replacement by deleting this file. So a
// command that starts or removes tasks must consult both.
type Undo struct {
	Version  int    `json:"version"`
	Name     string `json:"name"`     // of the previous task
	Previous string `json:"previous"` // task ID
	Next     string `json:"next"`     // task ID; may equal Previous
	Aside    string `json:"aside"`    // the name of the previous task's directory while it is set aside

	Path  string `json:"-"`
	Owner int    `json:"-"` // uid
}

// PrepareUndo returns the Undo for the replacement of the marked task, which has the given name. It
// does not write the file.
func (p *Pending) PrepareUndo(name string, next *task.Launch) *Undo {
	p.undo = &Undo{
		Version:  undoVersion,
		Name:     name,
		Previous: filepath.Base(string(p.Dir)),
		Next:     next.ID,
		Aside:    filepath.Base(string(p.aside)),
		Path:     next.UndoFile(p.Dir),
	}
	return p.undo
}

// RedirectUndo makes the undo files of a name lead to the task in dir, to which a user goes back. current
// is the task of that name that is active or waits to be resumed, or nil. If it is another task, its undo
// file becomes the only one, so that a stop of that task leaves none.
func RedirectUndo(dir task.Dir, name string, current *taskdir.View) error {
	if current != nil && current.Dir != dir {
		return replaceUndos(dir, name, current)
	}
	id := filepath.Base(string(dir))
	var errs []error
	for _, u := range listUndosOf(dir, name) {
		switch {
		case u.Next == id:
			errs = append(errs, u.Remove())
		case u.Previous != id:
			errs = append(errs, u.redirect(id))
		}
	}
	return errors.Join(errs...)
}

// replaceUndos writes an undo file that leads from current to the task in dir, and then removes the
// other undo files of the name.
func replaceUndos(dir task.Dir, name string, current *taskdir.View) error {
	only := &Undo{Version: undoVersion, Name: name, Next: current.ID, Path: current.Launch.UndoFile(dir)}
	if err := only.redirect(filepath.Base(string(dir))); err != nil {
		return err
	}
	var errs []error
	for _, u := range listUndosOf(dir, name) {
		if u.Path != only.Path {
			errs = append(errs, u.Remove())
		}
	}
	return errors.Join(errs...)
}

// listUndosOf returns the undo files of a name in the task root that contains dir.
func listUndosOf(dir task.Dir, name string) []*Undo {
	undos, _ := ListUndos(filepath.Dir(string(dir))) // a damaged file starts nothing
	return slices.DeleteFunc(undos, func(u *Undo) bool { return u.Name != name })
}

// redirect rewrites the file with id as the previous task.
func (u *Undo) redirect(id string) error {
	u.Previous = id
	u.Aside = partialName(id)
	return u.overwrite()
}

// ReadUndo reads an undo file.
func ReadUndo(path string) (*Undo, error) {
	const maxSize = 4096
	info, err := os.Lstat(path)
	if err != nil {
		return nil, err
	}
	if !info.Mode().IsRegular() || info.Size() > maxSize {
		return nil, fmt.Errorf("read %s: not a regular file, or too large", path)
	}
	data, err := os.ReadFile(path)
	if err != nil {
		return nil, err
	}
	u := &Undo{Path: path, Owner: safefile.Owner(info)}
	err = json.Unmarshal(data, u)
	if err == nil && u.Version != undoVersion {
		err = fmt.Errorf("unsupported version %d", u.Version)
	}
	if err == nil {
		err = errors.Join(task.CheckName(u.Name), task.CheckID(u.Previous), task.CheckID(u.Next), checkPartialName(u.Aside))
	}
	if err != nil {
		return nil, fmt.Errorf("read %s: %w; check which task should run, and delete the file", path, err)
	}
	return u, nil
}

// ListUndos returns the undo files under root that the caller may read. The result is valid even if
// the error reports some that are damaged.
func ListUndos(root string) ([]*Undo, error) {
	entries, err := os.ReadDir(root)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	var undos []*Undo
	errs := []error{err}
	for _, e := range entries {
		if !strings.HasPrefix(e.Name(), task.UndoFilePrefix) || isTemporaryUndo(e.Name()) {
			continue
		}
		u, err := ReadUndo(filepath.Join(root, e.Name()))
		if err == nil {
			undos = append(undos, u)
		} else if !errors.Is(err, fs.ErrNotExist) && !errors.Is(err, fs.ErrPermission) {
			errs = append(errs, err)
		}
	}
	return undos, errors.Join(errs...)
}

// isTemporaryUndo reports whether safefile.Replace has added its suffix to the launch time, with which
// the name of an undo file ends.
func isTemporaryUndo(name string) bool {
	return strings.Contains(name[strings.LastIndex(name, "-"):], ".")
}

// CancelUndos removes the undo files that concern one of the tasks.
func CancelUndos(dirs []task.Dir) error {
	var errs []error
	listed := make(map[string]bool)
	for _, dir := range dirs {
		root := filepath.Dir(string(dir))
		if listed[root] {
			continue
		}
		listed[root] = true
		undos, _ := ListUndos(root) // a damaged file starts nothing
		for _, u := range undos {
			if slices.ContainsFunc(dirs, u.Concerns) {
				errs = append(errs, u.Remove())
			}
		}
	}
	return errors.Join(errs...)
}

func (u *Undo) dir(name string) task.Dir { return task.Dir(filepath.Join(filepath.Dir(u.Path), name)) }

// Concerns reports whether dir is the directory of the previous or the next task.
func (u *Undo) Concerns(dir task.Dir) bool { return dir == u.dir(u.Previous) || dir == u.dir(u.Next) }

// PreviousDir returns the directory that the previous task has unless it is set aside.
func (u *Undo) PreviousDir() task.Dir { return u.dir(u.Previous) }

// currentDir returns the directory that the previous task has now.
func (u *Undo) currentDir() task.Dir {
	if _, err := os.Lstat(string(u.dir(u.Aside))); err == nil {
		return u.dir(u.Aside)
	}
	return u.PreviousDir()
}

// NextDir returns the directory of the next task, or "" if that does not exist.
func (u *Undo) NextDir() task.Dir {
	v, err := taskdir.Read(u.dir(u.Next))
	if err != nil || v.Launch == nil || v.Launch.UndoFile(v.Dir) != u.Path {
		return ""
	}
	return v.Dir
}

// Interrupted reports whether the replacement is the caller's, and no process is performing it.
func (u *Undo) Interrupted() bool {
	return u.Owner == os.Geteuid() && checkNotPending(u.currentDir()) == nil
}

// MarkPrevious is MarkPending for the previous task, wherever it is. The error matches fs.ErrNotExist
// if the task has been removed.
func (u *Undo) MarkPrevious() (*Pending, error) {
	p, err := MarkPending(u.currentDir())
	if err != nil {
		return nil, err
	}
	p.Dir = u.PreviousDir()
	p.undo = u
	return p, nil
}

// Exists reports whether the file exists. u may be nil.
func (u *Undo) Exists() bool {
	if u == nil {
		return false
	}
	_, err := os.Lstat(u.Path)
	return !errors.Is(err, fs.ErrNotExist)
}

// Write durably creates the file, unless it exists. u may be nil.
func (u *Undo) Write() error {
	if u == nil || u.Exists() {
		return nil
	}
	return u.overwrite()
}

func (u *Undo) overwrite() error {
	data, err := json.Marshal(u)
	if err == nil {
		err = safefile.Replace(u.Path, data, 0o600, safefile.Sync)
	}
	if err != nil {
		return fmt.Errorf("record the replacement of task %s: %w", u.Previous, err)
	}
	return nil
}

// Remove durably removes the file, also if another process has just unlinked it. u may be nil.
func (u *Undo) Remove() error {
	if u == nil {
		return nil
	}
	err := os.Remove(u.Path)
	if err == nil || errors.Is(err, fs.ErrNotExist) {
		err = safefile.SyncDir(filepath.Dir(u.Path))
	}
	if err != nil {
		return fmt.Errorf("a reboot may bring task %s back: %w", u.Previous, err)
	}
	return nil
}
