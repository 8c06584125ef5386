package doctor

import (
	"encoding/binary"

	"golang.org/x/sys/unix"
)

// aclEntry is an entry of an ACL in the kernel's format (linux/posix_acl_xattr.h).
type aclEntry struct {
	Tag  uint16
	Perm uint16
	ID   uint32
}

const (
	aclAttribute  = "system.posix_acl_access"
	aclHeaderSize = 4

	aclOwningGroup = 0x04
	aclNamedGroup  = 0x08

	aclSearch = 0x01
)

// readACL returns the access ACL of a file, or nil if it has none or that cannot be read.
func readACL(path string) []aclEntry {
	const maxAttributeSize = 64 << 10 // xattr(7)
	data := make([]byte, maxAttributeSize)
	size, err := unix.Getxattr(path, aclAttribute, data)
	if err != nil || size < aclHeaderSize {
		return nil
	}
	entries := make([]aclEntry, (size-aclHeaderSize)/binary.Size(aclEntry{}))
	if _, err := binary.Decode(data[aclHeaderSize:size], binary.LittleEndian, entries); err != nil {
		return nil
	}
	return entries
}
