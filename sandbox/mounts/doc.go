// Package mounts keeps recursive changes out of what is mounted below a directory. A task that
// fails can leave a network share mounted in its sandbox, and those files are not the task's. The
// share may also be unreachable, so the package never accesses a mount point.
//
// Mount points come from the caller's mount table. Package sandbox/disk, which only measures, uses
// mount IDs instead. That is not safe enough for a removal: without statx, or before Linux 5.8, it
// compares device numbers, and a bind mount can have that of its parent.
//
// If the table cannot be opened, as in a chroot without /proc, no mount is found. A table that can
// be read only in part is an error. The mounts of isolated tasks are in other namespaces, so they
// are neither listed nor entered.
package mounts
