// Package inotify waits for file system events; see inotify(7).
//
// It starts no goroutines and watches only the given paths: directories are not watched
// recursively, and a replaced file must be added again. A path in /proc/self/fd watches an open
// file regardless of its current name.
//
// All programs of a user share the limits on instances and watches. A Watcher fails at those limits,
// whereas a DirWatcher polls.
package inotify
