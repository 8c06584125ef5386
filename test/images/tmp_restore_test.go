package images

import (
	"fmt"
	"os"
	"syscall"
	"testing"

	"github.com/dewarhq/dewar/test/support/needs"
)

// A deleted .tmp is back for the next run, after a restart of the process or of the whole task.
func TestDeletedTmpDirIsRestored(t *testing.T) {
	needs.FullCheck(t)
	image := pushSmallImage(t, "")
	forEachMode(t, []mode{asRoot, forRole, asOrdinary}, func(_ *testing.T, f *fixture) {
		f.must(os.Chmod(f.dir, 0o755))
		for id, fields := range map[string]string{
			"plain":   "",
			"private": "isolation: {tmp: private, users: private}",
			"image":   "isolation: {tmp: private}\nimage: " + image,
		} {
			tmp := "tasks/" + id + "/sandbox/.tmp"
			f.start(id, fields+"\nprocesses: [{name: main, cmdline: mktemp; exec sleep 600}]")
			want := f.waitForTmpFile(tmp)
			for _, restart := range [][]string{{"restart", id, "main"}, {"restart", id}} {
				f.must(os.RemoveAll(f.dir + "/" + tmp))
				f.dewar(restart...)
				f.checkEqual(fmt.Sprint(".tmp after ", restart), f.waitForTmpFile(tmp), want)
			}
		}
	})
}

// waitForTmpFile waits until mktemp has used a directory, and returns the directory's mode and owner.
func (f *fixture) waitForTmpFile(dir string) string {
	f.t.Helper()
	f.waitUntil("a file in "+dir, func() bool { return len(f.glob(dir+"/tmp.*")) > 0 })
	var st syscall.Stat_t
	f.must(syscall.Lstat(f.dir+"/"+dir, &st))
	return fmt.Sprintf("%o %d:%d", st.Mode, st.Uid, st.Gid)
}
