package hosts

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/dewarhq/dewar/test/support/needs"
)

func TestTaskIsClosedToSharedGroup(t *testing.T) {
	needs.Root(t)
	const owner, colleague = 47201, 47202
	h := newHost(t)
	h.privateMounts()
	h.mount(h.write("passwd", "ann:x:47201:47201::/:/bin/sh\nbob:x:47202:47201::/:/bin/sh\n"), "/etc/passwd", "", unix.MS_BIND)
	h.mount(h.write("group", "team:x:47201:\n"), "/etc/group", "", unix.MS_BIND)
	h.switchUser(owner)
	home := h.root
	root := filepath.Join(home, ".local/state/dewar/tasks")
	prints := func(uid uint32, text string, args ...string) bool {
		h.attr.Credential.Uid = uid
		cmd := h.command(args...)
		cmd.Env = append(cmd.Env, "DEWAR_ROOT=", "XDG_STATE_HOME=", "HOME="+home)
		output, err := cmd.CombinedOutput()
		t.Logf("dewar %s: %v\n%s", args[0], err, output)
		return strings.Contains(string(output), text)
	}
	job := h.write("job.yaml", "processes: [{name: job, cmdline: 'true', env: {PASSWORD: hunter2}}]")
	check := func(id string) {
		t.Helper()
		if !prints(owner, "SUCCESS", "run", "--isolation", "none", "--task-id", id, job) {
			t.Fatalf("%s: the task has not succeeded", id)
		}
		if !prints(owner, "hunter2", "inspect", id) || prints(colleague, "hunter2", "inspect", id) {
			t.Errorf("%s: the owner is not the only one who sees the password", id)
		}
	}
	check("new-root")
	h.must(os.Chmod(root, 0o750))
	check("existing-root")
}

func TestOtherUserReachesVolumeInDefaultRoot(t *testing.T) {
	needs.Root(t)
	const owner, webServer = 47201, 47203
	h := newHost(t)
	h.privateMounts()
	h.switchUser(owner)
	run := h.command("run", "--isolation", "none", "--task-id", "site", h.write("site.yaml", `
name: publish
allow_users: [47203]
storage: [{name: public, size: 1MB}]
processes: [{name: publish, cmdline: 'echo hello >public/index; chmod -R a+rX public/'}]`))
	run.Env = append(run.Env, "DEWAR_ROOT=", "XDG_STATE_HOME=", "HOME="+h.root)
	if output, err := run.CombinedOutput(); err != nil {
		t.Fatalf("dewar run: %v\n%s", err, output)
	}
	dir := filepath.Join(h.root, ".local/state/dewar/tasks/site")
	index, err := filepath.EvalSymlinks(filepath.Join(dir, "sandbox/public/index"))
	h.must(err)

	read := exec.Command("cat", index, filepath.Join(dir, "task.json"))
	read.SysProcAttr = &syscall.SysProcAttr{Credential: &syscall.Credential{Uid: webServer, Gid: webServer}}
	if output, err := read.Output(); string(output) != "hello\n" {
		t.Errorf("the web server read %q (%v), want only the volume's file", output, err)
	}
}
