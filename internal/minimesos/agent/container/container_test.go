package container

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"go.uber.org/goleak"

	"github.com/dewarhq/dewar/supervisor/shim"
	"github.com/dewarhq/dewar/test/needs"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

func start(t *testing.T, s Spec) Process {
	t.Helper()
	if s.Dir == "" {
		s.Dir = t.TempDir()
	}
	p, err := Start(s)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := End(context.Background(), p); err != nil {
			t.Error(err)
		}
	})
	return p
}

func sh(command string) Spec { return Spec{Path: "/bin/sh", Args: []string{"sh", "-c", command}} }

// A canceled Wait changes nothing, and a later one gets the status.
func TestWaitIsGivenUp(t *testing.T) {
	dir := t.TempDir()
	s := sh("until [ -e end ]; do sleep 0.01; done; exit 3")
	s.Dir = dir
	p := start(t, s)
	ctx, cancel := context.WithCancel(t.Context())
	time.AfterFunc(10*time.Millisecond, cancel)
	if _, err := p.Wait(ctx); !errors.Is(err, context.Canceled) {
		t.Fatalf("waiting was given up, and ended with %v", err)
	}
	if err := os.WriteFile(filepath.Join(dir, "end"), nil, 0o600); err != nil {
		t.Fatal(err)
	}
	if status, err := p.Wait(t.Context()); status != 3<<8 || err != nil {
		t.Errorf("it ended with %d, %v", status, err)
	}
}

// After a restart, the agent is not the parent of the processes that it finds.
func TestOfAnotherParent(t *testing.T) {
	out, err := exec.Command("sh", "-c", "setsid sleep 1000 >/dev/null 2>&1 & echo $!").Output()
	if err != nil {
		t.Fatal(err)
	}
	pid, err := strconv.Atoi(strings.TrimSpace(string(out)))
	if err != nil {
		t.Fatal(err)
	}
	stat, err := shim.ReadStat(pid)
	if err != nil {
		t.Fatal(err)
	}
	p := Process{Pid: pid, Start: stat.Start}
	killed := make(chan error, 1)
	time.AfterFunc(10*time.Millisecond, func() { killed <- Kill(context.Background(), p) })
	if status, err := p.Wait(t.Context()); status != Unknown || err != nil {
		t.Errorf("it ended with %d, %v", status, err)
	}
	if err := <-killed; err != nil {
		t.Error(err)
	}
}

// If another process has the pid now, it is not touched.
func TestSparesForeignProcs(t *testing.T) {
	stranger := start(t, sh("exec sleep 1000"))
	old := Process{Pid: stranger.Pid, Start: stranger.Start - 1}
	if status, err := old.Wait(t.Context()); status != Unknown || err != nil {
		t.Errorf("one who is long gone ended with %d, %v", status, err)
	}
	if err := End(t.Context(), old, Process{}); err != nil {
		t.Error(err)
	}
	if !shim.Alive(stranger.Pid, stranger.Start) {
		t.Error("the stranger is dead")
	}
}

func TestOtherUser(t *testing.T) {
	needs.Root(t)
	dir, err := os.MkdirTemp("/tmp", "container")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { os.RemoveAll(dir) })
	s := sh("id -u; echo >made")
	s.Dir, s.User = dir, "nobody"
	s.Env = []string{"PATH=/usr/bin:/bin"}
	if status, err := start(t, s).Wait(t.Context()); status != 0 || err != nil {
		t.Errorf("it ended with %d, %v", status, err)
	}
	out, err := os.ReadFile(filepath.Join(dir, "stdout"))
	if err != nil || string(out) == fmt.Sprintln(os.Getuid()) {
		t.Errorf("its uid is %s, %v", out, err)
	}
}
