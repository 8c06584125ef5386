package hosts

import (
	"os"
	"os/exec"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/dewarhq/dewar/sandbox"
	"github.com/dewarhq/dewar/sandbox/cgroup"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/test/support/needs"
)

// An old allowlist rejects the system calls that it does not know with EPERM, not with ENOSYS.
func TestOldSeccompProfile(t *testing.T) {
	needs.Root(t)
	tar := needs.Program(t, "tar")
	h := newHost(t)
	h.must(os.Mkdir(h.dir+"/app", 0o755))
	h.write("app/code", "unpacked")
	// The directory follows its file, so it already exists when it gets its mode.
	h.must(exec.Command(tar, "-C", h.dir, "--no-recursion", "-cf", h.dir+"/app.tar", "app/code", "app").Run())
	h.failNewCalls(unix.EPERM)

	// The command's second probe starts only after the child of the first has been killed.
	h.start(`resources: {disk: 10MB}
files: [{path: conf/app.conf, content: " written"}]
artifacts: [{source: app.tar}]
processes:
  - name: main
    cmdline: cat app/code conf/app.conf; echo; touch ready; exec sleep 300
    checks:
      - {name: file, file: {path: ready, max_age: 1h}, interval: 1s}
      - {name: command, shell: "sleep 300 & true", interval: 1s, timeout: 1m, min_consecutive_successes: 2}
`, "--wait", "--timeout", "1m", "--isolation", "auto")
	h.waitForLog("unpacked written")
	h.dewar(0, "kill", "--now", "svc")
}

// Such a profile also rejects the pidfds through which a cgroup's processes are normally signaled.
func TestSignalCgroupWithOldSeccompProfile(t *testing.T) {
	needs.Root(t)
	h := newHost(t)
	h.start(service, "--wait", "--isolation", "auto")
	h.waitForLog("run 0")
	groups, _, err := sandbox.ReadCgroups(task.Dir(h.root + "/svc"))
	h.must(err)
	if !groups.Used() {
		t.Skip(needs.Prefix + "cgroups: " + groups.Reason)
	}
	h.failNewCalls(unix.EPERM)
	h.must(cgroup.Open(groups.Location).Task().Signal(unix.SIGTERM))
	h.waitForLog("run 1")
}
