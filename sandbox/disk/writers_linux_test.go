package disk

import (
	"bufio"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/dewarhq/dewar/internal/proc"
	"github.com/dewarhq/dewar/test/support/bubble"
	"github.com/dewarhq/dewar/test/support/needs"
	"github.com/dewarhq/dewar/test/support/wait"
)

// startShell starts a shell in dir. It returns the PID of its parent, and a function that runs a
// command in it and returns once the shell waits for the next.
func startShell(t *testing.T, dir string) (pid func() int, run func(command string)) {
	cmd := exec.Command("sh", "-ec", "sh -e; :")
	cmd.Dir = dir
	stdin, err := cmd.StdinPipe()
	must(t, err)
	stdout, err := cmd.StdoutPipe()
	must(t, err)
	must(t, cmd.Start())
	t.Cleanup(func() {
		stdin.Close()
		must(t, cmd.Wait())
	})
	lines := bufio.NewScanner(stdout)
	run = func(command string) {
		fmt.Fprintln(stdin, command+"; echo")
		if !lines.Scan() {
			t.Fatalf("%s failed", command)
		}
	}
	run(":")
	wait.Until(t, "the shell to sleep", func() bool { // it may be preempted after its echo
		shells, err := proc.Descendants([]int{cmd.Process.Pid}, 0)
		return err == nil && len(shells) == 1 && shells[0].State == 'S'
	})
	return func() int { return cmd.Process.Pid }, run
}

// slowPaths returns extra paths whose walk costs 0.5 s of CPU time, as 100,000 files do on a slow
// host, and their size. They are all the same directory.
func slowPaths(t *testing.T) (paths []string, size int64) {
	dir := t.TempDir()
	createFiles(t, dir, 2000)
	u, err := Count(t.Context(), dir, slices.Repeat([]string{dir}, 9)...)
	must(t, err)
	n := int(500 * time.Millisecond / (u.CPU / 10))
	return slices.Repeat([]string{dir}, n), u.Bytes / 10 * int64(n)
}

// The walks are real, and their pauses are virtual.
func TestLargeTree(t *testing.T) {
	needs.AnyUser(t)
	needs.Time(t)
	const headroom = 16 << 20
	paths, size := slowPaths(t)
	watch := func(t *testing.T, dir string, parent func() int) (*Watch, Measurement) {
		w := NewWatch(t.Context(), WatchConfig{Dir: dir, ExtraPaths: paths, Limit: size + headroom, Parent: parent})
		t.Cleanup(w.Close)
		return w, <-w.Results()
	}
	checkOverrun := func(t *testing.T, dir string, neighbor func()) {
		parent, run := startShell(t, dir)
		bubble.Test(t, func(t *testing.T) {
			w, m := watch(t, dir, parent)
			neighbor()
			run("head -c 48M /dev/zero >data")
			written := time.Now()
			for !m.Exceeded && time.Since(written) <= time.Minute {
				m = <-w.Results()
			}
			t.Logf("reported after %v; a walk uses %v of CPU time", time.Since(written), m.CPU)
			if time.Since(written) > time.Minute {
				t.Error("the overrun was not reported within a minute")
			}
		})
	}

	t.Run("a neighbor deletes more than the task writes", func(t *testing.T) {
		ballast := t.TempDir() + "/ballast"
		writeFile(t, ballast, 64<<20)
		var fs unix.Statfs_t
		must(t, unix.Statfs(ballast, &fs))
		if fs.Type == unix.TMPFS_MAGIC {
			t.Skip(needs.Prefix + "a temporary directory on a disk")
		}
		checkOverrun(t, t.TempDir(), func() { must(t, os.Remove(ballast)) })
	})
	t.Run("tmpfs has no write counters", func(t *testing.T) {
		t.Setenv("TMPDIR", "/dev/shm")
		checkOverrun(t, t.TempDir(), func() {})
	})
	t.Run("an idle task ignores its neighbors", func(t *testing.T) {
		t.Setenv("TMPDIR", "/dev/shm")
		dir := t.TempDir()
		parent, _ := startShell(t, dir)
		bubble.Test(t, func(t *testing.T) {
			w, first := watch(t, dir, parent)
			writeFile(t, t.TempDir()+"/data", 3*headroom)
			second := <-w.Results()
			if got := second.Finished.Sub(first.Started); got < (first.CPU+second.CPU)*cpuShareDivisor*9/10 {
				t.Errorf("two walks used %v of CPU time in %v", first.CPU+second.CPU, got)
			}
		})
	})
}

// Deleted files that are still open count once, and only if they were in the tree. They do not
// exceed the limit.
func TestWatchCountsUnlinkedFiles(t *testing.T) {
	dir := t.TempDir()
	alias := t.TempDir()
	parent, run := startShell(t, dir)
	bubble.Test(t, func(t *testing.T) {
		w := NewWatch(t.Context(), WatchConfig{Dir: dir, Limit: 1 << 20, Parent: parent, Aliases: []string{alias}})
		defer w.Close()
		const unlink = "head -c 2M /dev/zero >%[2]s/f; exec %[1]d<%[2]s/f; rm %[2]s/f"
		for _, step := range []struct {
			command string
			wantMB  int64
		}{
			{fmt.Sprintf(unlink, 3, dir), 2},
			{"exec 4<&3", 2},
			{fmt.Sprintf(unlink, 5, t.TempDir()), 2},
			{fmt.Sprintf(unlink, 6, alias), 4},
			{"exec 3<&- 4<&- 6<&-", 0},
		} {
			run(step.command)
			time.Sleep(time.Minute)
			if m := <-w.Results(); m.Unlinked>>20 != step.wantMB || m.Bytes>>20 != step.wantMB || m.Exceeded {
				t.Errorf("after %s: got %+v, want %d MB", step.command, m, step.wantMB)
			}
		}
	})
}
