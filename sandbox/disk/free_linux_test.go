package disk

import (
	"testing"

	"golang.org/x/sys/unix"
)

func TestSpaceIsInFragments(t *testing.T) {
	got := SpaceOf(&unix.Statfs_t{Bsize: 1 << 20, Frsize: 4096, Blocks: 100, Bfree: 20, Bavail: 10, Files: 8, Ffree: 2})
	if want := (Space{Total: 409600, Free: 40960, FreeForRoot: 81920, Inodes: 8, FreeInodes: 2}); got != want {
		t.Errorf("got %+v, want %+v", got, want)
	}
}
