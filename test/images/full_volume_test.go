package images

import (
	"os"
	"strings"
	"syscall"
	"testing"
)

// A full volume is reported although its server logs nothing.
func TestWhyReportsFullVolume(t *testing.T) {
	requireImages(t)
	f := newFixture(t, asRoot)
	f.start("db", "name: db\nstorage: [{name: data, size: 1MB}]\nprocesses: [{name: main, cmdline: exec sleep 1000}]", "--wait")
	volume := f.dir + "/tasks/.storage/db/data"
	f.must(syscall.Mount("tmpfs", volume, "tmpfs", 0, "size=1m"))
	defer func() { f.must(syscall.Unmount(volume, syscall.MNT_DETACH)) }()
	for _, isFull := range []bool{false, true} {
		if isFull {
			f.must(os.WriteFile(volume+"/rows", make([]byte, 1<<20), 0o600))
		}
		for _, args := range [][]string{{"why", "db"}, {"why"}} {
			if out := f.dewar(args...); strings.Contains(out, volume+" is full") != isFull {
				t.Errorf("full: %v, but dewar %v printed: %s", isFull, args, out)
			}
		}
	}
}
