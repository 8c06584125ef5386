package hosts

import (
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/dewarhq/dewar/internal/proc"
	"github.com/dewarhq/dewar/test/support/needs"
	"github.com/dewarhq/dewar/test/support/wait"
)

// An old allowlist rejects the system calls that it does not know with EPERM, not with ENOSYS.
func TestOldSeccompProfile(t *testing.T) {
	needs.Root(t)
	needs.Repeat(t, needs.InViews) // cgroup v1 signals each process separately
	tar := needs.Program(t, "tar")
	h := newHost(t)
	h.must(os.Mkdir(h.dir+"/app", 0o755))
	h.write("app/code", "unpacked")
	// The directory follows its file, so it already exists when it gets its mode.
	h.must(exec.Command(tar, "-C", h.dir, "--no-recursion", "-cf", h.dir+"/app.tar", "app/code", "app").Run())
	h.failNewCalls(unix.EPERM)

	h.start(`resources: {disk: 10MB}
files: [{path: conf/app.conf, content: " written"}]
artifacts: [{source: app.tar}]
processes:
  - name: main
    cmdline: setsid sleep 300 & echo $! >daemon; cat app/code conf/app.conf; echo; exec sleep 300
    checks:
      - {name: file, file: {path: daemon, max_age: 1h}, interval: 1s}
      - {name: command, shell: "true", interval: 1s, timeout: 1m}
`, "--wait", "--isolation", "auto")
	h.waitForLog("unpacked written")
	text, err := os.ReadFile(filepath.Join(h.root, "svc/sandbox/daemon"))
	h.must(err)
	pid, err := strconv.Atoi(strings.TrimSpace(string(text)))
	h.must(err)
	daemon, err := proc.ReadStat(pid)
	h.must(err)

	h.dewar(0, "kill", "--now", "svc")
	wait.Until(t, "the daemon to exit", func() bool { return !proc.Alive(pid, daemon.Start) })
}
