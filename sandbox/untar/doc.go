// Package untar extracts root file systems and image layers as root. It takes an uncompressed
// tar and a directory, which need not be empty, and creates nothing outside that directory.
//
// Owners, modes, times, extended attributes (including capabilities) and holes are preserved.
// Symlinks are resolved as if the directory were /. Device nodes are skipped, because a task
// gets its own /dev. If a path occurs twice, the last entry wins.
//
// On error the directory is incomplete, and the caller must remove it.
package untar
