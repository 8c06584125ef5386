package privacy

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/dewarhq/dewar/internal/filelock"
	"github.com/dewarhq/dewar/internal/safefile"
	"github.com/dewarhq/dewar/sandbox/acl"
)

// Parent is a directory with the volumes of all tasks that have one name or, on a Mesos agent, one
// role. Successive tasks have different users, and some require an open directory, so each task calls
// Close or Open before it starts a process. An earlier release that is started again therefore finds the
// directory as it needs it.
type Parent struct {
	Dir     string
	Volumes []string // the names of those that the calling task has

	// Counts reports whether another volume in Dir must stay reachable.
	Counts func(name string) bool
}

// The files of this package in a Parent. No name of a volume leads to the same names in package claim.
const (
	recordName = ".acl.json"
	lockName   = ".acl.json.lock" // not the directory, which other accounts could lock while it is open
)

// record tells the changes of this package apart from an administrator's. Fields may be added, but
// not changed.
type record struct {
	Users   map[string][]int `json:"users"`            // by volume, if its last task has called Close
	Closed  bool             `json:"closed,omitempty"` // Close has changed the directory, and Open has not undone that
	Revoked publicAccess     `json:"revoked,omitzero"`
	Added   []int            `json:"added,omitempty"` // the users whose entries Close has written
}

// SharedError reports that a Parent stays open, because the users of another volume in it are unknown.
type SharedError struct{ Dir, Volume string }

func (e *SharedError) Error() string {
	return fmt.Sprintf("%s also holds volume %s, whose task requires an open directory or has not started yet", e.Dir, e.Volume)
}

// Close is CloseDir for the users of all volumes that count. uids are the calling task's users.
// It removes the entries of former users. It returns a *SharedError if it must not close the directory.
func (p Parent) Close(uids []int) error {
	return p.update(func(r *record, list acl.List) (acl.List, error) {
		others, err := p.listOthers()
		if err != nil {
			return list, err
		}
		maps.DeleteFunc(r.Users, func(name string, _ []int) bool { return !slices.Contains(others, name) })
		for _, name := range p.Volumes {
			r.Users[name] = uids
		}
		for _, name := range others {
			// A closed directory stays closed for a new volume, whose task opens it if necessary.
			if _, known := r.Users[name]; !known && !r.Closed {
				return list, &SharedError{Dir: p.Dir, Volume: name}
			}
		}
		return r.close(list), nil
	})
}

// listOthers returns the names of the other volumes that count.
func (p Parent) listOthers() (names []string, err error) {
	entries, err := os.ReadDir(p.Dir)
	for _, e := range entries {
		name := e.Name()
		isVolume := !e.Type().IsRegular() && !strings.HasPrefix(name, ".") && name != "lost+found"
		if isVolume && !slices.Contains(p.Volumes, name) && p.Counts(name) {
			names = append(names, name)
		}
	}
	return names, err
}

// close returns a list that admits exactly r.Users and the administrator's entries.
func (r *record) close(list acl.List) acl.List {
	wanted := slices.Concat(slices.Collect(maps.Values(r.Users))...)
	slices.Sort(wanted)
	var kept, former []int
	for _, uid := range r.Added {
		if slices.Contains(wanted, uid) {
			kept = append(kept, uid)
		} else {
			former = append(former, uid)
		}
	}
	if revoked := revokePublic(list); revoked != (publicAccess{}) {
		r.Revoked = revoked
	}
	list, added := admit(dismiss(list, former), wanted)
	r.Added = slices.Compact(slices.Sorted(slices.Values(slices.Concat(kept, added))))
	r.Closed = true
	return list
}

// Open undoes Close, and keeps other tasks from repeating it while the calling task's volumes count.
func (p Parent) Open() error {
	if _, err := os.Lstat(filepath.Join(p.Dir, recordName)); errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	return p.update(func(r *record, list acl.List) (acl.List, error) {
		for _, name := range p.Volumes {
			delete(r.Users, name)
		}
		restorePublic(list, r.Revoked)
		list = dismiss(list, r.Added)
		*r = record{Users: r.Users}
		return list, nil
	})
}

// update calls change under the lock, and stores its changes even if it returns an error.
func (p Parent) update(change func(*record, acl.List) (acl.List, error)) error {
	lock, err := filelock.Create(filepath.Join(p.Dir, lockName), 0o600, filelock.Exclusive)
	if err != nil {
		return err
	}
	defer lock.Close()
	current, err := acl.Get(p.Dir)
	if err != nil {
		return err
	}
	path := filepath.Join(p.Dir, recordName)
	stored, err := os.ReadFile(path)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	var r record
	_ = json.Unmarshal(stored, &r) // without a record, all entries count as the administrator's
	if r.Users == nil {
		r.Users = map[string][]int{}
	}
	wasClosed := r.Closed
	next, changeErr := change(&r, slices.Clone(current))

	var recordErr error
	if data, _ := json.Marshal(r); string(data) != string(stored) {
		recordErr = safefile.Replace(path, data, 0o600, safefile.Sync)
	}
	// Open could not undo a closing without a record. Any other change must also work on a full disk,
	// or the task could not reach its volumes.
	if recordErr != nil && !wasClosed {
		return recordErr
	}
	if recordErr != nil && !r.Closed { // the old record would let another task close the directory again
		recordErr = os.Remove(path)
	}
	return errors.Join(changeErr, recordErr, apply(p.Dir, current, next))
}

// RemoveParent removes a directory of volumes if it holds only the files of this package.
func RemoveParent(dir string) {
	isForeign := func(e fs.DirEntry) bool { return !strings.HasPrefix(e.Name(), recordName) }
	if entries, err := os.ReadDir(dir); err == nil && !slices.ContainsFunc(entries, isForeign) {
		for _, e := range entries {
			_ = os.Remove(filepath.Join(dir, e.Name()))
		}
		_ = os.Remove(dir) // an empty one does no harm
	}
}
