package supervisor

import (
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/dewarhq/dewar/supervisor/control"
	"github.com/dewarhq/dewar/supervisor/machine"
	"github.com/dewarhq/dewar/test/support/load"
	"github.com/dewarhq/dewar/test/support/needs"
	"github.com/dewarhq/dewar/test/support/soak"
)

// smallFS returns the directory of a small private file system. To mount it, the test
// re-executes itself in a new mount namespace; the outer process gets false.
func smallFS(t *testing.T, kind string) (string, bool) {
	t.Helper()
	needs.Root(t)
	const inside = "DEWAR_TEST_SMALL"
	if os.Getenv(inside) == "" {
		cmd := exec.Command(os.Args[0], "-test.run=^"+strings.ReplaceAll(t.Name(), "/", "$/^")+"$", "-test.v", "-test.timeout=5m")
		cmd.Env = append(os.Environ(), inside+"=1", "DEWAR_BIN="+binDir)
		cmd.SysProcAttr = &syscall.SysProcAttr{Cloneflags: syscall.CLONE_NEWNS}
		if out, err := cmd.CombinedOutput(); err != nil {
			t.Fatalf("%v\n%s", err, out)
		}
		return "", false
	}
	if err := unix.Mount("", "/", "", unix.MS_REC|unix.MS_PRIVATE, ""); err != nil {
		t.Fatal(err)
	}
	dir := t.TempDir()
	switch kind {
	case "tmpfs":
		if err := unix.Mount("small", dir, "tmpfs", 0, "size=2m,nr_inodes=1000,mode=755"); err != nil {
			t.Fatal(err)
		}
	case "ext4":
		image := filepath.Join(t.TempDir(), "image")
		for _, command := range [][]string{{"truncate", "-s", "8M", image}, {"mkfs.ext4", "-q", image}, {"mount", "-o", "loop", image, dir}} {
			if out, err := exec.Command(command[0], command[1:]...).CombinedOutput(); err != nil {
				t.Skipf("needs a loop device with ext4: %v %s", err, out)
			}
		}
	}
	t.Cleanup(func() {
		if err := unix.Unmount(dir, unix.MNT_DETACH); err != nil {
			t.Error(err)
		}
	})
	return dir, true
}

// fillDisk fills dir's file system until only leave bytes are free.
func fillDisk(t *testing.T, dir string, leave int64) (file string) {
	t.Helper()
	file = filepath.Join(dir, "filling")
	size := load.FillDisk(t, file)
	if err := os.Truncate(file, max(0, size-leave)); err != nil {
		t.Fatal(err)
	}
	return file
}

// runOnFullDisk fills a task's disk, lets one process exit with status 42, and checks that the
// exit is recorded. later is the command of that process's next run.
func runOnFullDisk(t *testing.T, kind string, leave int64, later string, then func(f *fixture, filling string)) {
	t.Helper()
	dir, inside := smallFS(t, kind)
	if !inside {
		return
	}
	exits := shellProcess("ends", `[ $DEWAR_RUN = 0 ] || `+later+`; until [ -e "$HOME/go" ]; do sleep 0.01; done; exit 42`)
	exits.MaxFailures = 2
	remains := shellProcess("stays", "exec sleep 1000")
	next := shellProcess("next", "exit 0")
	next.After = append(next.After, after("ends"))
	f := newFixtureIn(t, dir, taskOf(exits, remains, next))
	f.write(filepath.Join(dir, "request"), "grace=10\x00by=somebody\x00") // the full disk has no space for it
	f.start()
	f.waitStarted("ends")
	f.waitStarted("stays")
	filling := fillDisk(t, dir, leave)
	if err := os.Mkdir(f.sandbox("go"), 0o700); err != nil && leave == 0 && kind == "tmpfs" {
		t.Fatal(err)
	} else if err != nil {
		t.Skipf("needs space for a directory: %v", err)
	}
	f.waitForRecord("the exit of a run is recorded", func(r machine.Record) bool {
		e, ok := r.(machine.Ended)
		return ok && e.Process == "ends" && e.Run == 0
	})
	if got := describeRuns(f.state())[0]; got != "ends/0 FAILED 42 0 " {
		t.Errorf("on a full disk: %q", got)
	}
	then(f, filling)
}

// On a full disk, no exit status is lost and kills work. The task resumes when space is freed.
func TestFullDisk(t *testing.T) {
	needs.Time(t)
	for _, kind := range []string{"tmpfs", "ext4"} {
		for _, leave := range freeSpaceCases(t) {
			name := kind + strconv.FormatInt(leave>>10, 10)
			t.Run(name+"goeson", func(t *testing.T) {
				t.Parallel()
				runOnFullDisk(t, kind, leave, "exit 42", func(f *fixture, filling string) {
					if err := os.Remove(filling); err != nil {
						t.Fatal(err)
					}
					f.waitForRecord("the run is repeated", func(r machine.Record) bool {
						e, ok := r.(machine.Ended)
						return ok && e.Process == "ends" && e.State == machine.RunFailed && e.Run > 0
					})
					s := f.waitFinished()
					if s.State != machine.Failed {
						t.Errorf("the task finished as %s: %s", s.State, s.Reason)
					}
					checkFullRuns(t, describeRuns(s))
				})
			})
			t.Run(name+"killed", func(t *testing.T) {
				t.Parallel()
				runOnFullDisk(t, kind, leave, "exec sleep 1000", func(f *fixture, _ string) {
					f.request(control.PathKill, `{"grace":"10s"}`, http.StatusOK)
					if s := f.waitFinished(); s.State != machine.Killed {
						t.Errorf("the task finished as %s: %s", s.State, s.Reason)
					}
				})
			})
			t.Run(name+"shutdown file", func(t *testing.T) {
				t.Parallel()
				runOnFullDisk(t, kind, leave, "exec sleep 1000", func(f *fixture, filling string) {
					requestShutdown(f, filepath.Join(filepath.Dir(filling), "request"))
					if s := f.waitFinished(); s.State != machine.Killed || s.Kill.By != "somebody" {
						t.Errorf("the task finished as %s: %s, %+v", s.State, s.Reason, s.Kill)
					}
				})
			})
		}
	}
}

// requestShutdown moves a kill request into place as the "shutdown" file and notifies the shim.
func requestShutdown(f *fixture, file string) {
	f.Helper()
	if err := os.Rename(file, f.dir.Shutdown()); err != nil {
		f.Fatal(err)
	}
	if err := unix.Kill(f.lockHolder(f.dir.ShimLock()), unix.SIGTERM); err != nil {
		f.Fatal(err)
	}
}

// freeSpaceCases returns the amounts of free space to test, in bytes.
func freeSpaceCases(t *testing.T) []int64 {
	sizes := []int64{0, 4 << 10, 12 << 10}
	for i := range soak.Times(t, 1) - 1 {
		sizes = append(sizes, int64(5+i)<<12)
	}
	return sizes
}

// checkFullRuns accepts only runs that were lost for lack of space and failures caused by the
// process itself.
func checkFullRuns(t *testing.T, lines []string) {
	t.Helper()
	failed := 0
	for _, line := range lines {
		switch {
		case strings.HasPrefix(line, "ends/") && strings.HasSuffix(line, " FAILED 42 0 "):
			failed++
		case strings.Contains(line, " LOST "), line == "stays/0 KILLED -1 15 ":
		default:
			t.Errorf("unexpected: %s", line)
		}
	}
	if failed != 2 {
		t.Error(fmt.Sprint(failed), "failures, want 2: ", lines)
	}
}
