package load

import (
	"errors"
	"os"
	"path/filepath"
	"testing"

	"golang.org/x/sys/unix"
)

// A file system that a test fills may be at most this large. XFS requires 300 MB.
const (
	maxDiskSize   = 512 << 20
	maxDiskInodes = 100_000
)

// RequireSmallDisk fails the test unless dir is on a file system that is small enough to fill, as
// those are that tests mount. That bounds a loop that writes until it gets ENOSPC.
func RequireSmallDisk(tb testing.TB, dir string) {
	tb.Helper()
	var fs unix.Statfs_t
	if err := unix.Statfs(dir, &fs); err != nil {
		tb.Fatalf("statfs %s: %v", dir, err)
	}
	if size := fs.Blocks * uint64(fs.Bsize); size == 0 || size > maxDiskSize { // a tmpfs without a limit reports 0
		tb.Fatalf("cannot fill %s: its file system has %d bytes (limit %d)", dir, size, maxDiskSize)
	}
}

// FillDisk writes a file at path that takes the last free byte of a small file system. It returns
// the size of the file.
func FillDisk(tb testing.TB, path string) (size int64) {
	tb.Helper()
	RequireSmallDisk(tb, filepath.Dir(path))
	f, err := os.Create(path)
	if err != nil {
		tb.Fatal(err)
	}
	for chunk := make([]byte, 1<<20); len(chunk) > 0; {
		n, err := f.Write(chunk)
		size += int64(n)
		if errors.Is(err, unix.ENOSPC) {
			chunk = chunk[:len(chunk)/2]
		} else if err != nil {
			tb.Fatal(err)
		}
	}
	if err := errors.Join(f.Sync(), f.Close()); err != nil {
		tb.Fatal(err)
	}
	return size
}

// FillInodes creates directories in dir until a small file system has no space for another.
func FillInodes(tb testing.TB, dir string) {
	tb.Helper()
	RequireSmallDisk(tb, dir)
	for range maxDiskInodes {
		_, err := os.MkdirTemp(dir, ".inode")
		if errors.Is(err, unix.ENOSPC) {
			return
		}
		if err != nil {
			tb.Fatal(err)
		}
	}
	tb.Fatalf("cannot fill %s: its file system has over %d inodes", dir, maxDiskInodes)
}
