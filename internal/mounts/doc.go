// Package mounts keeps recursive operations out of what is mounted below a directory. A task that
// fails can leave a network share mounted in its sandbox, and those files are not the task's.
//
// Mount points come from the caller's mount table, because a bind mount can have the device number
// of its parent. If the table cannot be read, as in a chroot without /proc, no mount is found. The
// mounts of isolated tasks are in other namespaces, so they are neither listed nor entered.
package mounts
