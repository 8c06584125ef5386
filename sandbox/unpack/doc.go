// Package unpack extracts artifacts with the caller's own rights. It takes a zip file or a tar
// file, which may be compressed with gzip, bzip2, xz or zstd, and recognizes the format by its
// content. Package untar extracts root file systems, whose owners and attributes matter.
//
// Nothing is created outside the destination: absolute names, names with ".." that leave it, and
// entries behind a symlink that leaves it are errors. Symlinks themselves may point anywhere.
// Owners, extended attributes, setuid, setgid and sticky bits, and write permission for other
// users are dropped. Devices and FIFOs are skipped. If a name occurs twice, the last entry wins.
// Compressed data is read to its end, so that its checksum is verified.
//
// On error the destination is incomplete, and the caller must remove it.
package unpack
