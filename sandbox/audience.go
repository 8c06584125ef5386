package sandbox

import (
	"cmp"
	"fmt"
	"os"
	"slices"
	"strconv"

	"github.com/dewarhq/dewar/sandbox/acl"
	"github.com/dewarhq/dewar/sandbox/nss"
	"github.com/dewarhq/dewar/sandbox/privacy"
	"github.com/dewarhq/dewar/task"
)

// Audience describes the accounts of the host that may reach a task's data; see package privacy. The
// zero value leaves access to the modes of the sandbox and the volumes.
type Audience struct {
	UIDs []int // those that the task names, except root and the supervisor's user; sorted

	// ClosesDir is false for a task whose only user is root. Its chmod may be meant for a user that it
	// switches to.
	ClosesDir bool

	// ClosesVolumes is also true for such a task if it has an image. That writes under its own IDs, which
	// may belong to unrelated accounts.
	ClosesVolumes bool

	// Required is true if Create opens the sandbox for a process of another account, so that the task must
	// not run unless it is closed.
	Required bool
}

// FindAudience returns the audience of a task whose images are resolved. lookup is like LookupUser. It
// omits unknown users, whose processes cannot start.
func FindAudience(l *task.Launch, lookup func(name string) (User, error)) Audience {
	if !l.Private {
		return Audience{}
	}
	names := []string{l.User}
	for _, p := range l.Task.Processes {
		names = append(names, cmp.Or(p.User, l.User))
	}
	for _, s := range l.Task.Storage {
		names = append(names, cmp.Or(s.User, l.User))
	}
	slices.Sort(names)

	isShared := SharingProcess(l) != nil
	hasImageUser := slices.ContainsFunc(imageUsers(l), func(user string) bool { return !isRoot(user) })
	a := Audience{
		ClosesDir: isShared || hasImageUser || len(l.AllowedUIDs) > 0,
		Required:  isShared && os.Geteuid() == 0,
	}
	a.Admit(l.AllowedUIDs...)
	for _, name := range slices.Compact(names) {
		u, err := lookup(name)
		if err == nil {
			a.Admit(u.UID)
		}
		a.ClosesDir = a.ClosesDir || err != nil || u.UID != 0
	}
	a.ClosesVolumes = a.ClosesDir || len(l.Images) > 0
	return a
}

// Admit adds users to a copy of a.UIDs.
func (a *Audience) Admit(uids ...int) {
	all := slices.Concat(a.UIDs, uids)
	all = slices.DeleteFunc(all, func(uid int) bool { return uid == 0 || uid == os.Geteuid() })
	slices.Sort(all)
	a.UIDs = slices.Compact(all)
}

// ResolveAllowedUsers sets l.AllowedUIDs. They are stored, so that an outage of a directory service
// never shuts out one of these accounts.
func ResolveAllowedUsers(l *task.Launch) error {
	l.AllowedUIDs = nil
	for _, name := range l.Task.AllowUsers {
		id := name
		u, err := nss.LookupUser(name)
		if err == nil {
			id = u.Uid
		}
		uid, parseErr := strconv.ParseUint(id, 10, 32)
		if parseErr != nil {
			return fmt.Errorf("allow_users: look up user %s: %w", task.Quote(name), cmp.Or(err, parseErr))
		}
		l.AllowedUIDs = append(l.AllowedUIDs, int(uid))
	}
	return nil
}

// CheckACLs returns an error if a task with several users would keep data in one of the paths, and its
// file system has no ACLs. The paths need not exist.
func CheckACLs(l *task.Launch, paths ...string) error {
	p := SharingProcess(l)
	if p == nil || !l.Private || os.Geteuid() != 0 {
		return nil
	}
	for _, path := range paths {
		if !acl.Supported(path) {
			return fmt.Errorf("process %s runs as another user than the task, and the file system of %s has no POSIX ACLs to keep all other accounts out; "+
				"enable them (ZFS: acltype=posix), use another file system, or run all processes as the task's user", task.Quote(p.Name), path)
		}
	}
	return nil
}

// CloseNewDir closes the directory of a task that has not started. The supervisor repeats that, but
// a process that has opened the sandbox by then would keep access to it.
func CloseNewDir(dir task.Dir, l *task.Launch) error {
	a := FindAudience(l, LookupUser)
	if !a.ClosesDir {
		return nil
	}
	if err := privacy.CloseDir(string(dir), a.UIDs); err != nil && a.Required {
		return fmt.Errorf("close the task directory to other accounts: %w", err)
	}
	return nil // the supervisor logs any other error
}
