package store

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/dewarhq/dewar/internal/logging"
	"github.com/dewarhq/dewar/test/support/load"
	"github.com/dewarhq/dewar/test/support/needs"
)

// insideEnv is set if the test runs in its own mount namespace.
const insideEnv = "DEWAR_STORE_TEST_INSIDE"

// smallDisk returns a directory on a file system of this size. For that it runs the test
// again in a new mount namespace. Outside of that namespace ok is false, and the test is
// done.
func smallDisk(t *testing.T, megabytes int) (dir string, ok bool) {
	t.Helper()
	needs.Root(t)
	if os.Getenv(insideEnv) == "" {
		cmd := exec.Command(testBinary(t), "-test.run=^"+t.Name()+"$", "-test.v")
		cmd.Env = append(os.Environ(), insideEnv+"=1")
		cmd.SysProcAttr = &syscall.SysProcAttr{Unshareflags: syscall.CLONE_NEWNS, Pdeathsig: syscall.SIGKILL}
		out, err := cmd.CombinedOutput()
		t.Logf("%s", out)
		if err != nil {
			t.Error(err)
		}
		return "", false
	}
	dir = t.TempDir()
	if err := syscall.Mount("small", dir, "tmpfs", 0, fmt.Sprintf("size=%dm", megabytes)); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := syscall.Unmount(dir, syscall.MNT_DETACH); err != nil {
			t.Error(err)
		}
	})
	return dir, true
}

// TestFullDisk lets proposals fill a disk gradually. Then another program fills the rest
// at once, and the node is restarted.
func TestFullDisk(t *testing.T) {
	needs.FullCheck(t)
	needs.Time(t)
	dir, ok := smallDisk(t, 100)
	if !ok {
		return
	}
	ballast := filepath.Join(dir, "ballast") // removing it frees enough space for a snapshot
	if err := os.WriteFile(ballast, make([]byte, 60<<20), 0o600); err != nil {
		t.Fatal(err)
	}
	var failed atomic.Int32
	c := Config{Dir: filepath.Join(dir, "store"), Log: logging.NewFunc(func(format string, args ...any) {
		t.Logf(format, args...)
		if strings.HasPrefix(fmt.Sprintf(format, args...), "snapshot failed") {
			failed.Add(1)
		}
	})}
	s := mustOpen(t, c)
	term := waitForTerm(t, s)
	n, large := 0, strings.Repeat("x", 100_000)
	var err error
	for ; err == nil; n++ {
		_, err = term.Propose(context.Background(), newEvent(fmt.Sprint(n, large)))
	}
	n--
	t.Logf("after %d events: %v", n, err)
	if !errors.Is(err, ErrFull) {
		t.Error("got an error other than ErrFull")
	}
	fillerPath := filepath.Join(dir, "filling")
	load.FillDisk(t, fillerPath)
	if _, err := term.Propose(context.Background(), newEvent("x")); !errors.Is(err, ErrFull) {
		t.Errorf("Propose on a full disk = %v, want ErrFull", err)
	}
	if err := term.Confirm(context.Background()); err != nil || !hasEventCount(s, n) {
		t.Errorf("Confirm = %v, want nil and no lost events", err)
	}
	waitFor(t, "two snapshots to fail for lack of space", func() bool { return failed.Load() >= 2 })
	if err := os.Remove(ballast); err != nil {
		t.Fatal(err)
	}
	waitFor(t, "a snapshot after space is freed", func() bool { return s.files.snapshots.latestSize() > 0 })
	load.FillDisk(t, ballast)
	for range 2 {
		if err := s.Close(); err != nil {
			t.Fatal(err)
		}
		s = mustOpen(t, c)
		select {
		case <-s.Leading():
		case <-time.After(3 * time.Second): // it has no space for its log, and keeps trying
		}
	}
	if err := os.Remove(fillerPath); err != nil {
		t.Fatal(err)
	}
	waitFor(t, "the node to lead after space is freed", func() bool {
		_, err := s.Propose(context.Background(), newEvent("y"))
		return err == nil || errors.Is(err, ErrFull)
	})
	if !hasEventCount(s, n) && !hasEventCount(s, n+1) {
		t.Errorf("recorded %d events, but %d remain", n, eventCount(s))
	}
}
