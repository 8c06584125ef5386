package images

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/dewarhq/dewar/sandbox"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/taskdir"
	"github.com/dewarhq/dewar/test/support/needs"
)

// Without an image, TMPDIR is short, leads to the sandbox's .tmp, and stays valid after the task if it
// has files.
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
			f.waitForShimExit(id)
			_, err := os.Stat(path + "/file")
			f.must(err)
			f.dewar("rm", id)
			f.checkEqual(id+": has a link after its removal", hasLinkDir(path), false)
		}
	})
}

// hasLinkDir reports whether the directory of the link in a TMPDIR exists.
func hasLinkDir(tmpDir string) bool {
	_, err := os.Lstat(filepath.Dir(filepath.Dir(tmpDir)))
	return err == nil
}

// waitForShimExit waits until a task has finished and released its resources.
func (f *fixture) waitForShimExit(id string) {
	f.waitUntil("the shim to exit", func() bool { return f.view(id).Shim == 0 })
}

func (f *fixture) view(id string) *taskdir.View {
	v, err := taskdir.Read(task.Dir(f.dir + "/tasks/" + id))
	f.must(err)
	return v
}

// No link remains of an empty TMPDIR, nor of a task that was deleted without "dewar rm".
func TestUnusedTmpLinksAreRemoved(t *testing.T) {
	requireImages(t)
	f := newFixture(t, asOrdinary)
	run := func(id, cmdline string) (tmpDir string) {
		f.start(id, "processes: [{name: main, cmdline: 'echo $TMPDIR; "+cmdline+"'}]")
		return f.waitForOutput(id, "main")
	}
	empty := run("with-an-empty-tmpdir", "true")
	f.waitForShimExit("with-an-empty-tmpdir")
	f.checkEqual("an empty TMPDIR has a link", hasLinkDir(empty), false)

	deleted := run("with-a-file-in-tmpdir", "touch $TMPDIR/file")
	f.waitForShimExit("with-a-file-in-tmpdir")
	f.must(os.RemoveAll(f.dir + "/tasks/with-a-file-in-tmpdir"))
	run("with-a-rather-long-id", "exec sleep 600")
	f.waitUntil("the stale link to be removed", func() bool { return !hasLinkDir(deleted) })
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

// A path in the TMPDIR of a process on the host is valid in an image, which also has a /run.
func TestTmpDirIsSharedWithImage(t *testing.T) {
	image := pushSmallImage(t, "")
	forEachMode(t, []mode{asRoot, asOrdinary}, func(_ *testing.T, f *fixture) {
		f.must(os.Chmod(f.dir, 0o755))
		const id = "with-a-rather-long-id"
		f.start(id, `processes:
  - {name: make, cmdline: 'echo hello >$TMPDIR/file; ln -s $TMPDIR/file latest'}
  - {name: use, after: [make], image: `+image+`, cmdline: '{ touch /run/pid && cat $DEWAR_SANDBOX/latest; } 2>&1'}`)
		f.checkEqual("output", f.waitForOutput(id, "use"), "hello")
	})
}

// Runs and the commands in them get the real path where the link is missing. A rootfs gets no link.
func TestTmpDirWithoutLink(t *testing.T) {
	requireImages(t)
	f := newFixture(t, asRoot)
	f.must(os.Mkdir(f.dir+"/rootfs", 0o755))
	populate := exec.Command("sh", "-ec", `mkdir bin; cp "$0" bin/busybox; ln -s busybox bin/sh; ln -s busybox bin/sleep`, needs.Program(t, "busybox"))
	populate.Dir = f.dir + "/rootfs"
	f.must(populate.Run())
	f.must(os.Symlink("/run", f.dir+"/run")) // like /var/run
	for id, isolation := range map[string]string{
		"with-a-hidden-link":  "hidden: [" + f.dir + "/run]",
		"with-a-covered-link": "volumes: [{source: " + f.dir + "/volume, target: " + f.dir + "/run}]",
		"with-its-own-rootfs": "rootfs: " + f.dir + "/rootfs",
	} {
		const script = `test -w $TMPDIR && echo $TMPDIR || echo unusable`
		f.start(id, "isolation: {"+isolation+"}\nprocesses: [{name: main, env: {NOTIFY_SOCKET: ''}, argv: [sh, -c, '"+script+"; exec sleep 600']}]")
		want := f.dir + "/tasks/" + id + "/sandbox/.tmp"
		f.checkEqual(id, f.waitForOutput(id, "main"), want)
		f.checkEqual(id+": exec", f.exec(id, script), want)
	}
	f.checkEqual("Dewar's files in the rootfs", len(f.glob("rootfs/.dewar"))+len(f.glob("rootfs/run/*")), 0)
}

// The mode of /run/dewar does not matter to a task's user.
func TestTmpDirWithClosedRunDir(t *testing.T) {
	requireImages(t)
	f := newFixture(t, forRole)
	f.must(os.Chmod(f.dir, 0o755))
	const script = `mount -t tmpfs -o mode=755 tmpfs /run; mkdir -m 700 /run/dewar; exec "$@"`
	f.prefix = []string{needs.Program(t, "unshare"), "--mount", "sh", "-ec", script, "sh"}
	file := f.write("task.yaml", "processes: [{name: main, cmdline: 'touch $TMPDIR/file && test ${#TMPDIR} -lt 57'}]")
	f.dewar("run", "--user", "nobody", "--task-id", "with-a-rather-long-id", file)
}

// In a unit with PrivateTmp, the link of a user who lingers is in /run/user, unless the task hides that.
// TestLogin has a real unit.
func TestTmpDirInPrivateUnit(t *testing.T) {
	image := pushSmallImage(t, "web")
	needs.Program(t, "loginctl") // its package has /var/lib/systemd
	f := newFixture(t, asOrdinary)
	f.dewar("image", "pull", image)
	const script = `mkdir -p "$0/linger" "$0/user"; touch "$0/linger/nobody"; install -d -o 65534 "$0/tmp" "$0/user/65534"
mount -n --bind "$0" /var/lib/systemd; mount -n --bind "$0" /run; mount -n --bind "$0/tmp" /var/tmp; exec "$@"`
	f.prefix = append([]string{"unshare", "--mount", "sh", "-ec", script, f.dir + "/systemd-private-runner"}, f.prefix...)
	for id, c := range map[string]struct{ fields, want string }{
		"with-no-isolation":  {"", "/run/user/"},
		"with-a-small-image": {"image: " + image, "/run/user/"},
		"with-a-hidden-link": {"isolation: {users: private, hidden: [/run/user]}", "/var/tmp/"},
	} {
		f.start(id, c.fields+"\nprocesses: [{name: main, cmdline: 'mktemp 2>&1'}]")
		if got := f.waitForOutput(id, "main"); !strings.HasPrefix(got, c.want) {
			t.Errorf("%s: mktemp printed %q, want a path in %s", id, got, c.want)
		}
		f.waitForShimExit(id)
		f.dewar("rm", id)
	}
	f.checkEqual("remaining links", len(f.glob("systemd-private-runner/user/*/dewar-*")), 0)
}
