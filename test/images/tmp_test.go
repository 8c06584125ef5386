package images

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/dewarhq/dewar/sandbox"
	"github.com/dewarhq/dewar/test/needs"
)

// Without an image, TMPDIR is short, leads to the sandbox's .tmp, and is gone afterward.
func TestShortTmpDir(t *testing.T) {
	requireImages(t)
	forEachMode(t, []mode{forRole, asOrdinary}, func(t *testing.T, f *fixture) {
		f.must(os.Chmod(f.dir, 0o755))
		for id, fields := range map[string]string{"with-no-isolation": "", "with-a-private-tmp": "isolation: {tmp: private, users: private}"} {
			// Like rename(2), ln does not cross mounts.
			f.start(id, fields+"\nprocesses: [{name: main, cmdline: 'touch $TMPDIR/file && ln $TMPDIR/file linked && echo $TMPDIR'}]")
			path := f.waitForOutput(id, "main")
			if len(path) > sandbox.MaxTmpDirLen || len(f.glob("tasks/"+id+"/sandbox/.tmp/file")) != 1 {
				t.Fatalf("%s: TMPDIR is %s", id, path)
			}
			f.waitUntil("the link to be removed", func() bool {
				_, err := os.Lstat(filepath.Dir(filepath.Dir(path)))
				return os.IsNotExist(err)
			})
		}
	})
}

// With tmp: private, a process can write to /tmp after it has switched users. Before that, it can
// rename files from TMPDIR into the sandbox, which stays closed to other users.
func TestTmpAfterDroppingRoot(t *testing.T) {
	image := pushSmallImage(t, "")
	needs.Program(t, "setpriv")
	f := newFixture(t, asRoot)
	for id, c := range map[string]struct{ fields, drop string }{
		"host":  {"", "setpriv --reuid 12 --regid 34 --clear-groups sh"},
		"image": {"user: root\nimage: " + image, "su web"},
	} {
		// Unlike mv, ln does not fall back to copying.
		cmdline := `{ touch $TMPDIR/a && ln $TMPDIR/a $HOME/linked && ` + c.drop + ` -c "touch /tmp/b"; } 2>&1; echo $?`
		f.start(id, c.fields+"\nisolation: {tmp: private}\nprocesses: [{name: main, cmdline: '"+cmdline+"'}]")
		f.checkEqual(id, f.waitForOutput(id, "main"), "0")
		f.checkEqual(id+": files in .tmp", len(f.glob("tasks/"+id+"/sandbox/.tmp/[ab]")), 2)
		info, err := os.Stat(f.dir + "/tasks/" + id + "/sandbox")
		f.must(err)
		f.checkEqual(id+": the sandbox is closed", strings.HasSuffix(info.Mode().String(), "------"), true)
	}
}
