package hosts

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/dewarhq/dewar/host/cmdio"
	"github.com/dewarhq/dewar/host/launch"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/test/support/needs"
	"github.com/dewarhq/dewar/test/support/unkillable"
	"github.com/dewarhq/dewar/test/support/wait"
)

// mountedText is how a message names the mount that attachShare creates.
const mountedText = "/my nas is a mount point"

// newShareHost returns a host with a 4 MB directory "share", which must be intact when the test ends.
// The task root is a symlink to a mount, and has the share's device number.
func newShareHost(t *testing.T) *host {
	t.Helper()
	needs.Program(t, "mount")
	h := newHost(t)
	h.privateMounts()
	h.mount("none", h.dir, "tmpfs", 0) // its cleanup also detaches what tasks have mounted
	h.root = h.dir + "/link"
	h.must(errors.Join(os.Chmod(h.dir, 0o755), os.Mkdir(h.dir+"/share", 0o755), os.Mkdir(h.dir+"/disk", 0o755), os.Symlink("disk", h.root)))
	h.mount(h.root, h.root, "", unix.MS_BIND)
	backup := h.write("share/backup", strings.Repeat("x", 4<<20))
	t.Cleanup(func() { h.wantFiles(backup, 1) })
	return h
}

// attachShare returns a command that mounts the share in its working directory.
func (h *host) attachShare() string {
	return fmt.Sprintf(`mkdir "my nas" && mount --bind %s/share "my nas"`, h.dir)
}

// wantFiles returns the paths that match a pattern, and requires that there are count of them.
func (h *host) wantFiles(pattern string, count int) []string {
	h.t.Helper()
	paths, err := filepath.Glob(pattern)
	if len(paths) != count {
		h.t.Fatalf("%s matches %q (error: %v), want %d files", pattern, paths, err, count)
	}
	return paths
}

// gc runs "dewar gc" without the host's Mesos tasks.
func (h *host) gc(status int, flags ...string) string {
	h.t.Helper()
	return h.dewar(status, append([]string{"gc", "--mesos-root", h.dir + "/mesos"}, flags...)...)
}

// finishTask runs a task until its shim and supervisor have exited. more continues the task file.
func (h *host) finishTask(id, cmdline, more string) {
	h.t.Helper()
	file := fmt.Sprintf("name: %s\nprocesses: [{name: main, cmdline: '%s'}]\n%s", id, cmdline, more)
	h.dewar(0, "run", "--isolation", "none", "--task-id", id, h.write("batch.yaml", file))
	wait.Until(h.t, "gc to list "+id, func() bool { return strings.Contains(h.gc(0, "--dry-run", "--max-age", "1ms"), " "+id) })
}

func TestRemovalSparesMount(t *testing.T) {
	needs.Root(t)
	needs.Time(t)
	h := newShareHost(t)
	h.finishTask("backup", h.attachShare(), "")
	h.finishTask("back", "ln -s "+h.dir+"/share nas", "")
	if out := h.gc(0, "--max-size", "2MB"); out != "" {
		t.Errorf("gc counts the share:\n%s", out)
	}
	h.wantText(h.gc(0, "--dry-run", "--max-age", "1ms"), "would keep backup", "would remove back ")
	h.wantText(h.dewar(cmdio.ExitSystem, "rm", "backup"), h.root+"/backup/sandbox"+mountedText)
	h.wantText(h.gc(cmdio.ExitSystem, "--max-age", "1ms"), mountedText)
	h.wantFiles(h.root+"/back", 0)
	h.dewar(0, "status", "backup")

	h.must(unix.Unmount(h.root+"/backup/sandbox/my nas", 0))
	h.dewar(0, "rm", "backup")
	h.wantFiles(h.root+"/back*", 0)
}

// Without statx, nothing but the mount table tells a bind mount from a directory.
func TestRemovalSparesMountWithoutStatx(t *testing.T) {
	needs.Root(t)
	needs.Time(t)
	h := newShareHost(t)
	h.finishTask("backup", h.attachShare(), "")
	h.failCalls(unix.ENOSYS, loadCallNumber, unix.SockFilter{Code: unix.BPF_JMP | unix.BPF_JEQ, K: unix.SYS_STATX, Jf: 1})
	h.wantText(h.gc(cmdio.ExitSystem, "--max-age", "1ms"), mountedText)
}

func TestGCDoesNotWaitForShare(t *testing.T) {
	needs.Root(t)
	needs.Time(t)
	for name, serverExits := range map[string]bool{"no response": false, "server has exited": true} {
		t.Run(name, func(t *testing.T) {
			h := newShareHost(t)
			h.finishTask("backup", `mkdir "my nas"`, "")
			h.finishTask("other", "true", "")
			share := unkillable.Mount(t)
			h.mount(share.Dir, h.root+"/backup/sandbox/my nas", "", unix.MS_BIND)
			if serverExits {
				share.Close(t)
			} else {
				defer time.AfterFunc(commandTimeout, func() { share.Close(t) }).Stop() // frees a gc that waits
			}
			h.wantText(h.gc(cmdio.ExitSystem, "--max-age", "1ms"), "backup/sandbox"+mountedText, "removed other")
			h.wantFiles(h.root+"/other", 0)
			h.wantFiles(h.root+"/backup/task.json", 1)
		})
	}
}

func TestPruningSparesMount(t *testing.T) {
	needs.Root(t)
	needs.Time(t)
	h := newShareHost(t)
	logs := h.root + "/svc/sandbox/.logs/main"
	cmdline := fmt.Sprintf("test $DEWAR_RUN != 0 || { cd %s/0 && %s; }", logs, h.attachShare())
	h.start("processes: [{name: main, restart: always, min_duration: 10ms, cmdline: '" + cmdline + "'}]")
	wait.Until(t, "runs to be pruned", func() bool {
		_, laterErr := os.Stat(logs + "/5")
		_, prunedErr := os.Stat(logs + "/2")
		return laterErr == nil && prunedErr != nil
	})
	h.dewar(0, "kill", "--now", "svc")
	h.wantFiles(logs+"/0/my nas/backup", 1)
}

func TestReplacementSetsMountAside(t *testing.T) {
	needs.Root(t)
	needs.Time(t)
	for name, c := range map[string]struct {
		flags  []string
		status int // of a failed deployment, it is the new task that has the mount
	}{
		"foreground": {},
		"detached":   {flags: []string{"--detach", "--wait"}},
		"undo":       {flags: []string{"--detach", "--atomic"}, status: cmdio.ExitFailed},
	} {
		t.Run(name, func(t *testing.T) {
			h := newShareHost(t)
			old := h.service("old", "")
			cmdline := "echo new"
			if c.status == 0 {
				old = strings.Replace(old, "cmdline: ", "cmdline: "+h.attachShare()+"; ", 1)
			} else {
				cmdline = h.attachShare() + "; exit 1"
			}
			h.start(old)
			h.waitForServer("old")
			file := h.write("new.yaml", "name: svc\nprocesses: [{name: main, cmdline: '"+cmdline+"'}]")
			out := h.dewar(c.status, append([]string{"run", file, "--isolation", "none", "--replace", "--task-id", "svc"}, c.flags...)...)
			h.wantText(out, "warning: ", mountedText)
			if strings.Contains(out, "removed") {
				t.Errorf("the output reports a removal:\n%s", out)
			}
			if c.status == 0 {
				h.waitForLog("new")
			} else {
				h.waitForServer("old")
			}

			aside := h.wantFiles(h.root+"/svc+*", 1)[0]
			h.must(os.Chtimes(aside, time.Time{}, time.Now().Add(-time.Hour)))
			h.wantText(h.gc(cmdio.ExitSystem), mountedText)
			h.must(unix.Unmount(aside+"/sandbox/my nas", 0))
			h.gc(0)
			h.wantFiles(aside, 0)
		})
	}
}

// The worker of a replacement has died after starting the new task, which has mounted the share.
func TestInterruptedReplacementSetsMountAside(t *testing.T) {
	needs.Root(t)
	needs.Time(t)
	h := newShareHost(t)
	dir := task.Dir(h.root + "/svc")
	h.start(h.service("old", ""))
	h.waitForServer("old")
	h.dewar(0, "stop", "svc")
	previous, err := launch.MarkPending(dir)
	h.must(err)
	wait.Until(t, "the old task to be set aside", func() bool { return previous.SetAside() == nil })
	h.finishTask("svc", h.attachShare(), "")
	data, err := os.ReadFile(dir.TaskJSON())
	h.must(err)
	next, err := task.ReadLaunch(data)
	h.must(err)
	h.must(previous.PrepareUndo("svc", &next).Write())
	h.must(previous.Close())

	h.wantText(h.dewar(0, "resume", "--all"), "warning: ", mountedText)
	h.waitForServer("old")
}

func TestOneOffCommandSparesMount(t *testing.T) {
	needs.Root(t)
	needs.Time(t)
	h := newShareHost(t)
	h.start(h.service("old", ""))
	h.wantText(h.dewar(0, "exec", "--new", "svc", "--", "sh", "-c", h.attachShare()), "warning: ", mountedText)
}

func TestVolumeRemovalSparesMountAndLinkTarget(t *testing.T) {
	needs.Root(t)
	needs.Time(t)
	h := newShareHost(t)
	h.finishTask("db", "touch a/rows b/rows && cd b && "+h.attachShare(), "storage: [{name: a, size: 1MB}, {name: b, size: 1MB}]")
	volumes := h.root + "/.storage/db"
	remove := []string{"volume", "rm", "--local", "--yes", "db"}
	h.wantText(h.dewar(cmdio.ExitSystem, remove...), mountedText)
	h.wantFiles(volumes+"/[ab]/rows", 2)

	moved := h.root + "/.moved"
	h.must(errors.Join(os.Rename(volumes+"/b", moved), os.Symlink(moved, volumes+"/b")))
	h.wantText(h.dewar(0, remove...), "a of db: deleted", "b of db: unlinked; its data remains in "+moved)
	h.wantFiles(volumes, 0)
	h.wantFiles(moved+"/rows", 1)
}

func TestClusterVolumeRemovalSparesMount(t *testing.T) {
	needs.Root(t)
	needs.Time(t)
	h := newShareHost(t)
	h.startCluster()
	h.dewar(0, "job", "run", h.write("db.yaml", `jobs:
  - name: db
    role: root
    environment: test
    task:
      resources: {cpu: 0.1, ram: 64MB}
      storage: [{name: data, size: 1MB}]
      processes: [{name: main, cmdline: 'cd data && `+h.attachShare()+`'}]
`))
	h.dewar(0, "job", "wait", "root/test/db")
	h.dewar(0, "job", "stop", "--wait", "root/test/db")
	h.dewar(0, "volume", "rm", "--yes", "root/test/db")
	wait.Until(t, "the volume to be deleted", func() bool { return !strings.Contains(h.dewar(0, "volume", "list"), "root/test/db") })
	h.runJob("root", "true") // the agent still works
}

func TestUserRemovesReadOnlyDirectories(t *testing.T) {
	needs.Root(t)
	needs.Time(t)
	h := newHost(t)
	h.privateMounts()
	h.switchUser(nobodyID)
	outside := h.root + "/.outside"
	h.finishTask("build", "mkdir -m 500 "+outside+" && for d in cache data/cache; do mkdir -p $d/a/b && ln -s "+outside+" $d/link && chmod 0 $d/a && chmod 555 $d; done",
		"storage: [{name: data, size: 1MB}]")
	h.gc(0, "--max-age", "1ms")
	h.dewar(0, "volume", "rm", "--local", "--yes", "build")
	h.wantFiles(h.root+"/build*", 0)
	h.wantFiles(h.root+"/.storage/*", 0)
	info, err := os.Stat(outside)
	h.must(err)
	if info.Mode().Perm() != 0o500 {
		t.Errorf("the target of a link has mode %v, want 0500", info.Mode())
	}
}
