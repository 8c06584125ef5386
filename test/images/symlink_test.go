package images

import (
	"errors"
	"os"
	"testing"
)

// The task root has been moved to another disk, and replaced by a symlink.
func TestTaskRootBehindSymlink(t *testing.T) {
	image := "image: " + pushSmallImage(t, "")
	f := newFixture(t, forRole)
	f.must(errors.Join(os.Chmod(f.dir, 0o755), os.Mkdir(f.dir+"/nobody", 0o700), os.Symlink(f.dir+"/volume", f.dir+"/tasks")))
	f.write("nobody/key", "sesame")
	f.prefix = []string{"env", "DEWAR_SECRETS=" + f.dir}
	for id, isolation := range map[string]string{
		"no-image":      "isolation: {pid: private}",
		"host-users":    image + "\nisolation: {users: host}",
		"private-users": image,
	} {
		f.start(id, isolation+`
processes:
  - name: main
    secret_files: {KEY: key}
    cmdline: cat $KEY >$HOME/copy; exec sleep 600
    check: {shell: cmp $KEY $HOME/copy, interval: 1s, timeout: 1m}`, "--wait")
		f.checkEqual(id+": the file in the task", f.exec(id, "cat $HOME/copy"), "sesame")
		f.checkEqual(id+": the file on the host", f.read("volume/"+id+"/sandbox/copy"), "sesame")
	}
}
