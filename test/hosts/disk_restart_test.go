package hosts

import (
	"os"
	"os/exec"
	"strings"
	"testing"

	"github.com/dewarhq/dewar/host/cmdio"
	"github.com/dewarhq/dewar/test/support/needs"
	"github.com/dewarhq/dewar/test/support/wait"
)

const nobodyID = 65534

// wantRestartsRejected checks that a full disk keeps the server, which has this PID, from being stopped.
func (h *host) wantRestartsRejected(pid int) {
	h.t.Helper()
	h.wantText(h.dewar(cmdio.ExitSystem, "restart", "svc", "main"), "is full", `"dewar stop svc main"`)
	h.wantText(h.dewar(cmdio.ExitSystem, "restart", "svc"), "is full", `"dewar stop svc"`)
	h.dewar(cmdio.ExitSystem, "run", h.write("new.yaml", h.service("new", "")), "--isolation", "none", "--replace", "--detach")
	if h.server("old") != pid {
		h.t.Fatal("the server was stopped")
	}
}

// wantProcessRestarted restarts the server, which has this PID, and waits for its next run.
func (h *host) wantProcessRestarted(pid int) {
	h.t.Helper()
	h.dewar(0, "restart", "svc", "main")
	wait.Until(h.t, "the next run", func() bool { return h.server("old") != pid })
	h.waitForServer("old")
}

// A full ext4 reports 2% of its blocks as free for root, who cannot use them.
func TestFullExt4RejectsRootsRestart(t *testing.T) {
	needs.Root(t)
	needs.Time(t)
	mkfs := needs.Program(t, "mkfs.ext4")
	h := newDiskHost(t, func(h *host) []string {
		image := h.write("image", "")
		h.must(os.Truncate(image, 32<<20))
		h.must(exec.Command(mkfs, "-q", image).Run())
		return []string{"-o", "loop", image}
	})
	h.start(h.service("old", ""), "--wait")
	pid := h.waitForServer("old")
	fill := h.fillDisk()
	h.wantRestartsRejected(pid)
	h.must(os.Remove(fill))
	wait.Until(t, "ext4 to release the blocks", func() bool { return os.WriteFile(fill, make([]byte, 1<<20), 0o600) == nil })
	h.wantProcessRestarted(pid)
}

func TestOnlyRootRestartsToFreeSpace(t *testing.T) {
	needs.Root(t)
	needs.Time(t)
	for name, uid := range map[string]int{"root": 0, "user": nobodyID} {
		t.Run(name, func(t *testing.T) {
			h := newDiskHost(t, func(*host) []string { return []string{"-t", "tmpfs", "-o", "size=36m,mode=755", "small"} })
			h.switchUser(uid)
			h.must(os.Chown(h.write("old", ""), uid, uid))
			const leak = "if mkdir once; then exec 3>spool; rm spool; head -c 32M /dev/zero >&3; fi; "
			h.start(strings.Replace(h.service("old", ""), "cmdline: ", "cmdline: "+leak, 1), "--wait")
			pid := h.waitForServer("old")
			h.fillDisk()
			if uid == 0 {
				h.wantProcessRestarted(pid)
			} else {
				h.wantRestartsRejected(pid)
			}
		})
	}
}
