package privacy

import (
	"slices"

	"github.com/dewarhq/dewar/sandbox/acl"
)

// CloseDir closes a directory to everyone except its owner, root, the given users, and those that its ACL
// already names. If there are users, and the file system has no ACLs, the error wraps
// errors.ErrUnsupported and the directory is unchanged.
func CloseDir(dir string, uids []int) error {
	current, err := acl.Get(dir)
	if err != nil {
		return err
	}
	next := slices.Clone(current)
	revokePublic(next)
	next, _ = admit(next, uids)
	return apply(dir, current, next)
}

// publicAccess is what a directory grants to accounts that its ACL does not name.
type publicAccess struct {
	Group acl.Perm `json:"group"`
	Other acl.Perm `json:"other"`
}

// revokePublic removes the public access from a list, and returns it. If others have none, an
// administrator has closed the directory, and any access of its group is intended.
func revokePublic(list acl.List) (revoked publicAccess) {
	group, other := list.Find(acl.OwningGroup), list.Find(acl.Other)
	if other.Perm == 0 {
		return publicAccess{}
	}
	revoked = publicAccess{Group: group.Perm, Other: other.Perm}
	group.Perm = 0
	other.Perm = 0
	return revoked
}

// restorePublic undoes revokePublic.
func restorePublic(list acl.List, revoked publicAccess) {
	list.Find(acl.OwningGroup).Perm |= revoked.Group
	list.Find(acl.Other).Perm |= revoked.Other
	if mask := list.Find(acl.Mask); mask != nil {
		mask.Perm |= revoked.Group
	}
}

// searchEntry returns the entry that this package writes for a user.
func searchEntry(uid int) acl.Entry {
	return acl.Entry{Tag: acl.User, Perm: acl.Search, ID: uint32(uid)}
}

// admit returns a list that lets users search the directory, and the users that had no entry.
func admit(list acl.List, uids []int) (_ acl.List, added []int) {
	if len(uids) == 0 {
		return list, nil
	}
	for _, uid := range uids {
		if !slices.ContainsFunc(list, func(e acl.Entry) bool { return e.Tag == acl.User && int(e.ID) == uid }) {
			list = append(list, searchEntry(uid))
			added = append(added, uid)
		}
	}
	if list.Find(acl.Mask) == nil {
		list = append(list, acl.Entry{Tag: acl.Mask, Perm: list.Find(acl.OwningGroup).Perm})
	}
	// A chmod 700 empties only the mask, and the group must not get back what it had before.
	mask := list.Find(acl.Mask)
	list.Find(acl.OwningGroup).Perm &= mask.Perm
	mask.Perm |= acl.Search
	return list, added
}

// dismiss returns a list without the entries that admit has added for users, unless an administrator has
// changed them.
func dismiss(list acl.List, uids []int) acl.List {
	for _, uid := range uids {
		list = slices.DeleteFunc(list, func(e acl.Entry) bool { return e == searchEntry(uid) })
	}
	return list
}

// apply replaces the ACL of a directory if it has changed.
func apply(dir string, current, next acl.List) error {
	if slices.Equal(current, next) {
		return nil
	}
	// In a user namespace, the kernel rejects an entry for an account outside of it.
	next = slices.DeleteFunc(next, func(e acl.Entry) bool { return e.IsNamed() && e.ID == acl.UnmappedID })
	if mask := next.Find(acl.Mask); mask != nil && !slices.ContainsFunc(next, acl.Entry.IsNamed) { // a plain mode suffices
		next.Find(acl.OwningGroup).Perm &= mask.Perm
		next = slices.DeleteFunc(next, func(e acl.Entry) bool { return e.Tag == acl.Mask })
	}
	return next.Set(dir)
}
