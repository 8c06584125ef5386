package hosts

import (
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/dewarhq/dewar/supervisor/machine"
	"github.com/dewarhq/dewar/test/support/load"
	"github.com/dewarhq/dewar/test/support/needs"
	"github.com/dewarhq/dewar/test/support/programs"
	"github.com/dewarhq/dewar/test/support/wait"
)

// flappingTarget is the target of a check. It fails every second probe until it has a fixed status.
type flappingTarget struct {
	probes atomic.Int64
	status atomic.Int64
	check  string // the lines of a task file that probe it a thousand times per second
}

func newFlappingTarget(t *testing.T) *flappingTarget {
	f := &flappingTarget{}
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		odd := f.probes.Add(1)%2 == 1
		if status := f.status.Load(); status != 0 {
			w.WriteHeader(int(status))
		} else if odd {
			w.WriteHeader(http.StatusServiceUnavailable)
		}
		fmt.Fprint(w, "ok")
	}))
	t.Cleanup(server.Close)
	f.check = fmt.Sprintf("    check: {role: readiness, interval: 1ms, timeout: 1m, initial_interval: 0, max_consecutive_failures: 0,\n"+
		"      min_consecutive_successes: 1, http: {host: 127.0.0.1, port: %d}}\n", server.Listener.Addr().(*net.TCPAddr).Port)
	return f
}

// flap lets the check change its verdict n times.
func (f *flappingTarget) flap(t *testing.T, n int64) {
	t.Helper()
	f.status.Store(0)
	for end := f.probes.Load() + n; f.probes.Load() < end; {
		before := f.probes.Load()
		wait.Until(t, "another probe", func() bool { return f.probes.Load() > min(before+100, end-1) })
	}
}

// checkFollows checks that readiness, as isReady reports it, follows the target both ways.
func (f *flappingTarget) checkFollows(t *testing.T, isReady func() bool) {
	t.Helper()
	f.status.Store(http.StatusServiceUnavailable)
	wait.Until(t, "the failing task to be unready", func() bool { return !isReady() })
	f.status.Store(http.StatusOK)
	wait.Until(t, "the recovered task to be ready", isReady)
	f.status.Store(http.StatusServiceUnavailable)
	wait.Until(t, "the failing task to be unready again", func() bool { return !isReady() })
}

// loopDisk returns the arguments that mount a new file system of the given size.
func loopDisk(size int64, mkfs ...string) func(*host) []string {
	return func(h *host) []string {
		image := h.write("image", "")
		h.must(os.Truncate(image, size))
		if out, err := exec.Command(mkfs[0], append(mkfs[1:], image)...).CombinedOutput(); err != nil {
			h.t.Fatalf("%s: %v: %s", mkfs[0], err, out)
		}
		return []string{"-o", "loop", image}
	}
}

// blockTaker returns a function that takes all blocks that are free when it is called.
func (h *host) blockTaker() func() {
	h.t.Helper()
	load.RequireSmallDisk(h.t, h.root)
	file, err := os.Create(filepath.Join(h.root, ".fill"))
	h.must(err)
	h.t.Cleanup(func() { file.Close() })
	var end int64
	return func() {
		for size := int64(16 << 20); size >= 1024; {
			if err := unix.Fallocate(int(file.Fd()), 0, end, size); err == nil {
				end += size
			} else if errors.Is(err, unix.ENOSPC) {
				size /= 2
			} else if !errors.Is(err, unix.EINTR) {
				h.must(err)
			}
		}
		for { // XFS rejects small allocations while it still accepts writes
			if _, err := file.WriteAt(make([]byte, 1024), end); err != nil {
				return
			}
			end += 1024
		}
	}
}

func TestLongOutageOnRealDisks(t *testing.T) {
	needs.Root(t)
	needs.FullCheck(t)
	ext4 := loopDisk(16<<20, needs.Program(t, "mkfs.ext4"), "-q", "-N", "256")
	xfs := loopDisk(300<<20, needs.Program(t, "mkfs.xfs"), "-q", "-i", "maxpct=1,size=2048")
	for name, c := range map[string]struct {
		disk     func(*host) []string
		noBlocks bool
		noInodes bool
	}{
		"ext4 without blocks": {disk: ext4, noBlocks: true},
		"ext4 without inodes": {disk: ext4, noInodes: true},
		"ext4 without either": {disk: ext4, noBlocks: true, noInodes: true},
		"XFS without blocks":  {disk: xfs, noBlocks: true},
		"XFS without inodes":  {disk: xfs, noInodes: true},
	} {
		t.Run(name, func(t *testing.T) {
			h := newDiskHost(t, c.disk)
			target := newFlappingTarget(t)
			h.start(h.service("old", target.check))
			pid := h.waitForServer("old")
			takeBlocks := h.blockTaker()
			fill := func() {
				if c.noInodes {
					h.useAllInodes()
				}
				if c.noBlocks {
					takeBlocks()
				}
			}
			isReady := func() bool { return h.status().Summary.Ready }
			fill()
			target.flap(t, 10_000)

			// Probes that run while a write hangs are not recorded, so a slow disk requires more of them.
			wait.Until(t, "5,000 recorded probes of each outcome", func() bool {
				counts := h.status().Processes[0].Checks[0].Counts
				return counts.OK >= 5000 && counts.Failed >= 5000
			})
			target.checkFollows(t, isReady)

			// Another writer takes whatever the supervisor's death frees.
			before := h.status()
			h.must(unix.Kill(before.Shim, unix.SIGSTOP))
			h.must(unix.Kill(before.Supervisor, unix.SIGKILL))
			h.must(os.Remove(filepath.Join(h.root, "svc/control.sock")))
			fill()
			h.must(unix.Kill(before.Shim, unix.SIGCONT))
			target.flap(t, 500)
			target.checkFollows(t, isReady)
			if h.server("old") != pid {
				t.Fatal("the server was stopped")
			}

			if out := h.dewar(0, "kill", "--now", "svc"); strings.Contains(out, "not responding") {
				t.Errorf("the supervisor did not get the request: %s", out)
			}
			if s := h.status(); s.State != machine.Killed || h.server("old") != 0 {
				t.Errorf("the task is %s, and its server has the PID %d", s.State, h.server("old"))
			}
		})
	}
}

// A new supervisor does not depend on the files that it would create, such as the socket of a private
// network, or a .tmp that was deleted to free space.
func TestSupervisorStartsOnFullDisk(t *testing.T) {
	needs.Root(t)
	needs.Time(t)
	needs.Program(t, "pasta")
	programs.Container(t)
	h := newDiskHost(t, func(*host) []string { return []string{"-t", "tmpfs", "-o", "size=4m,nr_inodes=200,mode=755", "small"} })
	h.start(`{name: svc, isolation: {network: private}, processes: [{name: main, restart: always, cmdline: 'echo run $DEWAR_RUN; exec sleep 1000',
  check: {role: readiness, interval: 100ms, timeout: 1m, max_consecutive_failures: 0, shell: 'test ! -e bad'}}]}`, "--wait")
	dir := filepath.Join(h.root, "svc")
	before := h.status()
	h.must(unix.Kill(before.Shim, unix.SIGSTOP))
	h.must(unix.Kill(before.Supervisor, unix.SIGKILL))
	h.must(os.WriteFile(filepath.Join(dir, "sandbox/bad"), nil, 0o644))
	h.must(os.Remove(filepath.Join(dir, "network.sock")))
	h.must(os.RemoveAll(filepath.Join(dir, "sandbox/.tmp")))
	h.useAllInodes()
	h.must(unix.Kill(before.Shim, unix.SIGCONT))
	wait.Until(t, "the failing task to be unready", func() bool { return !h.status().Summary.Ready })

	h.dewar(0, "stop", "svc", "main")
	h.must(unix.Mount("", h.root, "", unix.MS_REMOUNT, "nr_inodes=1000"))
	h.dewar(0, "start", "svc", "main")
	h.waitForLog("run 1")
}

// The spare of the journal is outside the sandbox, so it cannot push a task over its limit.
func TestSpareDoesNotCountTowardDiskLimit(t *testing.T) {
	needs.Root(t)
	needs.Time(t)
	h := newDiskHost(t, smallTmpfs)
	h.start("resources: {disk: 32KB}\n" + h.service("old", ""))
	pid := h.waitForServer("old")
	var spare unix.Stat_t
	h.must(unix.Stat(filepath.Join(h.root, "svc/journal.next"), &spare))
	if spare.Blocks*512 <= 32<<10 {
		t.Fatalf("the spare has only %d bytes, so the test shows nothing", spare.Blocks*512)
	}
	h.dewar(0, "resize", "svc", "--disk", "24KB") // it measures, and rejects a limit below the usage
	if h.server("old") != pid {
		t.Error("the server was stopped")
	}
}
