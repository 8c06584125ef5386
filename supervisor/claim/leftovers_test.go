package claim

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"golang.org/x/sys/unix"
)

// A mapping outlives its descriptor.
func TestOnlySharedWritableMappingsHoldVolume(t *testing.T) {
	for name, c := range map[string]struct {
		protection, flags int
		want              bool
	}{
		"shared":    {unix.PROT_READ | unix.PROT_WRITE, unix.MAP_SHARED, true},
		"private":   {unix.PROT_READ | unix.PROT_WRITE, unix.MAP_PRIVATE, false},
		"read-only": {unix.PROT_READ, unix.MAP_SHARED, false},
	} {
		t.Run(name, func(t *testing.T) {
			volume := t.TempDir()
			f, err := os.Create(filepath.Join(volume, "data file"))
			if err != nil {
				t.Fatal(err)
			}
			mapping, err := unix.Mmap(int(f.Fd()), 0, os.Getpagesize(), c.protection, c.flags)
			if err := errors.Join(err, f.Close()); err != nil {
				t.Fatal(err)
			}
			defer unix.Munmap(mapping)
			writers, err := findWriters(volume, func(pid int) bool { return pid == os.Getpid() })
			if got := slices.Contains(writers, os.Getpid()); got != c.want || err != nil {
				t.Errorf("is a writer: %t, %v; want %t", got, err, c.want)
			}
		})
	}
}
