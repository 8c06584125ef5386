package images

import (
	"os"
	"os/exec"
	"syscall"
	"testing"
)

// canRead reports whether an account that no task names can read a file in the fixture.
func (f *fixture) canRead(name string) bool {
	cmd := exec.Command("cat", f.dir+"/"+name)
	cmd.SysProcAttr = &syscall.SysProcAttr{Credential: &syscall.Credential{Uid: 54321, Gid: 54321}}
	return cmd.Run() == nil
}

// Processes with different users share their data with each other, and with nobody else.
func TestImageDataIsClosed(t *testing.T) {
	images := storageImages(t)
	forEachMode(t, allModes, func(_ *testing.T, f *fixture) {
		f.must(os.Chmod(f.dir, 0o755))
		f.write("public", "")
		f.start("a", `name: db
files: [{path: conf, content: setting}]
storage: [{name: data, size: 1MB, path: /home/web}]
processes:
  - {name: main, image: `+images+`web, argv: [sh, -ec, 'echo row >/home/web/rows; chmod 755 /home/web']}
  - {name: other, image: `+images+`77, after: [main], argv: [sh, -ec, 'cat /home/web/rows $DEWAR_SANDBOX/conf']}
`)
		f.dewar("wait", "a")
		f.checkEqual("what the other user reads", f.waitForOutput("a", "other"), "row setting")
		f.checkEqual("a file outside the task is readable", f.canRead("public"), true)
		f.checkEqual("the volume is readable", f.canRead("tasks/.storage/db/data/rows"), false)
		f.checkEqual("the sandbox is readable", f.canRead("tasks/a/sandbox/conf"), false)
	})
}

// Without an image, the root of the task's own ID range passes through the task's directory. It has no
// privileges there if the directory's group is not the user's.
func TestPrivateUsersEnterClosedDirectory(t *testing.T) {
	requireImages(t)
	forEachMode(t, []mode{forRole, asOrdinary}, func(_ *testing.T, f *fixture) {
		f.must(os.Chmod(f.dir, 0o755))
		f.must(os.Mkdir(f.dir+"/tasks", 0o755))
		f.must(os.Chown(f.dir+"/tasks", f.starter(), 4242))
		f.must(os.Chmod(f.dir+"/tasks", 0o755|os.ModeSetgid))
		f.start("a", `name: db
isolation: {users: private}
storage: [{name: data, size: 1MB}]
processes: [{name: main, cmdline: 'echo row | tee note data/rows; chmod 755 . data'}]
`)
		f.dewar("wait", "a")
		f.checkEqual("the volume is readable", f.canRead("tasks/.storage/db/data/rows"), false)
		f.checkEqual("the sandbox is readable", f.canRead("tasks/a/sandbox/note"), false)
	})
}
