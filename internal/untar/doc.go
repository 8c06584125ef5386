// Package untar unpacks tars into a directory, as root: whole root file systems, and layers of
// images. Its input is an uncompressed tar and an empty or filled directory; nothing is created
// outside of that.
//
// Owners, modes, times, extended attributes and with them capabilities are kept, holes stay holes,
// and links are followed as if the directory were /. Devices are left out: a task
// gets its devices in a /dev of its own. What a tar has twice is there as it came last.
//
// The directory is not complete if an error is returned; the caller removes it.
package untar
