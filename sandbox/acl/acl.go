package acl

import (
	"cmp"
	"encoding/binary"
	"errors"
	"io/fs"
	"math"
	"path/filepath"
	"slices"

	"golang.org/x/sys/unix"

	"github.com/dewarhq/dewar/internal/sorting"
)

// Tag specifies to whom an entry applies. The kernel requires entries in the order of their tags.
type Tag uint16

const (
	Owner       Tag = 0x01
	User        Tag = 0x02
	OwningGroup Tag = 0x04
	Group       Tag = 0x08
	Mask        Tag = 0x10 // limits User, OwningGroup and Group; stat(2) shows it as the group's bits
	Other       Tag = 0x20
)

// Perm is a set of permissions, like one digit of a mode.
type Perm uint16

const (
	Search Perm = 1
	Read   Perm = 4
	All    Perm = 7
)

// Entry has the layout of linux/posix_acl_xattr.h.
type Entry struct {
	Tag  Tag
	Perm Perm
	ID   uint32 // only for User and Group
}

// UnmappedID is the ID of an entry whose user or group does not exist in the reader's user namespace.
// Such an entry cannot be written.
const UnmappedID = math.MaxUint32

// IsNamed reports whether the entry has an ID.
func (e Entry) IsNamed() bool { return e.Tag == User || e.Tag == Group }

// List is an ACL. It has entries for Owner, OwningGroup and Other and, if any is named, for Mask.
type List []Entry

const (
	accessAttribute  = "system.posix_acl_access"
	defaultAttribute = "system.posix_acl_default"

	version    = 2
	headerSize = 4
)

// Supported returns false if a path is on a file system without POSIX ACLs, or would be created on one.
func Supported(path string) bool {
	_, err := unix.Getxattr(path, accessAttribute, nil)
	if parent := filepath.Dir(path); errors.Is(err, unix.ENOENT) && parent != path {
		return Supported(parent)
	}
	return !errors.Is(err, unix.EOPNOTSUPP)
}

// Get returns the access ACL of a file. For a file without one, that is the equivalent of its mode.
func Get(path string) (List, error) {
	const maxAttributeSize = 64 << 10 // xattr(7)
	if _, err := unix.Getxattr(path, accessAttribute, nil); errors.Is(err, unix.ENODATA) || errors.Is(err, unix.EOPNOTSUPP) {
		return fromMode(path)
	}
	data := make([]byte, maxAttributeSize)
	size, err := unix.Getxattr(path, accessAttribute, data)
	if err != nil {
		return nil, &fs.PathError{Op: "read the ACL of", Path: path, Err: err}
	}
	list := make(List, (size-headerSize)/binary.Size(Entry{}))
	_, err = binary.Decode(data[headerSize:], binary.LittleEndian, list)
	return list, err
}

func fromMode(path string) (List, error) {
	var stat unix.Stat_t
	if err := unix.Stat(path, &stat); err != nil {
		return nil, &fs.PathError{Op: "stat", Path: path, Err: err}
	}
	return List{
		{Tag: Owner, Perm: Perm(stat.Mode>>6) & All},
		{Tag: OwningGroup, Perm: Perm(stat.Mode>>3) & All},
		{Tag: Other, Perm: Perm(stat.Mode) & All},
	}, nil
}

// Find returns the first entry with a tag, or nil.
func (l List) Find(tag Tag) *Entry {
	if i := slices.IndexFunc(l, func(e Entry) bool { return e.Tag == tag }); i >= 0 {
		return &l[i]
	}
	return nil
}

// Set replaces the access ACL of a file, and with it the permissions in its mode. On a file system
// without ACLs, the error wraps errors.ErrUnsupported, unless a mode can express the list.
func (l List) Set(path string) error {
	err := l.write(path, accessAttribute)
	if !errors.Is(err, errors.ErrUnsupported) || l.Find(Mask) != nil {
		return err
	}
	var stat unix.Stat_t
	if err = unix.Stat(path, &stat); err == nil {
		perm := l.Find(Owner).Perm<<6 | l.Find(OwningGroup).Perm<<3 | l.Find(Other).Perm
		err = unix.Chmod(path, stat.Mode&(unix.S_ISGID|unix.S_ISVTX)|uint32(perm))
	}
	if err != nil {
		return &fs.PathError{Op: "chmod", Path: path, Err: err}
	}
	return nil
}

// SetDefault replaces the ACL that the new files of a directory inherit.
func (l List) SetDefault(dir string) error { return l.write(dir, defaultAttribute) }

func (l List) write(path, attribute string) error {
	sorted := slices.Clone(l)
	sorting.Stable(sorted, func(a, b Entry) int { return cmp.Or(cmp.Compare(a.Tag, b.Tag), cmp.Compare(a.ID, b.ID)) })
	data, err := binary.Append(binary.LittleEndian.AppendUint32(nil, version), binary.LittleEndian, sorted)
	if err == nil {
		err = unix.Setxattr(path, attribute, data, 0)
	}
	if err != nil {
		return &fs.PathError{Op: "set the ACL of", Path: path, Err: err}
	}
	return nil
}
